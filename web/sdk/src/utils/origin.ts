// Identifies a transaction by its sender and nonce, and finds the transaction that has replaced it.
import { concat, isAddressEqual, keccak256, toHex } from 'viem'
import type { Address, Client, Hash, Transaction } from 'viem'
import { getBlock, getBlockNumber, getTransactionCount } from 'viem/actions'
import { explainError } from '../errors.js'

/** The mined transaction with an origin's nonce. */
export type Mined = {
  hash: Hash
  /** Whether it makes the same call, does nothing as a wallet's cancellation does, or neither. */
  kind: 'same' | 'cancel' | 'other'
}

/**
 * What identifies a transaction after a wallet has replaced it, when endpoints no longer know its
 * hash. It can be stored as JSON.
 */
export type Origin = {
  from: Address
  nonce: number
  /** A hash of the recipient, value and data, which stay equal when a wallet raises the fee. */
  call: Hash
  /** The replacement, once it is found. Many endpoints can find it only for 128 blocks. */
  mined?: Mined
}

export function originOf({ from, nonce, to, value, input }: Transaction): Origin {
  return { from, nonce, call: keccak256(concat([to ?? '0x', toHex(value, { size: 32 }), input])) }
}

function minedOf(transaction: Transaction, origin: Origin): Mined {
  const { hash, to, input } = transaction
  if (originOf(transaction).call === origin.call) return { hash, kind: 'same' }
  // Another call can still have the same effect, as when a bundler repacks a user operation.
  const isCancel = input === '0x' && to !== null && isAddressEqual(to, origin.from)
  return { hash, kind: isCancel ? 'cancel' : 'other' }
}

/**
 * Finds the transaction that has used a nonce, by an exponential search from the latest block.
 * Returns `unknown` if the nonce is used and the endpoint cannot show by which transaction.
 */
export async function findMined(
  client: Client,
  origin: Origin,
): Promise<Mined | 'unused' | 'unknown'> {
  const { from: address, nonce } = origin
  const isUsed = async (blockNumber: bigint) =>
    (await getTransactionCount(client, { address, blockNumber })) > nonce
  // Behind a load balancer, each request can have another latest block.
  const head = await getBlockNumber(client, { cacheTime: 0 })
  if (!(await isUsed(head))) return 'unused'
  let [unused, used] = [0n, head]
  for (let step = 1n; used - unused > 1n; step *= 2n) {
    const half = (used - unused) / 2n
    const block = used - (step < half ? step : half)
    if (await unlessPruned(() => isUsed(block))) used = block
    else unused = block
  }
  const { transactions } = await getBlock(client, { blockNumber: used, includeTransactions: true })
  const found = transactions.find((it) => isAddressEqual(it.from, address) && it.nonce === nonce)
  if (found) return minedOf(found, origin)
  // A reorg during the search can have freed the nonce again.
  return (await isUsed(head)) ? 'unknown' : 'unused'
}

/** Endpoints have no common error for a pruned state, so an error that repeats counts as one. */
function unlessPruned<result>(read: () => Promise<result>): Promise<result | undefined> {
  return read()
    .catch(read)
    .catch((error: unknown) => {
      if (explainError(error).kind === 'unreachable') throw error
      return undefined
    })
}
