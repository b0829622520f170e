import { useId } from 'preact/hooks'
import { explain } from '../explain.ts'
import { usePortal } from '../portal.ts'
import { Handover } from '../problem.ts'
import { refreshAll } from './poll.ts'
import { peekShared, useShared } from './shared.ts'

export type ActionState =
  | { phase: 'idle' }
  | { phase: 'working'; text: string }
  | { phase: 'done'; text: string }
  | { phase: 'handed-over'; problem: Handover }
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

/**
 * Tracks something that the user started, such as a deposit. Another account does not see it. With a
 * `name`, it stays visible when the user leaves the view and returns.
 */
export function useAction(name?: string): Action {
  const id = useId()
  const key = `action:${name ?? id}:${usePortal().account}`
  const [state, show] = useShared<ActionState>(key, IDLE)
  // `state` changes only at the next render, which a double click can precede.
  const isRunning = () => peekShared<ActionState>(key)?.phase === 'working'
  const run: Action['run'] = async (work) => {
    if (isRunning()) return
    const progress: Progress = (text) => show({ phase: 'working', text })
    progress('Checking…')
    try {
      const text = await work(progress)
      show(text ? { phase: 'done', text } : IDLE)
    } catch (error) {
      const problem = explain(error)
      show(
        problem instanceof Handover
          ? { phase: 'handed-over', problem }
          : { phase: 'failed', error },
      )
    }
    refreshAll()
  }
  const reset = () => {
    if (!isRunning()) show(IDLE)
  }
  return { state, busy: state.phase === 'working', run, reset }
}
