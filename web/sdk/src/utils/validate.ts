import { getAddress, isAddress, isHash, maxUint256, zeroAddress } from 'viem'
import type { Address, Hash } from 'viem'
import { AndeError } from '../errors.js'
import { printable } from './text.js'

/** Returns the error for a parameter that is not `expected`. */
export function invalid(name: string, expected: string, value: unknown): AndeError {
  const isPlain = typeof value !== 'object' || value === null
  const got = isPlain ? printable(String(value), 80) : 'an object'
  return new AndeError('invalid-input', `${name} must be ${expected}, but is ${got}.`)
}

export function validAddress(name: string, value: unknown): Address {
  if (typeof value === 'string' && isAddress(value) && value !== zeroAddress) {
    return getAddress(value)
  }
  throw invalid(name, 'a nonzero address with a correct checksum or in lower case', value)
}

export function validHash(name: string, value: unknown): Hash {
  if (typeof value === 'string' && isHash(value)) return value
  throw invalid(name, '32 bytes in hex with the prefix 0x', value)
}

export function validAmount(name: string, value: unknown): bigint {
  if (typeof value === 'bigint' && value > 0n && value <= maxUint256) return value
  throw invalid(name, "a positive bigint in the smallest unit, such as parseEther('0.5')", value)
}

export function validInteger(
  name: string,
  value: unknown,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) {
    return value
  }
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`
  throw invalid(name, `an integer ${range}`, value)
}

export function validObject(name: string, value: unknown): Record<string, unknown> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    return value as Record<string, unknown>
  }
  throw invalid(name, 'a JSON object', value)
}

export function validUrl(name: string, value: unknown, protocol: 'http' | 'ws'): string {
  const pattern = new RegExp(`^${protocol}s?://`, 'i')
  if (typeof value === 'string' && pattern.test(value) && URL.canParse(value)) return value
  throw invalid(name, `a URL that starts with ${protocol}:// or ${protocol}s://`, value)
}
