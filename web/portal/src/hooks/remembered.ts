import { useMemo, useState } from 'preact/hooks'
import { contractOf } from '../chains.ts'
import { usePortal } from '../portal.ts'
import { recall, remember } from '../storage.ts'

const MAX_ITEMS = 50

export type Remembered<T> = {
  /** The newest item is first. */
  items: T[]
  add(item: T): void
  clear(): void
}

/** Keeps a short list in the browser, for this deployment. Drops items that fail `isValid`. */
export function useRemembered<T>(name: string, isValid: (item: T) => boolean): Remembered<T> {
  const { chain } = usePortal()
  const key = `${chain.id}:${contractOf(chain, 'consensus')}:${name}`
  const [changed, setChanged] = useState<{ key: string; items: T[] }>()

  function load(): T[] {
    try {
      return (JSON.parse(recall(key) ?? '[]') as T[]).filter(isValid)
    } catch {
      return []
    }
  }
  const stored = useMemo(load, [key])
  const items = changed?.key === key ? changed.items : stored

  function store(next: T[]): void {
    remember(key, JSON.stringify(next))
    setChanged({ key, items: next })
  }
  function add(item: T): void {
    // Another tab may have changed the list, and the browser may have stored nothing.
    const current = recall(key) === undefined ? items : load()
    const others = current.filter((it) => JSON.stringify(it) !== JSON.stringify(item))
    store([item, ...others].slice(0, MAX_ITEMS))
  }
  return { items, add, clear: () => store([]) }
}
