import { isAddressEqual, isHex, keccak256, parseEventLogs, parseTransaction, size } from 'viem'
import type { Address, Client, Hash, Hex } from 'viem'
import { findL1Contract, type AndeChain, type L1Client, type L2Client } from './chain.js'
import { AndeError } from './errors.js'
import { consensusAbi, sequencerCoordinatorAbi } from './generated/abis.js'
import { requestNode } from './node.js'
import { getL1Status, waitingForBlock, waitingForFinality, type UnqueuedStatus } from './queue.js'
import { contractAt, l1Contract, type Call } from './utils/contract.js'
import { withSender, type AccountParameter, type SendingClient } from './utils/sender.js'
import type { Status, WaitParameters } from './utils/status.js'
import { formatDate, printable } from './utils/text.js'
import {
  findReceipt,
  waitTracked,
  type OriginParameter,
  type Tracked,
} from './utils/transaction.js'
import { invalid } from './utils/validate.js'

const MAX_FORCED_BYTES = 32_768

/** Older contracts can replace their coordinator, so the consensus contract names the current one. */
async function coordinatorOf(client: Client, consensus: Address) {
  const address = await contractAt(client, consensusAbi, consensus).read('coordinator')
  return contractAt(client, sequencerCoordinatorAbi, address)
}

function consensusOf(client: L1Client, chain: AndeChain): Address {
  return l1Contract(client, consensusAbi, chain, 'consensus').address
}

async function currentCoordinator(client: L1Client, chain: AndeChain) {
  return coordinatorOf(client, consensusOf(client, chain))
}

/** Returns the call that queues a transaction for `fee`, by default the queue's fee with a margin. */
export async function enqueueCall(
  client: Client,
  consensus: Address,
  transaction: Hex,
  fee?: bigint,
): Promise<Call & { value: bigint }> {
  const coordinator = await coordinatorOf(client, consensus)
  const value = fee ?? withFeeMargin((await coordinator.read('forcedState'))[3])
  return { ...coordinator.encode('enqueueForced', transaction), value }
}

/** Adds a quarter to the queue's fee, which rises by a 64th with each entry that lands first. */
export function withFeeMargin(fee: bigint): bigint {
  return (fee * 5n) / 4n
}

export type ForcedQueue = {
  /** The number of entries that no batch on L1 contains yet. */
  waiting: number
  /** The fee for the next entry, in wei. */
  fee: bigint
}

export async function getForcedQueue(
  client: L1Client,
  { targetChain }: { targetChain: AndeChain },
): Promise<ForcedQueue> {
  const [head, tail, , fee] = await (
    await currentCoordinator(client, targetChain)
  ).read('forcedState')
  return { waiting: Number(tail - head), fee }
}

export type ForceTransactionParameters = AccountParameter & {
  targetChain: AndeChain
  /** A signed transaction of the rollup. It needs no tip. */
  serializedTransaction: Hex
  /** Wei to pay, without refund. Defaults to the queue's fee plus a quarter, as the fee can rise. */
  fee?: bigint
}

/** Queues a signed rollup transaction on L1, from where validators must include it. */
export async function forceTransaction(
  client: SendingClient,
  parameters: ForceTransactionParameters,
): Promise<Hash> {
  const { targetChain, serializedTransaction } = parameters
  checkTransaction(serializedTransaction, targetChain.id)
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const consensus = consensusOf(client, targetChain)
    return sender.send(await enqueueCall(client, consensus, serializedTransaction, parameters.fee))
  })
}

/** The queue accepts any bytes and keeps the fee, so this rejects what a block would skip. */
function checkTransaction(serialized: Hex, chainId: number): void {
  const reject = (expected: string, got: unknown) => invalid('serializedTransaction', expected, got)
  if (!isHex(serialized)) throw reject('hex with the prefix 0x', serialized)
  if (size(serialized) > MAX_FORCED_BYTES) {
    throw reject(`at most ${MAX_FORCED_BYTES} bytes`, `${size(serialized)} bytes`)
  }
  let transaction
  try {
    transaction = parseTransaction(serialized)
  } catch {
    throw reject('a signed transaction', serialized)
  }
  if (!transaction.r) throw reject('signed', 'unsigned')
  if (transaction.chainId !== undefined && transaction.chainId !== chainId) {
    throw reject(`signed for chain ${chainId}`, `for chain ${transaction.chainId}`)
  }
}

