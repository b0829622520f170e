import { useLayoutEffect, useState } from 'preact/hooks'

const values = new Map<unknown, unknown>()
const listeners = new Set<(key: unknown) => void>()

/** Returns the newest value of a key, also if it has changed since the last render. */
export function peekShared<T>(key: unknown): T | undefined {
  return values.get(key) as T | undefined
}

/**
 * Like `useState`, but the value belongs to `key` and not to the component. It stays while the user
 * looks at another view, and an action that is still running can change it meanwhile.
 */
export function useShared<T>(key: unknown, initial: T): [T, (value: T) => void] {
  const [, render] = useState({})
  useLayoutEffect(() => {
    const listener = (changed: unknown) => changed === key && render({})
    listeners.add(listener)
    return () => listeners.delete(listener)
  }, [key])
  const update = (value: T) => {
    values.set(key, value)
    listeners.forEach((listener) => listener(key))
  }
  return [values.has(key) ? (values.get(key) as T) : initial, update]
}
