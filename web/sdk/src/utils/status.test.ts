import type { Client } from 'viem'
import { expect, test } from 'vitest'
import { expectFailure } from '../../test/support.js'
import { AndeError } from '../errors.js'
import { waitWhileWaiting } from './status.js'

const client = { pollingInterval: 1 } as Client

/** Returns the statuses in turn, and then repeats the last. `down` stands for an outage. */
function reader(...statuses: string[]) {
  return async () => {
    const status = (statuses.length > 1 ? statuses.shift() : statuses[0]) as string
    if (status === 'down') throw new AndeError('unreachable', 'The node is down.')
    return { status, description: '', seconds: null }
  }
}

test('a wait reports each change once, and survives a short outage', async () => {
  const seen: string[] = []
  const read = reader('waiting-for-a', 'down', 'waiting-for-a', 'waiting-for-b', 'done')
  const result = await waitWhileWaiting(client, { onStatus: (it) => seen.push(it.status) }, read)
  expect([result.status, seen]).toEqual(['done', ['waiting-for-a', 'waiting-for-b', 'done']])
})

test('a wait ends at a lasting outage, at its timeout and at its signal', async () => {
  await expectFailure(
    waitWhileWaiting(client, {}, reader('waiting-for-a', 'down')),
    'unreachable',
    /down/,
  )
  await expectFailure(
    waitWhileWaiting(client, { timeout: 5 }, reader('waiting-for-a')),
    'timeout',
    /timed out/,
  )
  const parameters = { signal: AbortSignal.timeout(5), pollingInterval: 3_600_000 }
  await expect(waitWhileWaiting(client, parameters, reader('waiting-for-a'))).rejects.toThrow(
    /aborted/,
  )
})
