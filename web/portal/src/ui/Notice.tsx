import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { explain } from '../explain.ts'
import type { ActionState } from '../hooks/action.ts'
import { Icon } from './Icon.tsx'

const ICONS = { info: 'info', success: 'check', warning: 'alert', error: 'alert' } as const

type Props = { tone: keyof typeof ICONS | 'busy'; title?: string; children?: ComponentChildren }

export function Notice({ tone, title, children }: Props): JSX.Element {
  return (
    <div class={`notice ${tone}`}>
      {tone === 'busy' ? <span class="spinner" /> : <Icon name={ICONS[tone]} />}
      <div>
        {title && <strong>{title}</strong>}
        {children}
      </div>
    </div>
  )
}

export function Failure({ error }: { error: unknown }): JSX.Element {
  const { title, message } = explain(error)
  return (
    <div role="alert">
      <Notice tone="error" title={title}>
        {message}
      </Notice>
    </div>
  )
}

/**
 * Scrolls to an element, which on a phone can be below the screen or behind the navigation bar. It
 * does so again when new data moves the element, unless the user has scrolled away from it.
 */
function keepInView(element: Element): () => void {
  element.scrollIntoView({ block: 'nearest' })
  const observer = new ResizeObserver(() => {
    const { top } = element.getBoundingClientRect()
    if (top >= 0 && top < innerHeight) element.scrollIntoView({ block: 'nearest' })
  })
  for (let box: Element | null = element; box; box = box.parentElement) observer.observe(box)
  return () => observer.disconnect()
}

type OutcomeProps = {
  state: ActionState
  /** Moves the focus to the result, for an action whose button disappears with its success. */
  takesFocus?: boolean
}

/** Shows an action's progress. The live region always exists, or screen readers would miss it. */
export function Outcome({ state, takesFocus }: OutcomeProps): JSX.Element {
  const status = useRef<HTMLDivElement>(null)
  useEffect(() => {
    const result = state.phase === 'failed' ? status.current?.nextElementSibling : status.current
    if (takesFocus && state.phase === 'done') status.current?.focus()
    const hasEnded = state.phase !== 'idle' && state.phase !== 'working'
    return result && hasEnded ? keepInView(result) : undefined
  }, [state])
  return (
    <>
      <div role="status" class="live" tabIndex={takesFocus ? -1 : undefined} ref={status}>
        {state.phase === 'working' && <Notice tone="busy">{state.text}</Notice>}
        {state.phase === 'handed-over' && (
          <Notice tone="info" title={state.problem.title}>
            {state.problem.message}
          </Notice>
        )}
        {state.phase === 'done' && <Notice tone="success">{state.text}</Notice>}
      </div>
      {state.phase === 'failed' && <Failure error={state.error} />}
    </>
  )
}
