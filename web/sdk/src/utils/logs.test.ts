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

const wide = { fromBlock: 1n, toBlock: 26_000_000n }

/** Returns the number of blocks that one page covers. */
async function reach(fetch: (size: bigint) => void, blockRange?: bigint): Promise<bigint> {
  const { next } = await searchLogs(client, { ...wide, blockRange }, async (range) => {
    fetch(range.toBlock - range.fromBlock + 1n)
    return []
  })
  return wide.toBlock - (next?.toBlock ?? 0n)
}

test.each([
  [10_000n, 'eth_getLogs is limited to a 10,000 range'],
  [10n, 'requests with up to a 10 block range. This block range should work: [0x1, 0xa]'],
  [2_000n, 'You can make requests with up to a 2K block range'],
  [5_000n, 'exceed maximum block range: 5000'],
])('a search uses the stated limit of %s blocks', async (limit, message) => {
  const fetch = (size: bigint) => {
    if (size > limit) throw { code: -32600, message }
  }
  expect(await reach(fetch)).toBe(23n * limit)
})

test('a range widens again once the endpoint accepts it', async () => {
  expect(await reach(() => {}, 4n)).toBe(wide.toBlock)
})

test.each([
  { code: 429, message: 'Your app has exceeded its capacity' },
  { code: -32005, message: 'project ID request rate exceeded' },
  new HttpRequestError({ url: 'http://127.0.0.1:1', status: 429 }),
])('a rate limit delays a search, and does not narrow it: %#', async (limit) => {
  const sizes: bigint[] = []
  await reach((size) => {
    if (sizes.push(size) === 1) throw limit
  })
  expect(sizes).toEqual([wide.toBlock, wide.toBlock])
})
