import type { AndeChain, L1Client, StakingInfo, Validator } from '@ande/sdk'
import { getStakingInfo, getValidators } from '@ande/sdk'
import type { Address } from 'viem'
import type { Unit } from '../format.ts'

const PAGE_SIZE = 256
const MAX_PAGES = 16

export function stakeUnit({ token }: StakingInfo): Unit {
  return { symbol: token.symbol || 'tokens', decimals: token.decimals ?? 18 }
}

export type Registry = {
  unit: Unit
  /** The validators that still have stake on L1, with the largest first. */
  validators: Validator[]
  /** The owners of all validators, including those that have exited. */
  owners: Address[]
}

export async function readRegistry(l1: L1Client, targetChain: AndeChain): Promise<Registry> {
  const unit = stakeUnit(await getStakingInfo(l1, { targetChain }))
  const all: Validator[] = []
  for (let page = 0; page < MAX_PAGES && all.length === page * PAGE_SIZE; page++) {
    all.push(
      ...(await getValidators(l1, { targetChain, fromId: all.length + 1, count: PAGE_SIZE })),
    )
  }
  const validators = all.filter(({ status }) => status !== 'exited')
  validators.sort((a, b) => Number(b.stake - a.stake))
  return { unit, validators, owners: all.map(({ owner }) => owner) }
}

/** Returns the fewest validators that together hold more than two thirds of the stake. */
export function smallestQuorum(stakes: bigint[]): number {
  const total = stakes.reduce((sum, stake) => sum + stake, 0n)
  let held = 0n
  const descending = [...stakes].sort((a, b) => Number(b - a))
  return descending.findIndex((stake) => 3n * (held += stake) > 2n * total) + 1
}
