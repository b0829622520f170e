import { type Page, type Transfer, gateAddress, getDeposits, getWithdrawals } from '@ande/sdk'
import { useMemo } from 'preact/hooks'
import { type Address, type Client, type Hash, isAddress, isAddressEqual, isHash } from 'viem'
import { getBlock } from 'viem/actions'
import { type Remembered, useRemembered } from '../../hooks/remembered.ts'
import { type Search, useSearch } from '../../hooks/search.ts'
import { usePortal } from '../../portal.ts'

export type Direction = 'deposit' | 'withdrawal'

/** A transfer from the logs, or from the browser's memory while no log shows it. */
export type Entry = {
  direction: Direction
  hash: Hash
  /** The hash that the wallet returned to this browser, before any replacement. */
  sentAs?: Hash
  to: Address
  /** A decimal number in the smallest unit, because JSON has no large integers. */
  amount: string
  /** The token's address on L1. Ether has none. */
  token?: Address
  /** Unix seconds. It is unknown for all but the newest entries of a long search. */
  time?: number
  /** Is absent until the logs show the transfer. */
  number?: bigint
  /** Whether this withdrawal is a deposit that the gate sent back. */
  isReturn?: boolean
}

/** Each timestamp costs a request, and anyone can send an account many tiny deposits. */
const MAX_DATED = 25

/** Returns the transfers that this browser has sent from the connected account. */
export function useSentTransfers(): Remembered<Entry> {
  const { account } = usePortal()
  return useRemembered<Entry>(
    `transfers:${account}`,
    ({ hash, to, amount }) => isHash(hash) && isAddress(to) && /^\d+$/.test(amount),
  )
}

/** Returns a function that turns a page of one chain's transfers into entries with their times. */
function entriesOf(client: Client, direction: Direction) {
  const times = new Map<bigint, number>()
  async function entry(transfer: Transfer, index: number): Promise<Entry> {
    const { hash, to, number, blockNumber, amount, token } = transfer
    if (index < MAX_DATED && !times.has(blockNumber)) {
      const block = await getBlock(client, { blockNumber }).catch(() => undefined)
      if (block) times.set(blockNumber, Number(block.timestamp))
    }
    const time = times.get(blockNumber)
    const isReturn = direction === 'withdrawal' && isAddressEqual(transfer.from, gateAddress)
    const asset = { amount: `${amount}`, token: token ?? undefined }
    return { direction, hash, to, number, time, isReturn, ...asset }
  }
  return async ({ items, next }: Page<Transfer>) => ({
    items: await Promise.all(items.map(entry)),
    next,
  })
}

/** Finds an account's transfers in the logs of both chains, and adds those that no log shows. */
export function useHistory(address: Address, tokens: Address[], sent: Entry[]): Search<Entry> {
  const { l1, l2, chain } = usePortal()
  const [asDeposits, asWithdrawals] = useMemo(
    () => [entriesOf(l1, 'deposit'), entriesOf(l2, 'withdrawal')],
    [l1],
  )
  const inputs = [address, tokens.join()]
  const deposits = useSearch(
    l1,
    (range) => getDeposits(l1, { ...range, address, tokens, targetChain: chain }).then(asDeposits),
    inputs,
  )
  const withdrawals = useSearch(
    l2,
    (range) => getWithdrawals(l1, { ...range, address, tokens, l2Client: l2 }).then(asWithdrawals),
    inputs,
  )
  const logged = [deposits, withdrawals]
    .flatMap(({ data }) => data?.items ?? [])
    .map((entry) => ({
      ...entry,
      time: entry.time ?? sent.find(({ hash }) => hash === entry.hash)?.time,
    }))
  const unlogged = sent.filter(({ hash }) => !logged.some((entry) => entry.hash === hash))
  const items = [...unlogged, ...logged].sort((a, b) => (b.time ?? 0) - (a.time ?? 0))
  const [older] = [deposits, withdrawals]
    .flatMap(({ data }) => data?.older ?? [])
    .sort((a, b) => b.reach - a.reach)
  const isKnown = items.length > 0 || (deposits.data && withdrawals.data)
  return {
    data: isKnown ? { items, older } : undefined,
    error: deposits.error ?? withdrawals.error,
    searchOlder: () => [deposits, withdrawals].forEach((search) => search.searchOlder()),
  }
}
