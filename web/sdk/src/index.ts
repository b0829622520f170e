export {
  claimWithdrawal,
  getWithdrawalStatus,
  waitForWithdrawal,
  type ClaimWithdrawalParameters,
  type GetWithdrawalStatusParameters,
  type WaitForWithdrawalParameters,
  type WithdrawalStatus,
} from './bridge/claim.js'
export {
  deposit,
  getDepositStatus,
  retryDeposit,
  waitForDeposit,
  type DepositParameters,
  type DepositStatus,
  type GetDepositStatusParameters,
  type RetryDepositParameters,
  type TransferParameters,
  type WaitForDepositParameters,
} from './bridge/deposit.js'
export {
  getDeposits,
  getWithdrawals,
  type GetDepositsParameters,
  type GetWithdrawalsParameters,
  type Transfer,
} from './bridge/history.js'
export {
  sendMessageToL1,
  sendMessageToL2,
  type MessageParameters,
  type SendMessageToL1Parameters,
  type SendMessageToL2Parameters,
} from './bridge/sendMessage.js'
export {
  getBridgeState,
  getBridgeTrust,
  type BridgeState,
  type BridgeTrust,
  type TargetChainParameter,
} from './bridge/state.js'
export {
  createTokenPair,
  deployL2Token,
  getTokenCap,
  getTokenMetadata,
  getTokenPair,
  getTokenPairs,
  type CreateTokenPairParameters,
  type DeployL2TokenParameters,
  type GetTokenCapParameters,
  type GetTokenPairParameters,
  type GetTokenPairsParameters,
  type PairAddresses,
  type TokenCap,
  type TokenMetadata,
  type TokenPair,
  type TokensParameter,
} from './bridge/tokens.js'
export { withdraw, type WithdrawParameters } from './bridge/withdraw.js'
export {
  chainFromDevnet,
  chainFromNetwork,
  chainFromNode,
  defineAndeChain,
  gateAddress,
  getL1Contract,
  type AndeChain,
  type AndeChainConfig,
  type L1Client,
  type L2Client,
} from './chain.js'
export { limitedBridgeAbi } from './compat/abi.js'
export {
  publicActionsL1,
  publicActionsL2,
  walletActionsL1,
  walletActionsL2,
  type PublicActionsL1,
  type PublicActionsL2,
  type WalletActionsL1,
  type WalletActionsL2,
} from './decorators.js'
export {
  AndeError,
  explainError,
  isRateLimit,
  type AndeErrorKind,
  type ContractError,
} from './errors.js'
export {
  claimExitItem,
  getExitItems,
  type ClaimExitItemParameters,
  type ExitItem,
  type GetExitItemsParameters,
} from './exit/items.js'
export {
  getExitRecipient,
  setExitRecipient,
  type SetExitRecipientParameters,
} from './exit/recipient.js'
export {
  endBridge,
  getExitStatus,
  type EndBridgeParameters,
  type ExitStatus,
} from './exit/status.js'
export {
  forceTransaction,
  getForcedQueue,
  getForcedStatus,
  waitForForcedTransaction,
  type ForceTransactionParameters,
  type ForcedQueue,
  type ForcedStatus,
  type GetForcedStatusParameters,
  type WaitForForcedParameters,
} from './forced.js'
export {
  getBatches,
  getFees,
  getNodeStatus,
  getSchedule,
  getValidatorSet,
  stalledSeconds,
  type Batch,
  type Fees,
  type NodeStatus,
  type ScheduleEntry,
  type ValidatorSet,
} from './node.js'
export { sendAndWait, type SendAndWaitParameters } from './send.js'
export {
  depositToPool,
  endPool,
  filterPools,
  getPool,
  getPoolPosition,
  getPools,
  redeemFromPool,
  type DepositToPoolParameters,
  type EndPoolParameters,
  type GetPoolsParameters,
  type Pool,
  type PoolParameters,
  type PoolPosition,
  type RedeemFromPoolParameters,
} from './staking/pools.js'
export {
  claimReward,
  getRewards,
  type ClaimRewardParameters,
  type GetRewardsParameters,
  type Reward,
} from './staking/rewards.js'
export {
  addStake,
  exitValidator,
  registerValidator,
  withdrawStake,
  type AddStakeParameters,
  type ExitValidatorParameters,
  type RegisterValidatorParameters,
  type StakeParameters,
} from './staking/stake.js'
export {
  getStakeStatus,
  getStakingInfo,
  getValidators,
  type GetStakeStatusParameters,
  type GetValidatorsParameters,
  type StakeStatus,
  type StakingInfo,
  type Validator,
} from './staking/validators.js'
export type { Message, MessageId } from './bridge/message.js'
export { getProposal, type Proposal } from './bridge/proposal.js'
export type { BridgeCapabilities, Debt, Notice } from './compat/bridge.js'
export * from './generated/abis.js'
export type { Page, SearchParameters } from './utils/logs.js'
export type { Origin } from './utils/origin.js'
export { retryRateLimited } from './utils/rateLimit.js'
export type { Status, WaitParameters } from './utils/status.js'
export {
  confirmTransaction,
  getOrigin,
  getTransactionStatus,
  type ConfirmTransactionParameters,
  type Tracked,
  type TransactionStatus,
} from './utils/transaction.js'
