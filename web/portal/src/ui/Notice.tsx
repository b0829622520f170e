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

/** Shows an action's progress. The live region always exists, or screen readers would miss it. */
export function Outcome({ state }: { state: ActionState }): JSX.Element {
  const status = useRef<HTMLDivElement>(null)
  // On a phone, the result can be below the screen or behind the navigation bar.
  useEffect(() => {
    const result = state.phase === 'failed' ? status.current?.nextElementSibling : status.current
    if (state.phase === 'failed' || state.phase === 'done')
      result?.scrollIntoView({ block: 'nearest' })
  }, [state.phase])
  return (
    <>
      <div role="status" class="live" ref={status}>
        {state.phase === 'working' && <Notice tone="busy">{state.text}</Notice>}
        {state.phase === 'done' && <Notice tone="success">{state.text}</Notice>}
      </div>
      {state.phase === 'failed' && <Failure error={state.error} />}
    </>
  )
}
