import {
  concat,
  decodeAbiParameters,
  encodeAbiParameters,
  getAddress,
  keccak256,
  size,
  toHex,
  type Address,
  type Hash,
  type Hex,
} from 'viem'
import { AndeError } from '../errors.js'
import type { Origin } from '../utils/origin.js'
import { invalid } from '../utils/validate.js'

/** Ether for an account or data for a contract, numbered from 0 in each direction. */
export type Message = { number: bigint; from: Address; to: Address; amount: bigint; payload: Hex }

/**
 * Identifies a message. Prefer the hash of the transaction that sent it, because a reorg can give
 * the number to another message. `index` selects one of a transaction's several messages, and
 * `origin`, from an earlier status, finds a transaction that the wallet has replaced.
 */
export type MessageId =
  | { hash: Hash; index?: number; origin?: Origin | null; number?: undefined }
  | { number: bigint; hash?: undefined; index?: undefined; origin?: Origin | null }

/** A message as the node's methods return it. */
export type RpcMessage = { number: number; from: Address; to: Address; amount: Hex; payload: Hex }

export function parseMessage({ number, from, to, amount, payload }: RpcMessage): Message {
  return {
    number: BigInt(number),
    from: getAddress(from),
    to: getAddress(to),
    amount: BigInt(amount),
    payload,
  }
}

export function validNumber(number: unknown): bigint {
  if (typeof number === 'bigint' && number >= 0n && number < 2n ** 63n) return number
  throw invalid('Without a hash, number', 'a bigint of at least 0', number)
}

/** Returns the number of the message that `id` selects among the events of its transaction. */
export function numberIn(events: { args: { number: bigint } }[], id: MessageId): bigint {
  const event = events[id.index ?? 0]
  if (event) return event.args.number
  const message = `${id.hash} sent ${events.length} bridge messages. Check the hash and the index.`
  throw new AndeError('invalid-input', message)
}

/** Equals `leaf` in `Message.sol`. */
export function messageLeaf({ number, from, to, amount, payload }: Message): Hash {
  const types = ['uint64', 'address', 'address', 'uint256', 'bytes32'].map((type) => ({ type }))
  return keccak256(encodeAbiParameters(types, [number, from, to, amount, keccak256(payload)]))
}

/** Encodes an account of an EVM chain as in ERC-7930. */
export function interoperableAddress(chainId: number, address: Address): Hex {
  const digits = chainId.toString(16)
  const reference: Hex = `0x${digits.length % 2 ? '0' : ''}${digits}`
  const length = toHex(size(reference), { size: 1 })
  return concat(['0x00010000', length, reference, '0x14', address.toLowerCase() as Hex])
}

const TOKEN_PAYLOAD = [{ type: 'bytes' }, { type: 'bytes' }, { type: 'uint256' }] as const

/** Equals `encode` in `TokenTransfer.sol`. */
export function tokenPayload(chainId: number, from: Address, to: Address, amount: bigint): Hex {
  const recipient = to.toLowerCase() as Hex
  return encodeAbiParameters(TOKEN_PAYLOAD, [
    interoperableAddress(chainId, from),
    recipient,
    amount,
  ])
}

/** Returns the recipient in the payload of a token transfer, or `null` for any other payload. */
export function tokenRecipient(payload: Hex): Address | null {
  try {
    return getAddress(decodeAbiParameters(TOKEN_PAYLOAD, payload)[1])
  } catch {
    return null
  }
}
