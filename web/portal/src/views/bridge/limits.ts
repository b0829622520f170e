import type { BridgeState, TokenCap } from '@ande/sdk'

/** "Max" leaves ether for twice the gas limit of a transfer, because wallets double the gas price. */
const RESERVED_GAS = 2_000_000n

function atLeastZero(value: bigint): bigint {
  return value > 0n ? value : 0n
}

/** Returns how much more of an asset the bridge takes, or `null` if it has no cap. */
export function capacityOf({ cap, balance }: TokenCap): bigint | null {
  return cap === null ? null : atLeastZero(cap - balance)
}

type Transfer = {
  bridge: BridgeState
  isDeposit: boolean
  isEther: boolean
  balance: bigint
  gasPrice: bigint
  /** The result of `capacityOf`. */
  capacity: bigint | null
}

/** Returns the largest amount that the sender can pay for, and that the bridge takes. */
export function largestAmount(transfer: Transfer): bigint {
  const { bridge, isDeposit, isEther, balance, gasPrice, capacity } = transfer
  const costs = isEther ? RESERVED_GAS * gasPrice + (isDeposit ? bridge.fee : 0n) : 0n
  const affordable = atLeastZero(balance - costs)
  return isDeposit && capacity !== null && capacity < affordable ? capacity : affordable
}
