import { decodeFunctionResult, formatEther, getAbiItem, isAddressEqual, zeroAddress } from 'viem'
import type { Address, Hash } from 'viem'
import { getLogs } from 'viem/actions'
import type { ForceParameter } from '../bridge/checks.js'
import type { TargetChainParameter } from '../bridge/state.js'
import { getL1Contract, type L1Client } from '../chain.js'
import { AndeError } from '../errors.js'
import { poolAbi, poolFactoryAbi, poolFactoryAddress } from '../generated/abis.js'
import { chainTime, contractAt, ethCall, unlessReverted, type Contract } from '../utils/contract.js'
import { searchLogs, type Page, type SearchParameters } from '../utils/logs.js'
import { withSender } from '../utils/sender.js'
import type { AccountParameter, ApprovalParameter, SendingClient } from '../utils/sender.js'
import type { Status } from '../utils/status.js'
import { DAY, formatDate } from '../utils/text.js'
import { validAddress, validAmount } from '../utils/validate.js'
import { checkNotLastValidator } from './stake.js'
import { consensusOf, getValidators, type Validator } from './validators.js'

/** `AndePool.Stage`. */
const STAGES = ['open', 'staked', 'unbonding', 'redeemable'] as const
/** Equals `MAX_DUTY` in `ConsensusStorage.sol`: how long a validator can stay in sets after its exit. */
const MAX_DUTY = 30 * DAY

export type GetPoolsParameters = TargetChainParameter & SearchParameters

/** Finds the chain's delegation pools in the factory's logs. Anyone can create a pool. */
export async function getPools(
  client: L1Client,
  parameters: GetPoolsParameters,
): Promise<Page<{ address: Address; operator: Address }>> {
  const consensus = consensusOf(client, parameters.targetChain).address
  const { blockCreated = 0 } = getL1Contract(parameters.targetChain, 'consensus')
  const fromBlock = parameters.fromBlock ?? BigInt(blockCreated)
  return searchLogs(client, { ...parameters, fromBlock }, async (range) => {
    const logs = await getLogs(client, {
      address: poolFactoryAddress,
      event: getAbiItem({ abi: poolFactoryAbi, name: 'PoolCreated' }),
      args: { consensus },
      strict: true,
      ...range,
    })
    return logs.map(({ args }) => ({ address: args.pool, operator: args.operator })).reverse()
  })
}

/** Returns those of the addresses that are pools of this chain, such as the owners of validators. */
export async function filterPools(
  client: L1Client,
  { targetChain, addresses }: TargetChainParameter & { addresses: readonly Address[] },
): Promise<Address[]> {
  const own = consensusOf(client, targetChain).address
  const { read } = contractAt(client, poolFactoryAbi, poolFactoryAddress)
  const chains = await Promise.all(
    addresses.map((it) => unlessReverted(read('consensusOf', validAddress('addresses', it)))),
  )
  return addresses.filter((_, index) => isAddressEqual(chains[index] ?? zeroAddress, own))
}

export type PoolParameters = TargetChainParameter & { pool: Address }

/** Asks the factory, because an imitation can have the code of a pool and forged storage. */
async function genuinePool(client: L1Client, { targetChain, pool }: PoolParameters) {
  const address = validAddress('pool', pool)
  const [found] = await filterPools(client, { targetChain, addresses: [address] })
  if (found) return contractAt(client, poolAbi, address)
  const message = `${address} is not a pool of this chain. Send it no tokens, and ask its operator.`
  throw new AndeError('invalid-input', message)
}

/** Amounts are in the stake token's smallest unit. */
export type Pool = Status<
  (typeof STAGES)[number],
  {
    address: Address
    operator: Address
    token: Address
    /** The operator's part of the stake, which takes losses first. */
    bond: bigint
    deposits: bigint
    /** The further deposits that the bond can back. */
    capacity: bigint
    commissionBps: number
    /** Seconds from the launch until anyone may end the pool. */
    term: number
    /** The Unix time from which anyone may end the pool. An open pool ends then by itself. */
    exitTime: number
    /** The most seconds until the shares can be redeemed, if somebody ends the pool at `exitTime`. */
    longestWait: number
    /**
     * Is set if the validator was slashed. `left` is what remains of the bond and the deposits
     * together, or `null` if the contracts have no record of it. The bond takes the loss first.
     */
    slash: { left: bigint | null } | null
    /** Is `null` before the launch. */
    validator: Validator | null
  }
>

/** Reads a pool, after checking that the factory created it for this chain. */
export async function getPool(client: L1Client, parameters: PoolParameters): Promise<Pool> {
  const { targetChain } = parameters
  const { address, read } = await genuinePool(client, parameters)
  const [operator, token, bond, deposits, capacity, commission] = await Promise.all([
    read('operator'),
    read('token'),
    read('bond'),
    read('deposits'),
    read('capacity'),
    read('commissionBps'),
  ])
  const [{ unbondingDelay }, stage, term, exit, fromId, now] = await Promise.all([
    consensusOf(client, targetChain).read('config'),
    read('stage'),
    read('term'),
    read('exitTime'),
    read('validatorId'),
    chainTime(client),
  ])
  const [validator = null] = fromId
    ? await getValidators(client, { targetChain, fromId, count: 1 })
    : []
  const [status, exitTime] = [STAGES[stage] ?? 'redeemable', Number(exit)]
  const unlockTime = validator?.unlockTime ?? null
  const { description, until } = outlook(status, exitTime, unlockTime)
  const seconds = until === null ? null : Math.max(0, until - now)
  const afterExit = MAX_DUTY + unbondingDelay
  const longestWait = {
    open: (seconds ?? 0) + Number(term) + afterExit,
    staked: (seconds ?? 0) + afterExit,
    unbonding: seconds ?? afterExit,
    redeemable: 0,
  }[status]
  const isSlashed = validator?.status === 'tombstoned'
  const slash = isSlashed ? { left: await stakeLeft(read, status, validator) } : null
  return {
    status,
    description: isSlashed ? `Its validator was slashed. ${description}` : description,
    ...{ address, operator, token, bond, deposits, capacity, exitTime, validator },
    ...{ seconds, longestWait, slash },
    commissionBps: Number(commission),
    term: Number(term),
  }
}

