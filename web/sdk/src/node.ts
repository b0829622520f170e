import type { Address, Client, Hash, Hex } from 'viem'
import { explainError } from './errors.js'
import { formatDuration } from './utils/text.js'
import { validInteger } from './utils/validate.js'

/** Sends a request for one of the node's own methods, which `docs/openrpc.json` specifies. */
export function requestNode<result>(
  client: Client,
  method: `ande_${string}`,
  ...params: unknown[]
): Promise<result> {
  return client.request({ method, params } as never) as Promise<result>
}

/** The main fields of `ande_status`, under the node's names. */
export type NodeStatus = {
  /** The node's clock, in Unix milliseconds. */
  time_ms: number
  mode: string
  ready: boolean
  draining: boolean
  paused: boolean
  warnings: string[]
  chain: {
    l2_chain_id: number
    genesis_hash: Hash
    /** The hard fork of the latest block, such as `osaka`. */
    fork: string | null
    block_time_ms: number
    /** The longest time between two blocks of a chain that runs. */
    heartbeat_ms: number
    latest: number
    safe: number
    finalized: number
  }
  consensus: { phase: string; height: number; epoch: number; proposer: Address | null }
  /**
   * The present validator set. `objections` counts a member's blocks that left out a transaction of
   * this node's inclusion list since the node started. Only a validator's node has it, and
   * `connected`.
   */
  validators:
    { id: number; signer: Address; connected?: boolean; objections?: number | null }[] | null
  /** The last ten blocks, newest first, with the signers of this node's certificates. */
  blocks: { height: number; timestamp_ms: number; signers: Address[] }[]
  /** Why withdrawals are late, such as attesters that do not sign. Is `null` without a bridge. */
  bridge: { state: string; delays: { what: string }[] } | null
  /** The hard forks and changes of parameters that are scheduled. Times are Unix seconds. */
  forks: { upgrades: { fork: string; time: number; changes: string[] }[] }
  /** Is `null` on a chain that does not settle on L1. */
  l1: {
    up: boolean
    latest: number
    final: number
    chain_id: number
    consensus: Address
    coordinator: Address
    era: number
    launched: boolean
  } | null
}

export function getNodeStatus(client: Client): Promise<NodeStatus> {
  return requestNode(client, 'ande_status')
}

/** Like `getNodeStatus`, but returns `null` for an endpoint that lacks the method, as a wallet's may. */
export function findNodeStatus(client: Client): Promise<NodeStatus | null> {
  return getNodeStatus(client).catch((error: unknown) => {
    if (explainError(error).kind === 'unreachable') throw error
    return null
  })
}

/** A chain has stalled after three heartbeats without a block, but not before this time. */
const MIN_STALL_MS = 10_000

/** Returns the seconds since the node's latest block if the chain has stalled, and otherwise `null`. */
export function stalledSeconds({ time_ms, blocks, chain }: NodeStatus): number | null {
  const age = time_ms - (blocks[0]?.timestamp_ms ?? time_ms)
  return age > Math.max(3 * chain.heartbeat_ms, MIN_STALL_MS) ? Math.floor(age / 1000) : null
}

/** Returns a sentence that reports a stall, or `null` while the chain runs. */
export async function readStall(client: Client): Promise<string | null> {
  const status = await findNodeStatus(client)
  const seconds = status && stalledSeconds(status)
  if (seconds === null) return null
  return `The rollup's node has had no new block for ${formatDuration(seconds)}, so the wait is unknown.`
}

/** The frozen validator set of an epoch. A weight is the stake in whole tokens. */
export type ValidatorSet = {
  era: number
  epoch: number
  startHeight: number
  endHeight: number
  rules: { mode: string; rotationInterval: number; windowsPerEpoch: number; timeoutBlocks: number }
  /** A certificate needs more than this fraction of `totalWeight`. */
  quorum: { num: number; den: number }
  totalWeight: number
  /** The number of members that may fail, heaviest first, before the chain stalls. */
  faultTolerance: number
  members: { id: number; signer: Address; weight: number }[]
}

/** Returns the set of an epoch, by default the current one, or `null` if it is not frozen yet. */
export async function getValidatorSet(
  client: Client,
  { epoch }: { epoch?: number } = {},
): Promise<ValidatorSet | null> {
  const valid = epoch === undefined ? null : validInteger('epoch', epoch, 0)
  return requestNode(client, 'ande_getValidators', valid)
}

export type ScheduleEntry = {
  height: number
  epoch: number
  window: number
  /** The number of proposers that were passed over in this window. */
  skip: number
  proposer: Address
  validatorId: number
}

/** Returns the proposers of up to 1,000 heights, by default from the next height on. */
export async function getSchedule(
  client: Client,
  { height, count = 1 }: { height?: number; count?: number } = {},
): Promise<ScheduleEntry[]> {
  const first = height === undefined ? null : validInteger('height', height, 1)
  return requestNode(client, 'ande_getSchedule', first, validInteger('count', count, 1, 1_000))
}

export type Batch = {
  index: number
  batchHash: Hash
  state: 'created' | 'submitted' | 'included' | 'finalized' | 'failed'
  header: {
    era: number
    epoch: number
    startHeight: number
    endHeight: number
    txCount: number
    stateRoot: Hash
  }
  dataBytes: number
  l1Tx: Hash | null
  l1Block: number | null
  createdAtMs: number
  updatedAtMs: number
}

/** Returns up to 100 batches in ascending order, by default the newest 20. */
export async function getBatches(
  client: Client,
  { from, count = 20 }: { from?: number; count?: number } = {},
): Promise<Batch[]> {
  validInteger('count', count, 1, 100)
  if (from === undefined) {
    const newest = await requestNode<Batch | null>(client, 'ande_getBatch', 'latest')
    if (!newest) return []
    from = Math.max(1, newest.index - count + 1)
  }
  return requestNode(client, 'ande_getBatches', validInteger('from', from, 1), count)
}

/** Amounts are in wei, and tips in wei per gas. */
export type Fees = {
  /** Is `null` while the chain has no tip floor. */
  pricing: {
    /** The lowest tip that a block may contain. */
    floor: bigint
    suggestedTip: bigint
    /** The cost of a plain transfer. */
    transferCost: bigint
  } | null
  /** The fund that receives the floor, and refunds the validators' L1 costs. */
  fund: { available: bigint; debt: bigint; income: bigint; refunds: bigint } | null
}

type InHex<fields> = Record<keyof NonNullable<fields>, Hex> | null

export async function getFees(client: Client): Promise<Fees> {
  type Response = { pricing: InHex<Fees['pricing']>; fund: InHex<Fees['fund']> }
  const { pricing, fund } = await requestNode<Response>(client, 'ande_getFees')
  return {
    pricing: pricing && {
      floor: BigInt(pricing.floor),
      suggestedTip: BigInt(pricing.suggestedTip),
      transferCost: BigInt(pricing.transferCost),
    },
    fund: fund && {
      available: BigInt(fund.available),
      debt: BigInt(fund.debt),
      income: BigInt(fund.income),
      refunds: BigInt(fund.refunds),
    },
  }
}
