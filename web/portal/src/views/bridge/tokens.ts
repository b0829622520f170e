import { type TokenPair, getTokenPair, getTokenPairs } from '@ande/sdk'
import { type Address, isAddress } from 'viem'
import { ETHER, type Unit } from '../../format.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import type { Polled } from '../../hooks/poll.ts'
import { useRemembered } from '../../hooks/remembered.ts'
import { usePortal } from '../../portal.ts'

const INTERVAL_MS = 120_000

/** A token that the bridge can carry. */
export type Token = Pick<TokenPair, 'l1Token' | 'l2Token' | 'name'> & Unit

export type Tokens = Polled<Token[]> & { add(l1Token: Address): void }

function usable(pair: TokenPair | null): Token[] {
  if (!pair?.isDeployed || pair.decimals === null) return []
  return [{ ...pair, decimals: pair.decimals, symbol: pair.symbol || 'tokens' }]
}

/** Returns the unit of an L1 token, or of ether without one. */
export function unitOf(tokens: Tokens, token: Address | null | undefined): Unit {
  if (!token) return ETHER
  return (
    tokens.data?.find(({ l1Token }) => l1Token === token) ?? { symbol: 'token units', decimals: 0 }
  )
}

/** Lists the tokens that the user has added, and then the first pairs of the bridge. */
export function useTokens(): Tokens {
  const { l1, l2: l2Client } = usePortal()
  const added = useRemembered<Address>('tokens', (item) => isAddress(item))
  async function read(): Promise<Token[]> {
    const [own, { items }] = await Promise.all([
      Promise.all(added.items.map((token) => getTokenPair(l1, { l2Client, token }))),
      getTokenPairs(l1, { l2Client }),
    ])
    return [...own, ...items.filter(({ l1Token }) => !added.items.includes(l1Token))].flatMap(
      usable,
    )
  }
  return { ...useL1Poll(read, [added.items], INTERVAL_MS), add: added.add }
}
