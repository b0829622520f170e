import type { JSX } from 'preact'
import { type Hash, isHash } from 'viem'
import { type Remembered, useRemembered } from '../hooks/remembered.ts'

/** Returns the transactions of a list that the user has hidden. */
export function useHidden(list: string): Remembered<Hash> {
  return useRemembered<Hash>(`hidden:${list}`, isHash)
}

/** Brings the hidden entries of a list back. */
export function ShowHidden({ hidden }: { hidden: Remembered<Hash> }): JSX.Element | null {
  if (hidden.items.length === 0) return null
  return (
    <button type="button" class="link" onClick={hidden.clear}>
      Show hidden entries ({hidden.items.length})
    </button>
  )
}
