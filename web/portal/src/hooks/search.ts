import type { Page, SearchParameters } from '@ande/sdk'
import { type Inputs, useMemo } from 'preact/hooks'
import type { Client } from 'viem'
import { getBlock, getBlockNumber } from 'viem/actions'
import { usePortal } from '../portal.ts'
import { type Found, LogSearch } from '../search.ts'
import { L1_INTERVAL_MS, useL1Poll } from './l1.ts'
import { type Polled, refreshAll } from './poll.ts'

export type Search<T> = Polled<Found<T>> & { searchOlder(): void }

const OLDER_INTERVAL_MS = 3_000

function interval({ older }: Found<unknown>): number {
  return older?.continues ? OLDER_INTERVAL_MS : L1_INTERVAL_MS
}

/** Follows the logs of the chain of `client`. A change of `inputs` starts the search again. */
export function useSearch<T>(
  client: Client,
  page: (range: SearchParameters) => Promise<Page<T>>,
  inputs: Inputs,
): Search<T> {
  const head = () => getBlockNumber(client, { cacheTime: 0 })
  const timeOf = async (blockNumber: bigint) =>
    Number((await getBlock(client, { blockNumber })).timestamp)
  const { l1, canReadL1 } = usePortal()
  const search = useMemo(() => new LogSearch({ head, timeOf, page }), [l1, canReadL1, ...inputs])
  const searchOlder = () => {
    search.extend()
    refreshAll()
  }
  return { ...useL1Poll(() => search.update(), [search], interval), searchOlder }
}