async function stakeLeft(
  read: Contract<typeof poolAbi>['read'],
  stage: Pool['status'],
  { stake }: Validator,
): Promise<bigint | null> {
  if (stage !== 'redeemable' || stake > 0n) return stake
  // The consensus contract forgets the stake once it is claimed, and the pool knows it only later.
  return (await read('settled')) ? read('returned') : null
}

function outlook(stage: Pool['status'], exitTime: number, unlockTime: number | null) {
  switch (stage) {
    case 'open': {
      const description = `The pool takes deposits. Unless it launches by ${formatDate(exitTime)}, it returns them.`
      return { description, until: exitTime }
    }
    case 'staked': {
      const when = exitTime ? `from ${formatDate(exitTime)}` : 'now'
      return { description: `The pool is staked. Anyone can end it ${when}.`, until: exitTime }
    }
    case 'unbonding': {
      const when = unlockTime
        ? `from ${formatDate(unlockTime)}`
        : "after the validator's last duty and the unbonding delay"
      return { description: `The pool is unbonding. You can redeem ${when}.`, until: unlockTime }
    }
    case 'redeemable':
      return { description: 'The pool has ended. You can redeem your shares.', until: null }
  }
}

export type PoolPosition = {
  /** One share stands for one deposited unit of the stake token. */
  shares: bigint
  /** The stake tokens that `redeemFromPool` would pay now. */
  redeemable: bigint
}

export async function getPoolPosition(
  client: L1Client,
  parameters: PoolParameters & { address: Address },
): Promise<PoolPosition> {
  const from = validAddress('address', parameters.address)
  const { read, encode } = await genuinePool(client, parameters)
  const [shares, token] = await Promise.all([read('balanceOf', from), read('token')])
  const data = await unlessReverted(ethCall(client, { ...encode('redeem', [token], from), from }))
  const amounts = data && decodeFunctionResult({ abi: poolAbi, functionName: 'redeem', data })
  return { shares, redeemable: amounts?.[0] ?? 0n }
}

async function poolIn(stage: Pool['status'], client: L1Client, parameters: PoolParameters) {
  const pool = await getPool(client, parameters)
  if (pool.status === stage) return pool
  throw new AndeError('not-possible', `The pool is not ${stage}. ${pool.description}`)
}

export type DepositToPoolParameters = AccountParameter &
  ApprovalParameter &
  PoolParameters & { amount: bigint }

/** Approves stake tokens and deposits them in an open pool. They stay until the pool has ended. */
export function depositToPool(
  client: SendingClient,
  parameters: DepositToPoolParameters,
): Promise<Hash> {
  return withSender(client, parameters.targetChain.sourceId, parameters, async (sender) => {
    const amount = validAmount('amount', parameters.amount)
    const { address, token, capacity } = await poolIn('open', client, parameters)
    if (amount > capacity) {
      const message = `The pool takes only ${formatEther(capacity)} more tokens. Deposit less.`
      throw new AndeError('not-possible', message)
    }
    await sender.approve(token, address, amount)
    return sender.send(contractAt(client, poolAbi, address).encode('deposit', amount))
  })
}

export type EndPoolParameters = AccountParameter & PoolParameters & ForceParameter

/** Cancels an open pool or starts the unbonding. Before `exitTime`, only the operator may do so. */
export function endPool(client: SendingClient, parameters: EndPoolParameters): Promise<Hash> {
  return withSender(client, parameters.targetChain.sourceId, parameters, async (sender) => {
    const { address, validator } = await getPool(client, parameters)
    if (validator) await checkNotLastValidator(client, parameters, validator)
    return sender.send(contractAt(client, poolAbi, address).encode('exit'))
  })
}

export type RedeemFromPoolParameters = AccountParameter &
  PoolParameters & {
    /** Reward tokens to redeem besides the stake token. */
    tokens?: readonly Address[]
    /** The recipient. Defaults to the sender. */
    to?: Address
  }

/** Redeems all shares of the sender. Call it again for rewards that arrive later. */
export function redeemFromPool(
  client: SendingClient,
  parameters: RedeemFromPoolParameters,
): Promise<Hash> {
  return withSender(client, parameters.targetChain.sourceId, parameters, async (sender) => {
    const to = validAddress('to', parameters.to ?? sender.address)
    const { address, token } = await poolIn('redeemable', client, parameters)
    const others = (parameters.tokens ?? []).map((it) => validAddress('token', it))
    const call = contractAt(client, poolAbi, address).encode('redeem', [token, ...others], to)
    const data = await ethCall(client, { ...call, from: sender.address })
    if (!decodeFunctionResult({ abi: poolAbi, functionName: 'redeem', data }).some(Boolean)) {
      const message = `The pool owes ${sender.address} nothing. Name any reward tokens in tokens.`
      throw new AndeError('not-possible', message)
    }
    return sender.send(call)
  })
}