type Queued = Tracked & {
  /** The position in the forced queue. */
  index: bigint
  /** The hash of the rollup transaction. */
  transactionHash: Hash
  /** The Unix time from which L1 rejects batches that omit the transaction. */
  deadline: number
}

export type ForcedStatus =
  | UnqueuedStatus
  | Status<'waiting-for-finality' | 'waiting-for-block', Queued>
  /** `succeeded` is `false` if the transaction reverted, and `null` if the node lacks its receipt. */
  | Status<'included', Queued & { blockNumber: bigint; succeeded: boolean | null }>
  | Status<'skipped', Queued & { blockNumber: bigint; reason: string }>

/** What to do about a skipped transaction where signing it again could pay twice. */
const REMEDIES: Record<string, string> = {
  'already in the chain': 'Do not send it again.',
  'nonce too low': 'Check what the transaction with that nonce did before you sign another.',
  'nonce too high': 'It can still run later. Send the earlier nonces, and then this one again.',
}

export type GetForcedStatusParameters = OriginParameter & {
  l2Client: L2Client
  /** The L1 transaction that queued the rollup transaction. */
  hash: Hash
}

export async function getForcedStatus(
  client: L1Client,
  parameters: GetForcedStatusParameters,
): Promise<ForcedStatus> {
  const sent = await getL1Status(client, parameters)
  if (sent.status !== 'succeeded') return sent
  const [{ l2Client }, { hash, origin, receipt }] = [parameters, sent]
  const { address } = await currentCoordinator(client, l2Client.chain)
  // A replaced coordinator hands its entries over under the same indices.
  const original = findL1Contract(l2Client.chain, 'coordinator')?.address ?? address
  const event = parseEventLogs({
    abi: sequencerCoordinatorAbi,
    eventName: 'ForcedEnqueued',
    logs: receipt.logs,
  }).find((log) => [address, original].some((it) => isAddressEqual(it, log.address)))
  if (!event) {
    const message = `${hash} queued nothing at the coordinator ${address}. Check the hash.`
    throw new AndeError('invalid-input', message)
  }
  const { index, rawTx, deadline } = event.args
  const transactionHash = keccak256(rawTx)
  const queued = { hash, origin, index, transactionHash, deadline: Number(deadline) }

  type Response = { status: string; reason: string | null; blockNumber: number | null }
  const found = await requestNode<Response | null>(l2Client, 'ande_forcedTransaction', `${index}`)
  // A block can take the transaction from the mempool at any time. The queue then skips it.
  const executed = await findReceipt(l2Client, transactionHash)
  if (executed) return included(queued, executed.blockNumber, executed.status === 'success')
  if (!found)
    return { ...(await waitingForFinality(client, l2Client, receipt.blockNumber)), ...queued }
  if (found.blockNumber === null) {
    const waiting = await waitingForBlock(l2Client)
    const limit = `From ${formatDate(deadline)}, L1 rejects batches that omit it.`
    return { ...waiting, description: `${waiting.description} ${limit}`, ...queued }
  }
  const blockNumber = BigInt(found.blockNumber)
  if (found.status === 'included') return included(queued, blockNumber, null)
  const reason = printable(found.reason ?? 'unknown', 200)
  const remedy =
    REMEDIES[reason] ??
    'Correct it and sign again with the same nonce, so that it cannot run twice.'
  const description = `Block ${blockNumber} skipped it: ${reason}. ${remedy}`
  return { status: 'skipped', description, seconds: null, reason, blockNumber, ...queued }
}

function included(queued: Queued, blockNumber: bigint, succeeded: boolean | null): ForcedStatus {
  const outcome = {
    true: '. Do not send it again.',
    false: ', but it reverted. Its gas is paid and its nonce is used.',
    null: '. The node lacks its receipt, so it may have reverted. Do not send it again.',
  }[`${succeeded}`]
  const description = `Block ${blockNumber} includes it${outcome}`
  return { status: 'included', description, seconds: null, blockNumber, succeeded, ...queued }
}

export type WaitForForcedParameters = GetForcedStatusParameters & WaitParameters<ForcedStatus>

/** Waits until a block has included or skipped a forced transaction. */
export function waitForForcedTransaction(
  client: L1Client,
  parameters: WaitForForcedParameters,
): Promise<Exclude<ForcedStatus, { status: `waiting-${string}` }>> {
  return waitTracked(client, parameters, (known) =>
    getForcedStatus(client, { ...parameters, ...known }),
  )
}
