/** Readers for untrusted JSON. Each returns a canonical value or throws, and quotes no input. */
import { type Address, type Hash, type Hex, numberToHex } from 'viem'
import { VerificationError } from './errors.js'

/** Maximum size of a block, and so of any byte string in one. */
export const MAX_BLOCK_BYTES = 4 << 20

export type Json = Record<string, unknown>

/** Sends one JSON-RPC request to the untrusted endpoint. */
export type Rpc = (method: string, ...params: unknown[]) => Promise<unknown>

export function malformed(name: string): VerificationError {
  return new VerificationError('malformed', `The field ${name} is missing, malformed or too large.`)
}

export function withheld(name: string): VerificationError {
  return new VerificationError('withheld', `The RPC did not return ${name}.`)
}

export function record(value: unknown, name: string): Json {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw malformed(name)
  return value as Json
}

/** Reads an object that is known to exist, so that `null` means the RPC withholds it. */
export function required(value: unknown, name: string): Json {
  if (value === null) throw withheld(name)
  return record(value, name)
}

export function list(value: unknown, name: string, maxLength: number): unknown[] {
  if (!Array.isArray(value) || value.length > maxLength) throw malformed(name)
  return value
}

export function bytes(value: unknown, name: string, maxSize = MAX_BLOCK_BYTES): Hex {
  const fits = typeof value === 'string' && value.length <= 2 + 2 * maxSize
  if (!fits || value.length % 2 !== 0 || !/^0x[0-9a-fA-F]*$/.test(value)) throw malformed(name)
  return value.toLowerCase() as Hex
}

export function fixedBytes(value: unknown, name: string, size: number): Hex {
  const hex = bytes(value, name, size)
  if (hex.length !== 2 + 2 * size) throw malformed(name)
  return hex
}

export function hash(value: unknown, name: string): Hash {
  return fixedBytes(value, name, 32)
}

export function address(value: unknown, name: string): Address {
  return fixedBytes(value, name, 20)
}

/** Reads an unsigned integer from a JSON number or a hexadecimal string. */
export function uint(value: unknown, name: string, bits = 256): bigint {
  const isValid =
    typeof value === 'string'
      ? /^0x[0-9a-fA-F]{1,64}$/.test(value)
      : Number.isSafeInteger(value) && (value as number) >= 0
  if (!isValid) throw malformed(name)
  const number = BigInt(value as string | number)
  if (number >> BigInt(bits) !== 0n) throw malformed(name)
  return number
}

/** Reads a JSON-RPC quantity and returns its shortest form. */
export function quantity(value: unknown, name: string): Hex {
  return numberToHex(uint(value, name))
}

/** The RLP string of an integer: big-endian without leading zeros. */
export function toRlpInteger(value: Hex | bigint | number): Hex {
  const digits = BigInt(value).toString(16)
  return digits === '0' ? '0x' : `0x${digits.length % 2 === 0 ? '' : '0'}${digits}`
}

export function fromRlpInteger(value: Hex): bigint {
  return value === '0x' ? 0n : BigInt(value)
}

/**
 * Returns `proven` if the RPC's `claimed` value does not contradict it. Members that only the claim
 * has are dropped, so that nothing unverified reaches the caller.
 */
export function confirm<T>(proven: T, claimed: unknown, name: string): T {
  if (claimed === undefined) return proven
  if (Array.isArray(proven)) {
    if (!Array.isArray(claimed) || claimed.length !== proven.length) throw mismatch(name)
    proven.forEach((item, index) => confirm(item, claimed[index], `${name}[${index}]`))
  } else if (typeof proven === 'object' && proven !== null) {
    const members = record(claimed, name)
    for (const [key, item] of Object.entries(proven)) confirm(item, members[key], `${name}.${key}`)
  } else if (proven !== (typeof claimed === 'string' ? claimed.toLowerCase() : claimed)) {
    throw mismatch(name)
  }
  return proven
}

export function mismatch(name: string): VerificationError {
  return new VerificationError('mismatch', `The RPC's ${name} contradicts the certified block.`)
}
