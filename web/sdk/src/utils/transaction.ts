// Follows a sent transaction, also if a wallet replaces it or a reorg removes its block.
import { concat, isAddressEqual, keccak256, toHex } from 'viem'
import type { Address, Client, Hash, Transaction, TransactionReceipt } from 'viem'
import { getBlock, getBlockNumber, getTransaction } from 'viem/actions'
import { getTransactionCount, getTransactionReceipt } from 'viem/actions'
import { AndeError, causesOf, explainError } from '../errors.js'
import { waitWhileWaiting, type Status, type WaitParameters } from './status.js'
import { validHash } from './validate.js'

/**
 * What identifies a transaction after a wallet has replaced it, when endpoints no longer know its
 * hash. It can be stored as JSON.
 */
export type Origin = {
  from: Address
  nonce: number
  /** A hash of the recipient, value and data, which stay equal when a wallet raises the fee. */
  call: Hash
}

export type OriginParameter = {
  /** The `origin` of an earlier status. Without it, only the transaction `hash` is found. */
  origin?: Origin | null
}

export type TransactionParameters = OriginParameter & { hash: Hash }

/** The fields that every status of a transaction's hash has. */
export type Tracked = {
  /** The transaction that decides the status: the given one, or else its replacement. */
  hash: Hash
  /** Pass this to the next request for the status. Is `null` if the endpoint never saw `hash`. */
  origin: Origin | null
}

/** The ways in which a transaction can end without its effect. */
export type FailedStatus =
  | Status<'reverted', Tracked & { receipt: TransactionReceipt }>
  | Status<'cancelled' | 'replaced', Tracked>

export type TransactionStatus =
  | Status<'waiting-for-block', Tracked>
  | FailedStatus
  | Status<'succeeded', Tracked & { receipt: TransactionReceipt }>

const REVERTED = 'The transaction reverted, so it had no effect except for its gas.'

async function unlessMissing<found>(request: Promise<found>): Promise<found | null> {
  try {
    return await request
  } catch (error) {
    if (/^Transaction(Receipt)?NotFoundError$/.test(String(causesOf(error)[0]?.name))) return null
    throw explainError(error)
  }
}

/** Returns a receipt, or `null` while the transaction is in no block. */
export function findReceipt(client: Client, hash: Hash): Promise<TransactionReceipt | null> {
  return unlessMissing(getTransactionReceipt(client, { hash: validHash('hash', hash) }))
}

function originOf({ from, nonce, to, value, input }: Transaction): Origin {
  return { from, nonce, call: keccak256(concat([to ?? '0x', toHex(value, { size: 32 }), input])) }
}

/** Reads a transaction's origin. A wallet knows it even if the transaction is in a private mempool. */
export async function getOrigin(client: Client, { hash }: { hash: Hash }): Promise<Origin | null> {
  const transaction = await unlessMissing(getTransaction(client, { hash: validHash('hash', hash) }))
  return transaction && originOf(transaction)
}

async function isUsed(client: Client, { from, nonce }: Origin, block?: bigint): Promise<boolean> {
  const at = block === undefined ? { blockTag: 'latest' as const } : { blockNumber: block }
  return (await getTransactionCount(client, { address: from, ...at })) > nonce
}

/** Finds the transaction that has used a nonce, by an exponential search from the latest block. */
async function findByNonce(client: Client, origin: Origin): Promise<Transaction | undefined> {
  const isUsedAt = (block: bigint) =>
    isUsed(client, origin, block).catch((error: unknown) => {
      if (explainError(error).kind === 'unreachable') throw error
      // The endpoint has pruned this state, so the search can only succeed in later blocks.
      return false
    })
  let [unused, used] = [0n, await getBlockNumber(client, { cacheTime: 0 })]
  for (let step = 1n; used - unused > 1n; step *= 2n) {
    const half = (used - unused) / 2n
    const block = used - (step < half ? step : half)
    if (await isUsedAt(block)) used = block
    else unused = block
  }
  const { transactions } = await getBlock(client, { blockNumber: used, includeTransactions: true })
  return transactions.find(
    (it) => isAddressEqual(it.from, origin.from) && it.nonce === origin.nonce,
  )
}

/** Says what has become of a transaction. One that a wallet has sped up counts as the same. */
export async function getTransactionStatus(
  client: Client,
  parameters: TransactionParameters,
): Promise<TransactionStatus> {
  let { hash } = parameters
  const origin = parameters.origin ?? (await getOrigin(client, { hash }))
  const report = <name extends string>(status: name, description: string) => ({
    status,
    description,
    seconds: null,
    hash,
    origin,
  })
  let receipt = await findReceipt(client, hash)
  if (!receipt && origin && (await isUsed(client, origin))) {
    const mined = await findByNonce(client, origin)
    hash = mined?.hash ?? hash
    if (mined && originOf(mined).call !== origin.call) {
      const description =
        'The wallet cancelled the transaction or replaced it with another, so it had no effect.'
      return report('cancelled', description)
    }
    receipt = await findReceipt(client, hash)
    // A reorg during the search can have freed the nonce again.
    if (!mined && !receipt && (await isUsed(client, origin))) {
      const description =
        'Another transaction has used its nonce, and the endpoint cannot tell whether that one did ' +
        "the same. Check the wallet's activity before you send it again."
      return report('replaced', description)
    }
  }
  if (!receipt) {
    const description = origin
      ? 'The transaction is in no block yet. The wallet can speed it up or cancel it.'
      : "The endpoint does not know the transaction. Check the wallet's activity."
    return report('waiting-for-block', description)
  }
  return receipt.status === 'success'
    ? { ...report('succeeded', `Block ${receipt.blockNumber} includes it.`), receipt }
    : { ...report('reverted', REVERTED), receipt }
}

/** Like `waitWhileWaiting`, and passes the origin from each status to the next read. */
export function waitTracked<status extends Status<string>>(
  client: Client,
  parameters: OriginParameter & WaitParameters<status>,
  read: (known: OriginParameter) => Promise<status & OriginParameter>,
): Promise<Exclude<status, { status: `waiting-${string}` }>> {
  let { origin } = parameters
  return waitWhileWaiting(client, parameters, async () => {
    const status = await read({ origin })
    origin = status.origin ?? origin
    return status
  })
}

export type ConfirmTransactionParameters = TransactionParameters & WaitParameters<TransactionStatus>

/** Returns a transaction's receipt, also if it reverted or was sped up. Throws if it was replaced. */
export async function waitForReceipt(
  client: Client,
  parameters: ConfirmTransactionParameters,
): Promise<TransactionReceipt> {
  const result = await waitTracked(client, parameters, (known) =>
    getTransactionStatus(client, { ...parameters, ...known }),
  )
  if ('receipt' in result) return result.receipt
  const kind = result.status === 'cancelled' ? 'user-rejected' : 'not-possible'
  throw new AndeError(kind, result.description)
}

/** Waits until a transaction has succeeded, also if a wallet speeds it up. Throws if it cannot. */
export async function confirmTransaction(
  client: Client,
  parameters: ConfirmTransactionParameters,
): Promise<TransactionReceipt> {
  const receipt = await waitForReceipt(client, parameters)
  if (receipt.status === 'success') return receipt
  throw new AndeError('reverted', REVERTED)
}
