import type { Inputs } from 'preact/hooks'
import { usePortal } from '../portal.ts'
import { type Interval, type Polled, usePoll } from './poll.ts'

/** About the time between two blocks of Ethereum. */
export const L1_INTERVAL_MS = 12_000

/** Repeats a read that needs L1. It has neither a value nor an error while L1 is out of reach. */
export function useL1Poll<T>(
  read: () => Promise<T | undefined>,
  inputs: Inputs,
  interval: Interval<T> = L1_INTERVAL_MS,
): Polled<T> {
  const { l1, canReadL1 } = usePortal()
  const poll = async () => (canReadL1 ? read() : undefined)
  return usePoll(poll, [l1, canReadL1, ...inputs], interval)
}
