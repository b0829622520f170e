import type { Client } from 'viem'
import { getBlockNumber } from 'viem/actions'
import { causesOf, explainError } from '../errors.js'
import { invalid } from './validate.js'

/** The number of block ranges that one page of a search may request. */
const RANGES_PER_PAGE = 24
/** A rejected range is divided by this number. */
const SHRINK = 4n

export type BlockRange = { fromBlock: bigint; toBlock: bigint }

export type SearchParameters = {
  /** The oldest block. Defaults to the deployment of the contracts. */
  fromBlock?: bigint
  /** The newest block. Defaults to the latest block. */
  toBlock?: bigint
  /** The most blocks in one `eth_getLogs`. The search lowers it when the endpoint rejects a range. */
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
  for (let count = 0; count < RANGES_PER_PAGE && toBlock >= fromBlock; count++) {
    const size = toBlock - fromBlock < blockRange ? toBlock - fromBlock + 1n : blockRange
    try {
      items = items.concat(await fetch({ fromBlock: toBlock - size + 1n, toBlock }))
      toBlock -= size
    } catch (error) {
      if (size > 1n && isRejection(error)) blockRange = (size + SHRINK - 1n) / SHRINK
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
  return causesOf(error).some(
    ({ name, code }) => typeof code === 'number' || name === 'ResponseBodyTooLargeError',
  )
}
