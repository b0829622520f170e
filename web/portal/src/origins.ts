// The browser remembers each sent transaction's origin, which finds it after the wallet replaces it.
import type { Origin } from '@ande/sdk'
import { type Hash, isAddress, isHash } from 'viem'
import { recall, remember } from './storage.ts'

export function recallOrigin(hash: Hash): Origin | undefined {
  try {
    const origin = JSON.parse(recall(`origin:${hash}`) ?? '') as Origin
    const { from, nonce, call, mined } = origin
    const isValid =
      isAddress(from) && Number.isInteger(nonce) && isHash(call) && (!mined || isHash(mined.hash))
    return isValid ? origin : undefined
  } catch {
    return undefined
  }
}

export function rememberOrigin(hash: Hash, origin: Origin | null | undefined): void {
  if (origin) remember(`origin:${hash}`, JSON.stringify(origin))
}

/** Reads the status of a transaction with its remembered origin, and remembers a new one. */
export async function withOrigin<S extends { status: string; origin?: Origin | null }>(
  hash: Hash,
  read: (id: { hash: Hash; origin?: Origin }) => Promise<S>,
): Promise<S> {
  const status = await read({ hash, origin: recallOrigin(hash) })
  rememberOrigin(hash, status.origin)
  return status
}
