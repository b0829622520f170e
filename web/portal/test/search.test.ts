import type { Page, SearchParameters } from '@ande/sdk'
import { expect, test } from 'vitest'
import { LogSearch } from '../src/search.js'

const PAGE_BLOCKS = 1_000n

/** A chain whose logs are their block numbers. It counts the blocks that a search reads. */
function fakeChain(head: bigint, logs: bigint[]) {
  const chain = { head, logs, blocksRead: 0n, oldest: 0n }
  async function page({ fromBlock = 0n, toBlock = 0n }: SearchParameters): Promise<Page<bigint>> {
    const first = toBlock - fromBlock < PAGE_BLOCKS ? fromBlock : toBlock - PAGE_BLOCKS + 1n
    if (first < chain.oldest) throw 'pruned'
    chain.blocksRead += toBlock - first + 1n
    const items = chain.logs.filter((block) => block >= first && block <= toBlock).toReversed()
    const next = { fromBlock, toBlock: first - 1n, blockRange: PAGE_BLOCKS }
    return { items, next: first > fromBlock ? next : null }
  }
  return {
    chain,
    search: new LogSearch({
      head: async () => chain.head,
      timeOf: async (block) => Number(block),
      page,
    }),
  }
}

test('finds each log once while the chain grows, without reading old blocks again', async () => {
  const { chain, search } = fakeChain(0n, [0n])
  for (let step = 0; step < 40; step++) {
    for (let count = 0; count < 37; count++) chain.logs.push(++chain.head)
    chain.blocksRead = 0n
    expect(await search.update()).toEqual({ items: chain.logs.toReversed() })
    expect(chain.blocksRead).toBeLessThan(300n)
  }
})

test('reads ten pages by itself, says how far it has come, and goes on when asked', async () => {
  const { search } = fakeChain(10_500n, [5n, 9_000n, 10_499n])
  expect(await search.update()).toEqual({
    items: [10_499n],
    older: { reach: 9_373, continues: true },
  })
  for (let count = 0; count < 12; count++) await search.update()
  expect(await search.update()).toEqual({
    items: [10_499n, 9_000n],
    older: { reach: 373, continues: false },
  })
  search.extend()
  expect(await search.update()).toEqual({ items: [10_499n, 9_000n, 5n] })
})

test('drops a log that a reorg removed, and catches up after a long absence', async () => {
  const { chain, search } = fakeChain(500n, [10n, 490n])
  await search.update()
  Object.assign(chain, { head: 5_000n, logs: [10n, 495n, 4_000n] })
  expect((await search.update()).items).toEqual([4_000n, 495n, 10n])
})

test('finds new logs although older blocks are pruned', async () => {
  const { chain, search } = fakeChain(5_000n, [])
  await search.update()
  Object.assign(chain, { oldest: 3_500n, head: 5_001n, logs: [5_001n] })
  expect(await search.update()).toMatchObject({
    items: [5_001n],
    older: { continues: false, error: 'pruned' },
  })
})
