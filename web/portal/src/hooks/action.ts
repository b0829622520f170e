import { useMemo, useState } from 'preact/hooks'
import { usePortal } from '../portal.ts'
import { refreshAll } from './poll.ts'

export type ActionState =
  | { phase: 'idle' }
  | { phase: 'working'; text: string }
  | { phase: 'done'; text: string }
  | { phase: 'failed'; error: unknown }

/** Tells the user which step an action is at. */
export type Progress = (text: string) => void

export type Action = {
  state: ActionState
  busy: boolean
  /** Runs `work` unless the action is busy. `work` returns the text that reports its success. */
  run(work: (progress: Progress) => Promise<string> | Promise<void>): void
  reset(): void
}

const IDLE: ActionState = { phase: 'idle' }

/** Tracks something that the user started, such as a deposit. Another account does not see it. */
export function useAction(): Action {
  // State changes only at the next render, which a double click can precede.
  const owner = useMemo(() => ({ isRunning: false }), [usePortal().account])
  const [last, setLast] = useState<{ owner: object; state: ActionState }>()
  const state = last?.owner === owner ? last.state : IDLE
  const run: Action['run'] = async (work) => {
    if (owner.isRunning) return
    owner.isRunning = true
    setLast({ owner, state: { phase: 'working', text: 'Checking…' } })
    const show = (state: ActionState) =>
      setLast((it) => (it?.owner === owner ? { owner, state } : it))
    try {
      const text = await work((text) => show({ phase: 'working', text }))
      show(text ? { phase: 'done', text } : IDLE)
    } catch (error) {
      show({ phase: 'failed', error })
    }
    owner.isRunning = false
    refreshAll()
  }
  const reset = () => {
    if (!owner.isRunning) setLast(undefined)
  }
  return { state, busy: state.phase === 'working', run, reset }
}
