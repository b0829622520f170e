import type { Page, SearchParameters } from '@ande/sdk'

/** The newest blocks are searched again, because a reorg can change them. */
const REORG_MARGIN = 128n

export type Found<T> = { items: T[]; hasOlder: boolean }

type Source<T> = {
  head(): Promise<bigint>
  page(range: SearchParameters): Promise<Page<T>>
}

/**
 * Follows a log search of the SDK. The first update reads one page from the head backwards, and
 * later updates read only recent blocks. Updates must not overlap.
 */
export class LogSearch<T> {
  /** The items up to the block `stableTo`, newest first. */
  private stable: T[] = []
  private stableTo?: bigint
  private older: Page<T>['next'] = null
  private wantsOlder = false

  constructor(private readonly source: Source<T>) {}

  /** Makes the next update read one more page of older blocks. */
  extend(): void {
    this.wantsOlder = true
  }

  async update(): Promise<Found<T>> {
    const head = await this.source.head()
    const stableTo = head - REORG_MARGIN
    if (this.stableTo === undefined) {
      if (stableTo >= 0n) await this.readOlder({ toBlock: stableTo })
      this.stableTo = stableTo >= 0n ? stableTo : -1n
    } else if (stableTo - this.stableTo >= REORG_MARGIN) {
      this.stable = [...(await this.readAll(this.stableTo + 1n, stableTo)), ...this.stable]
      this.stableTo = stableTo
    }
    if (this.wantsOlder && this.older) await this.readOlder(this.older)
    this.wantsOlder = false
    const recent = await this.readAll(this.stableTo + 1n, head)
    return { items: [...recent, ...this.stable], hasOlder: this.older !== null }
  }

  private async readOlder(range: SearchParameters): Promise<void> {
    const { items, next } = await this.source.page(range)
    this.stable = [...this.stable, ...items]
    this.older = next
  }

  private async readAll(fromBlock: bigint, toBlock: bigint): Promise<T[]> {
    const items: T[] = []
    let range: SearchParameters | null = { fromBlock, toBlock }
    while (range && fromBlock <= toBlock) {
      const page: Page<T> = await this.source.page(range)
      items.push(...page.items)
      range = page.next
    }
    return items
  }
}
