import { HttpRequestError, type Client } from 'viem'
import { expect, test } from 'vitest'
import { expectFailure } from '../../test/support.js'
import { allPages, searchLogs, type BlockRange } from './logs.js'

const client = {} as Client
const whole = { fromBlock: 5n, toBlock: 1_004n }

/** An endpoint that has one log per block, limits the range, and has pruned its oldest blocks. */
function endpoint(limit: bigint, oldest = 0n) {
  const fetch = async ({ fromBlock, toBlock }: BlockRange) => {
    fetch.requests++
    if (toBlock - fromBlock >= limit) throw { code: -32602, message: 'range too large' }
    if (fromBlock < oldest) throw { code: 4444, message: 'pruned' }
    return Array.from({ length: Number(toBlock - fromBlock) + 1 }, (_, i) => Number(toBlock) - i)
  }
  fetch.requests = 0
  return fetch
}

test.each([1n, 10n, 999n, 1_000n])(
  'a limit of %s blocks loses and repeats no block',
  async (limit) => {
    const fetch = endpoint(limit)
    const found = await allPages((next) => searchLogs(client, { ...whole, ...next }, fetch))
    expect(found).toEqual(Array.from({ length: 1_000 }, (_, i) => 1_004 - i))
  },
)

test('a page has a bounded number of requests', async () => {
  const fetch = endpoint(1n)
  expect((await searchLogs(client, whole, fetch)).next).not.toBeNull()
  expect(fetch.requests).toBe(24)
})

test('pruned blocks end the search with an error, after the newer results', async () => {
  const [fetch, found] = [endpoint(1_000n, 600n), [] as number[]]
  const search = allPages(async (next) => {
    const page = await searchLogs(client, { ...whole, ...next }, fetch)
    found.push(...page.items)
    return page
  })
  await expectFailure(search, 'not-possible', /archive node/)
  expect(found).toHaveLength(405)
})

test('an outage and a bad range fail at once', async () => {
  const down = () => Promise.reject(new HttpRequestError({ url: 'http://127.0.0.1:1' }))
  await expectFailure(searchLogs(client, whole, down), 'unreachable', /does not respond/)
  const empty = searchLogs(client, { ...whole, blockRange: 0n }, down)
  await expectFailure(empty, 'invalid-input', /blockRange/)
})
