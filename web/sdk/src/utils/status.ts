import type { Client } from 'viem'
import { AndeError, explainError } from '../errors.js'
import { validInteger } from './validate.js'

/** One member of a status union for each name. */
export type Status<name extends string, details = unknown> = name extends unknown
  ? { status: name } & Progress & details
  : never

export type Progress = {
  /** A sentence for users: what happens next, or what to do. */
  description: string
  /** The estimated wait until the user can act or the process ends; `null` if there is none. */
  seconds: number | null
}

export type WaitParameters<status> = {
  /** Milliseconds until the wait fails. By default it has no limit, because a wait can take days. */
  timeout?: number
  /** Milliseconds between requests. Defaults to the client's polling interval. */
  pollingInterval?: number
  signal?: AbortSignal
  /** Is called with the first status and with every change. */
  onStatus?: (status: status) => void
}

/** The number of consecutive outages that a wait survives. */
const MAX_FAILURES = 10
/** The longest pause between requests while the estimate says that nothing will change. */
const MAX_PAUSE = 60_000

/** Polls while the status starts with `waiting-`, and returns the first other status. */
export async function waitWhileWaiting<status extends Status<string>>(
  client: Client,
  { timeout, pollingInterval = client.pollingInterval, signal, onStatus }: WaitParameters<status>,
  read: () => Promise<status>,
): Promise<Exclude<status, { status: `waiting-${string}` }>> {
  validInteger('pollingInterval', pollingInterval, 1)
  const deadline =
    Date.now() + (timeout === undefined ? Infinity : validInteger('timeout', timeout, 0))
  let [last, failures] = [undefined as status | undefined, 0]
  for (;;) {
    signal?.throwIfAborted()
    const current = await read().catch((error: unknown) => {
      const explained = explainError(error)
      const isOutage = explained.kind === 'unreachable' || explained.kind === 'unknown'
      if (!last || !isOutage || ++failures > MAX_FAILURES) throw explained
    })
    if (current) {
      if (current.status !== last?.status) onStatus?.(current)
      if (!current.status.startsWith('waiting-')) return current as never
      ;[last, failures] = [current, 0]
    }
    const left = deadline - Date.now()
    if (left <= 0) {
      const message = `The wait timed out. Do not send the transaction again. ${last?.description}`
      throw new AndeError('timeout', message)
    }
    // A hundredth of the estimate keeps a wait of days from sending a request every second.
    const pause = Math.max(pollingInterval, Math.min((last?.seconds ?? 0) * 10, MAX_PAUSE))
    await sleep(Math.min(pause, left), signal)
  }
}

/** Waits for a time, or until the signal aborts. */
export function sleep(milliseconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', wake)
      resolve()
    }
    const timer = setTimeout(wake, signal?.aborted ? 0 : milliseconds)
    signal?.addEventListener('abort', wake)
  })
}
