import type { NodeStatus, ValidatorSet } from '@ande/sdk'

/**
 * Returns how many more validators may fail, heaviest first, before the chain stalls. It is negative
 * if those that the node knows to be offline already prevent a quorum.
 */
export function remainingTolerance(set: ValidatorSet, node: NodeStatus): number {
  const offline = offlineIds(node)
  const weights = set.members.filter(({ id }) => !offline.includes(id)).map(({ weight }) => weight)
  const isQuorum = (weight: number) => weight * set.quorum.den > set.totalWeight * set.quorum.num
  let left = weights.reduce((sum, weight) => sum + weight, 0)
  if (!isQuorum(left)) return -1
  return weights.sort((a, b) => b - a).findIndex((weight) => !isQuorum((left -= weight)))
}

/** Only a validator's node has connections to the others, and so knows who is offline. */
export function offlineIds({ validators }: NodeStatus): number[] {
  return (validators ?? []).filter(({ connected }) => connected === false).map(({ id }) => id)
}
