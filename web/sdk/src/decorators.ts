import { claimWithdrawal, getWithdrawalStatus, waitForWithdrawal } from './bridge/claim.js'
import { deposit, getDepositStatus, retryDeposit, waitForDeposit } from './bridge/deposit.js'
import { getDeposits, getWithdrawals } from './bridge/history.js'
import { getProposal } from './bridge/proposal.js'
import { sendMessageToL1, sendMessageToL2 } from './bridge/sendMessage.js'
import { getBridgeState, getBridgeTrust } from './bridge/state.js'
import { createTokenPair, deployL2Token, getTokenMetadata } from './bridge/tokens.js'
import { getTokenCap, getTokenPair, getTokenPairs } from './bridge/tokens.js'
import { withdraw } from './bridge/withdraw.js'
import type { L1Client, L2Client } from './chain.js'
import { claimExitItem, getExitItems } from './exit/items.js'
import { getExitRecipient, setExitRecipient } from './exit/recipient.js'
import { endBridge, getExitStatus } from './exit/status.js'
import { forceTransaction, getForcedQueue, getForcedStatus } from './forced.js'
import { waitForForcedTransaction } from './forced.js'
import { getBatches, getFees, getNodeStatus, getSchedule, getValidatorSet } from './node.js'
import { sendAndWait } from './send.js'
import { depositToPool, endPool, getPool, getPoolPosition, getPools } from './staking/pools.js'
import { filterPools, redeemFromPool } from './staking/pools.js'
import { claimReward, getRewards } from './staking/rewards.js'
import { addStake, exitValidator, registerValidator, withdrawStake } from './staking/stake.js'
import { getStakeStatus, getStakingInfo, getValidators } from './staking/validators.js'

const publicL1 = {
  filterPools,
  getBridgeState,
  getBridgeTrust,
  getDeposits,
  getDepositStatus,
  getExitItems,
  getExitStatus,
  getForcedQueue,
  getForcedStatus,
  getPool,
  getPoolPosition,
  getPools,
  getProposal,
  getRewards,
  getStakeStatus,
  getStakingInfo,
  getTokenCap,
  getTokenMetadata,
  getTokenPair,
  getTokenPairs,
  getValidators,
  getWithdrawals,
  getWithdrawalStatus,
  waitForDeposit,
  waitForForcedTransaction,
  waitForWithdrawal,
}
const walletL1 = {
  addStake,
  claimExitItem,
  claimReward,
  claimWithdrawal,
  createTokenPair,
  deposit,
  depositToPool,
  endBridge,
  endPool,
  exitValidator,
  forceTransaction,
  redeemFromPool,
  registerValidator,
  sendMessageToL2,
  withdrawStake,
}
const publicL2 = {
  getBatches,
  getExitRecipient,
  getFees,
  getNodeStatus,
  getSchedule,
  getValidatorSet,
}
const walletL2 = {
  deployL2Token,
  retryDeposit,
  sendAndWait,
  sendMessageToL1,
  setExitRecipient,
  withdraw,
}

/** Actions without their first parameter, the client. */
type Bound<actions> = {
  [name in keyof actions]: actions[name] extends (
    client: never,
    ...rest: infer rest
  ) => infer result
    ? (...parameters: rest) => result
    : never
}

function bind<actions extends Record<string, (client: never, parameters: never) => unknown>>(
  actions: actions,
  client: unknown,
): Bound<actions> {
  const entries = Object.entries(actions).map(([name, action]) => [
    name,
    (parameters: never) => action(client as never, parameters),
  ])
  return Object.fromEntries(entries)
}

export type PublicActionsL1 = Bound<typeof publicL1>
export type WalletActionsL1 = Bound<typeof walletL1>
export type PublicActionsL2 = Bound<typeof publicL2>
export type WalletActionsL2 = Bound<typeof walletL2>

/** Adds the reads of bridge, forced queue and staking to a client of L1. */
export function publicActionsL1(): (client: L1Client) => PublicActionsL1 {
  return (client) => bind(publicL1, client)
}

/** Adds the actions that send L1 transactions. */
export function walletActionsL1(): (client: L1Client) => WalletActionsL1 {
  return (client) => bind(walletL1, client)
}

/** Adds the node's own methods and the reads of the gate to a client of the rollup. */
export function publicActionsL2(): (client: L2Client) => PublicActionsL2 {
  return (client) => bind(publicL2, client)
}

/** Adds the actions that send rollup transactions. */
export function walletActionsL2(): (client: L2Client) => WalletActionsL2 {
  return (client) => bind(walletL2, client)
}
