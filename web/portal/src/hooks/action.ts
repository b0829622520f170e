import { useRef, useState } from 'preact/hooks'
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

/** Tracks something that the user started, such as a deposit. */
export function useAction(): Action {
  const [state, setState] = useState<ActionState>({ phase: 'idle' })
  // State changes only at the next render, which a double click can precede.
  const running = useRef(false)
  const run: Action['run'] = async (work) => {
    if (running.current) return
    running.current = true
    const progress: Progress = (text) => setState({ phase: 'working', text })
    progress('Checking…')
    try {
      const text = await work(progress)
      setState(text ? { phase: 'done', text } : { phase: 'idle' })
    } catch (error) {
      setState({ phase: 'failed', error })
    }
    running.current = false
    refreshAll()
  }
  const reset = () => {
    if (!running.current) setState({ phase: 'idle' })
  }
  return { state, busy: state.phase === 'working', run, reset }
}
