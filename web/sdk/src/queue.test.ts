import { createClient, custom, toHex } from 'viem'
import { expect, test } from 'vitest'
import { waitingForFinality } from './queue.js'

const OWN = 4_990

test.each([
  [5_000, 4_400, 30, 590, /in about 10 minutes/],
  [5_000, 4_400, 31, null, /no new block for 31 seconds, so the wait is unknown/],
  [9_000, 4_400, 0, null, /last final block is 77 minutes old, so the wait is unknown/],
  [9_000, OWN, 0, null, /is final, and it waits until the rollup's node has read it/],
])(
  'with L1 at %i, final at %i and a rollup block %i s ago, the estimate is %s',
  async (latest, finalized, age, seconds, text) => {
    const times: Record<string, number> = { latest, finalized, '0x7': OWN }
    const node = {
      time_ms: age * 1000,
      blocks: [{ timestamp_ms: 0 }],
      chain: { heartbeat_ms: 10_000 },
    }
    const request = async ({ method, params }: { method: string; params: [string] }) =>
      method === 'ande_status' ? node : { timestamp: toHex(times[params[0]] ?? 0) }
    const client = createClient({ transport: custom({ request }) })
    expect(await waitingForFinality(client, client, 7n)).toMatchObject({
      seconds,
      description: expect.stringMatching(text),
    })
  },
)
