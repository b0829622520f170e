// The browser remembers what each forced transaction does, because L1 shows it only once mined.
import { type Address, type Hash, isAddress } from 'viem'
import { recall, remember } from '../../storage.ts'
import type { Decoded } from './decode.ts'

/** `value` is in wei, and `time` in Unix seconds. */
export type Summary = { to?: Address; value: string; nonce: number; time: number }

/** `hash` is that of the L1 transaction. */
export function rememberSummary(hash: Hash, transaction: Decoded): void {
  const { to, value, nonce } = transaction
  const summary: Summary = { to, value: `${value}`, nonce, time: Math.floor(Date.now() / 1000) }
  remember(`forced:${hash}`, JSON.stringify(summary))
  remember(`queued:${transaction.hash}`, hash)
}

/** Returns whether this browser has sent a rollup transaction to the queue. */
export function wasQueued({ hash }: Decoded): boolean {
  return recall(`queued:${hash}`) !== undefined
}

export function recallSummary(hash: Hash): Summary | undefined {
  try {
    const summary = JSON.parse(recall(`forced:${hash}`) ?? '') as Summary
    const isValid = /^\d+$/.test(summary.value) && (!summary.to || isAddress(summary.to))
    return isValid ? summary : undefined
  } catch {
    return undefined
  }
}
