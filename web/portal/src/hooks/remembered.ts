import { useEffect, useMemo } from 'preact/hooks'
import { contractOf } from '../chains.ts'
import { usePortal } from '../portal.ts'
import { recall, remember } from '../storage.ts'
import { peekShared, useShared } from './shared.ts'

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

  function load(): T[] {
    try {
      return (JSON.parse(recall(key) ?? '[]') as T[]).filter(isValid)
    } catch {
      return []
    }
  }
  const [items, setItems] = useShared(key, useMemo(load, [key]))

  useEffect(() => {
    // A transfer that another tab has sent must show here too, or the user may send it again.
    const follow = () => {
      if (recall(key) === undefined) return
      const stored = load()
      if (JSON.stringify(stored) !== JSON.stringify(peekShared(key) ?? items)) setItems(stored)
    }
    follow()
    addEventListener('storage', follow)
    return () => removeEventListener('storage', follow)
  }, [key])

  function store(next: T[]): void {
    remember(key, JSON.stringify(next))
    setItems(next)
  }
  function add(item: T): void {
    // Another tab may have changed the list, and the browser may have stored nothing.
    const current = recall(key) === undefined ? items : load()
    const others = current.filter((it) => JSON.stringify(it) !== JSON.stringify(item))
    store([item, ...others].slice(0, MAX_ITEMS))
  }
  return { items, add, clear: () => store([]) }
}
