import { createClient, custom, toHex } from 'viem'
import { expect, test } from 'vitest'
import { waitingForFinality } from './queue.js'

test.each([
  [5_000, 4_400, 590, /in about 10 minutes/],
  [9_000, 4_400, null, /last final block is 77 minutes old, so the wait is unknown/],
  [9_000, 4_990, null, /is final, and it waits until the rollup's node has read it/],
])(
  'with L1 at time %i and final at %i, the estimate is %s',
  async (latest, finalized, seconds, text) => {
    const times: Record<string, number> = { latest, finalized, '0x7': 4_990 }
    const request = async ({ params }: { params: [string] }) => ({
      timestamp: toHex(times[params[0]] ?? 0),
    })
    expect(
      await waitingForFinality(createClient({ transport: custom({ request }) }), 7n),
    ).toMatchObject({
      seconds,
      description: expect.stringMatching(text),
    })
  },
)
