import { useState } from 'preact/hooks'

const drafts = new Map<string, unknown>()

/** Like `useState`, but the value stays while the user looks at another view. */
export function useDraft<T>(name: string, initial: T): [T, (value: T) => void] {
  const [value, setValue] = useState(drafts.has(name) ? (drafts.get(name) as T) : initial)
  const update = (next: T) => {
    drafts.set(name, next)
    setValue(next)
  }
  return [value, update]
}
