import type { Client } from 'viem'
import { getBlockNumber } from 'viem/actions'
import { causesOf, explainError, isRateLimit } from '../errors.js'
import { retryRateLimited } from './rateLimit.js'
import { invalid } from './validate.js'

/** The number of block ranges that one page of a search may request. */
const RANGES_PER_PAGE = 24
/** A rejected range is divided by this number. */
const SHRINK = 4n
/** A limit in a provider's error, as in "a 10,000 range", "a 2K block range" or "range: 5000". */
const STATED_RANGE = /\b(\d[\d,]*)(k?) (?:block )?range|range(?: of| is|:)? (\d[\d,]*)(k?)\b/i

export type BlockRange = { fromBlock: bigint; toBlock: bigint }

export type SearchParameters = {
  /** The oldest block. Defaults to the deployment of the contracts. */
  fromBlock?: bigint
  /** The newest block. Defaults to the latest block. */
  toBlock?: bigint
  /** The most blocks in one `eth_getLogs`. The search adapts it to the endpoint's limit. */
  blockRange?: bigint
}

/** One page of a log search, newest first. */
export type Page<item> = {
  items: item[]
  /** Add these parameters to the next call to continue. Is `null` when the search is complete. */
  next: Required<SearchParameters> | null
}

/** Searches backwards with a bounded number of requests. `fetch` returns the newest item first. */
export async function searchLogs<item>(
  client: Client,
  parameters: SearchParameters & { fromBlock: bigint },
  fetch: (range: BlockRange) => Promise<item[]>,
): Promise<Page<item>> {
  for (const [name, min] of [
    ['fromBlock', 0n],
    ['toBlock', 0n],
    ['blockRange', 1n],
  ] as const) {
    const value = parameters[name] ?? min
    if (typeof value !== 'bigint' || value < min) {
      throw invalid(name, `a bigint of at least ${min}`, value)
    }
  }
  const { fromBlock } = parameters
  const newest = parameters.toBlock ?? (await getBlockNumber(client, { cacheTime: 0 }))
  let [toBlock, blockRange] = [newest, parameters.blockRange ?? newest - fromBlock + 1n]
  let items: item[] = []
  // A limit on results can pass with the next blocks, so each page tries larger ranges again.
  let [accepted, rejected] = [0n, undefined as bigint | undefined]
  for (let count = 0; count < RANGES_PER_PAGE && toBlock >= fromBlock; count++) {
    const size = toBlock - fromBlock < blockRange ? toBlock - fromBlock + 1n : blockRange
    try {
      const range = { fromBlock: toBlock - size + 1n, toBlock }
      items = items.concat(await retryRateLimited(() => fetch(range)))
      ;[toBlock, accepted] = [toBlock - size, size]
      if (rejected === undefined || 2n * size < rejected) blockRange = 2n * size
    } catch (error) {
      if (size > 1n && isRejection(error)) {
        const stated = statedRange(error)
        const smaller = [stated, accepted].find((it) => it > 0n && it < size)
        blockRange = smaller ?? (size + SHRINK - 1n) / SHRINK
        rejected = blockRange === stated ? stated + 1n : size
      }
      // The caller keeps the results so far, and meets the error again on the next page.
      else if (toBlock < newest) break
      else throw explainError(error)
    }
  }
  return { items, next: toBlock < fromBlock ? null : { fromBlock, toBlock, blockRange } }
}

/** Collects all pages of a search. */
export async function allPages<item>(
  search: (next: SearchParameters) => Promise<Page<item>>,
): Promise<item[]> {
  let page = await search({})
  let items = page.items
  while (page.next) {
    page = await search(page.next)
    items = items.concat(page.items)
  }
  return items
}

/** Providers have no common code for a range that is too large, so any error response counts. */
function isRejection(error: unknown): boolean {
  const isResponse = causesOf(error).some(
    ({ name, code, status }) =>
      typeof code === 'number' || status === 413 || name === 'ResponseBodyTooLargeError',
  )
  return isResponse && !isRateLimit(error)
}

/** Returns the number of blocks that an error names as the limit, or 0. */
function statedRange(error: unknown): bigint {
  const match = STATED_RANGE.exec(String(causesOf(error).at(-1)?.message))
  const digits = (match?.[1] ?? match?.[3] ?? '0').replaceAll(',', '')
  return BigInt(digits) * (match?.[2] || match?.[4] ? 1_000n : 1n)
}
