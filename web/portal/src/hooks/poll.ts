import { type Inputs, useEffect, useMemo, useRef, useState } from 'preact/hooks'

/** The newest value of a repeated read. After a failure, `data` keeps the last good value. */
export type Polled<T> = { data?: T; error?: unknown }

/** Milliseconds until the next read. `undefined` means that the value is final. */
export type Interval<T> = number | ((data: T) => number | undefined)

const RETRY_MS = 4_000

const refreshes = new EventTarget()

/** Repeats every read now, for example after a transaction. */
export function refreshAll(): void {
  refreshes.dispatchEvent(new Event('refresh'))
}

document.addEventListener('visibilitychange', refreshAll)

/**
 * Repeats `read` while the page is visible, never twice at once. A change of `inputs` discards
 * the value, so that one account's data never appears under another account.
 */
export function usePoll<T>(
  read: () => Promise<T | undefined>,
  inputs: Inputs,
  interval: Interval<T>,
): Polled<T> {
  const key = useMemo(() => ({}), inputs)
  const [result, setResult] = useState<Polled<T> & { key?: object }>({})
  const current = useRef({ key, read })
  current.current = { key, read }
  useEffect(() => {
    let timer: number | undefined
    let data: T | undefined
    let [stopped, running, requested] = [false, false, false]
    async function run(): Promise<void> {
      requested = running
      if (running) return
      clearTimeout(timer)
      running = true
      let error: unknown
      try {
        data = await (current.current.key === key ? current.current.read : read)()
      } catch (failure) {
        error = failure
      }
      running = false
      if (stopped) return
      setResult({ key, data, error })
      const planned = typeof interval === 'number' ? interval : data && interval(data)
      const pause = requested ? 0 : error ? RETRY_MS : planned
      if (typeof pause === 'number' && !document.hidden) timer = setTimeout(run, pause)
    }
    void run()
    refreshes.addEventListener('refresh', run)
    return () => {
      stopped = true
      clearTimeout(timer)
      refreshes.removeEventListener('refresh', run)
    }
  }, [key])
  return result.key === key ? result : {}
}
