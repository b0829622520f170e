import type { Address, Hash } from 'viem'
import type { TargetChainParameter } from '../bridge/state.js'
import { getTokenMetadata, type TokenMetadata } from '../bridge/tokens.js'
import type { AndeChain, L1Client } from '../chain.js'
import { consensusAbi } from '../generated/abis.js'
import { chainTime, l1Contract, type Contract } from '../utils/contract.js'
import type { Status } from '../utils/status.js'
import { formatDate } from '../utils/text.js'
import { validAddress, validInteger } from '../utils/validate.js'

const MAX_LISTED = 256
/** `ValidatorStatus` of the contract, from 1. */
const STATES = ['active', 'jailed', 'exiting', 'tombstoned', 'exited'] as const

export function consensusOf(client: L1Client, chain: AndeChain): Contract<typeof consensusAbi> {
  return l1Contract(client, consensusAbi, chain, 'consensus')
}

export type Validator = {
  id: number
  owner: Address
  /** The address of the voting key. */
  signer: Address
  nodeId: Hash
  /** The validator chooses this text, so never render it as HTML. */
  endpoint: string
  /** The stake in the token's smallest unit. */
  stake: bigint
  status: (typeof STATES)[number]
  /** The first epoch whose set can contain the validator. */
  joinEpoch: number
  /** The Unix time from which the stake can be withdrawn, once that is known. */
  unlockTime: number | null
}

export type GetValidatorsParameters = TargetChainParameter & { fromId?: number; count?: number }

/** Lists up to 256 registered validators by ID, including those that have exited. */
export async function getValidators(
  client: L1Client,
  { targetChain, fromId = 1, count = MAX_LISTED }: GetValidatorsParameters,
): Promise<Validator[]> {
  const views = await consensusOf(client, targetChain).read(
    'getValidators',
    validInteger('fromId', fromId, 1, 2 ** 32 - 1),
    validInteger('count', count, 1, MAX_LISTED),
  )
  return views.map((view) => ({
    id: view.id,
    owner: view.owner,
    signer: view.signer,
    nodeId: view.p2pPeerId,
    endpoint: view.rpcEndpoint,
    stake: view.stake,
    status: STATES[view.status - 1] ?? 'exited',
    joinEpoch: Number(view.joinEpoch),
    unlockTime: Number(view.unlockTime) || null,
  }))
}

export type StakingInfo = {
  token: TokenMetadata & { address: Address }
  /** The stake of all validators, in the token's smallest unit. */
  totalStake: bigint
  minStake: bigint
  maxValidators: number
  /** Seconds between a validator's last duty and the release of its stake. */
  unbondingDelay: number
  /** Whether the chain's owner must allow each registration. */
  permissioned: boolean
  epoch: number
}

export async function getStakingInfo(
  client: L1Client,
  { targetChain }: TargetChainParameter,
): Promise<StakingInfo> {
  const { read } = consensusOf(client, targetChain)
  const [address, totalStake, config, epoch] = await Promise.all([
    read('stakeToken'),
    read('bonded'),
    read('config'),
    read('currentEpoch'),
  ])
  const { minStake, maxValidators, unbondingDelay, permissioned } = config
  const token = { address, ...(await getTokenMetadata(client, { token: address })) }
  const rules = { minStake, maxValidators, unbondingDelay, permissioned }
  return { token, totalStake, ...rules, epoch: Number(epoch) }
}

export type StakeStatus =
  | Status<'none'>
  | Status<
      'active' | 'jailed' | 'waiting-for-duty' | 'waiting-for-unbonding' | 'ready-to-withdraw',
      { validator: Validator }
    >

export type GetStakeStatusParameters = TargetChainParameter & { owner: Address }

/** Returns the status of the stake that an account has in its own validator. */
export async function getStakeStatus(
  client: L1Client,
  { targetChain, owner }: GetStakeStatusParameters,
): Promise<StakeStatus> {
  const { read } = consensusOf(client, targetChain)
  const fromId = await read('idOfOwner', validAddress('owner', owner))
  const [validator] = fromId ? await getValidators(client, { targetChain, fromId, count: 1 }) : []
  if (!validator) {
    return { status: 'none', description: 'The account owns no validator.', seconds: null }
  }
  const { status, unlockTime, joinEpoch } = validator
  const now = await chainTime(client)
  const base = { validator, seconds: null }
  if (status === 'active') {
    return { status, description: `The stake counts from epoch ${joinEpoch} on.`, ...base }
  }
  if (status === 'jailed') {
    const description = 'The validator is jailed. Repair its node and run `ande validator unjail`.'
    return { status, description, ...base }
  }
  if (unlockTime === null) {
    const description = 'The validator must run until its last epoch closes. Unbonding follows.'
    const seconds = (await read('config')).unbondingDelay
    return { status: 'waiting-for-duty', description, validator, seconds }
  }
  if (unlockTime > now) {
    const description = `The stake unlocks at ${formatDate(unlockTime)}.`
    return { status: 'waiting-for-unbonding', description, validator, seconds: unlockTime - now }
  }
  return { status: 'ready-to-withdraw', description: 'You can withdraw the stake.', ...base }
}
