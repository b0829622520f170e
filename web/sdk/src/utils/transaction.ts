// Follows a sent transaction, also if a wallet replaces it or a reorg removes its block.
import type { Client, Hash, TransactionReceipt } from 'viem'
import { getTransaction, getTransactionReceipt } from 'viem/actions'
import { AndeError, causesOf, explainError } from '../errors.js'
import { findMined, originOf, type Mined, type Origin } from './origin.js'
import { waitWhileWaiting, type Status, type WaitParameters } from './status.js'
import { validHash } from './validate.js'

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
const CANCELLED = 'The wallet cancelled the transaction, so it had no effect.'
const REPLACED =
  'Another transaction has used its nonce, and may have done the same. ' +
  "Check the wallet's activity before you send it again."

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

/** Reads a transaction's origin. A wallet knows it even if the transaction is in a private mempool. */
export async function getOrigin(client: Client, { hash }: { hash: Hash }): Promise<Origin | null> {
  const transaction = await unlessMissing(getTransaction(client, { hash: validHash('hash', hash) }))
  return transaction && originOf(transaction)
}

/** Returns the status of a transaction whose nonce `mined` has used, unless that has no receipt. */
async function minedStatus(
  client: Client,
  { hash, kind }: Mined,
  origin: Origin | null,
): Promise<TransactionStatus | null> {
  const receipt = await findReceipt(client, hash)
  if (!receipt) return null
  const tracked = { seconds: null, hash, origin }
  if (kind === 'cancel') return { status: 'cancelled', description: CANCELLED, ...tracked }
  if (kind === 'other') return { status: 'replaced', description: REPLACED, ...tracked }
  if (receipt.status !== 'success')
    return { status: 'reverted', description: REVERTED, receipt, ...tracked }
  const description = `Block ${receipt.blockNumber} includes it.`
  return { status: 'succeeded', description, receipt, ...tracked }
}

/** Says what has become of a transaction. One that a wallet has sped up counts as the same. */
export async function getTransactionStatus(
  client: Client,
  parameters: TransactionParameters,
): Promise<TransactionStatus> {
  const { hash } = parameters
  const origin = parameters.origin ?? (await getOrigin(client, { hash }))
  const known =
    (await minedStatus(client, { hash, kind: 'same' }, origin)) ??
    (origin?.mined && (await minedStatus(client, origin.mined, origin)))
  if (known) return known
  const mined = origin ? await findMined(client, origin) : 'unused'
  const tracked = { seconds: null, hash, origin }
  if (mined === 'unknown') return { status: 'replaced', description: REPLACED, ...tracked }
  const found =
    origin && mined !== 'unused' && (await minedStatus(client, mined, { ...origin, mined }))
  const description = origin
    ? 'The transaction is in no block yet. The wallet can speed it up or cancel it.'
    : "The endpoint does not know the transaction. Check the wallet's activity."
  return found || { status: 'waiting-for-block', description, ...tracked }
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
