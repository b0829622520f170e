import type { Page, SearchParameters } from '@ande/sdk'

/** The newest blocks are searched again, because a reorg can change them. */
const REORG_MARGIN = 128n

/** The number of older pages that a search reads by itself, one in each update. */
const PAGES_PER_REQUEST = 10

export type Found<T> = {
  items: T[]
  /** Is set while older blocks remain. */
  older?: {
    /** The Unix time of the oldest block that was searched. */
    reach: number
    /** Whether the search goes on without the user. */
    continues: boolean
    /** Why the search has stopped early, such as pruned history. */
    error?: unknown
  }
}

type Source<T> = {
  head(): Promise<bigint>
  timeOf(block: bigint): Promise<number>
  page(range: SearchParameters): Promise<Page<T>>
}

/**
 * Follows a log search of the SDK. The first update reads one page from the head backwards, and
 * later updates read the recent blocks and one older page. Updates must not overlap.
 */
export class LogSearch<T> {
  /** The items up to the block `stableTo`, newest first. */
  private stable: T[] = []
  private stableTo?: bigint
  private older: Page<T>['next'] = null
  private reach = 0
  private error?: unknown
  private pagesLeft = PAGES_PER_REQUEST
  /** The range that the endpoint has last accepted. */
  private blockRange?: bigint

  constructor(private readonly source: Source<T>) {}

  /** Makes the next updates read further pages of older blocks. */
  extend(): void {
    ;[this.pagesLeft, this.error] = [PAGES_PER_REQUEST, undefined]
  }

  async update(): Promise<Found<T>> {
    const head = await this.source.head()
    const stableTo = head - REORG_MARGIN
    if (this.stableTo === undefined) {
      if (stableTo >= 0n) await this.readOlder({ toBlock: stableTo })
      this.stableTo = stableTo >= 0n ? stableTo : -1n
    } else if (this.older && this.pagesLeft > 0) {
      // New entries must appear even if older blocks cannot be read.
      await this.readOlder(this.older).catch(
        (error: unknown) => ([this.pagesLeft, this.error] = [0, error]),
      )
    }
    if (stableTo - this.stableTo >= REORG_MARGIN) {
      this.stable = [...(await this.readAll(this.stableTo + 1n, stableTo)), ...this.stable]
      this.stableTo = stableTo
    }
    const items = [...(await this.readAll(this.stableTo + 1n, head)), ...this.stable]
    return this.older
      ? { items, older: { reach: this.reach, continues: this.pagesLeft > 0, error: this.error } }
      : { items }
  }

  private async readOlder(range: SearchParameters): Promise<void> {
    const { items, next } = await this.source.page(range)
    if (next) this.reach = await this.source.timeOf(next.toBlock + 1n)
    this.stable = [...this.stable, ...items]
    this.older = next
    this.blockRange = next?.blockRange ?? this.blockRange
    this.pagesLeft--
  }

  private async readAll(fromBlock: bigint, toBlock: bigint): Promise<T[]> {
    const items: T[] = []
    let range: SearchParameters | null = { fromBlock, toBlock, blockRange: this.blockRange }
    while (range && fromBlock <= toBlock) {
      const page: Page<T> = await this.source.page(range)
      items.push(...page.items)
      range = page.next
    }
    return items
  }
}
