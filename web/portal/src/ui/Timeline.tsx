import type { JSX } from 'preact'
import { duration } from '../format.ts'
import { Icon } from './Icon.tsx'

/** A sequence of steps. Those before `current` are complete. */
export type Journey = {
  steps: string[]
  /** Is `null` if it is unknown, and the steps are then not shown. */
  current: number | null
  /** Says what the current step waits for and how long, or how the journey ended. */
  detail: string
  /** Names the state in a word or two. */
  label: string
  /** The estimated wait until the user can act or the journey ends. */
  seconds: number | null
  /** Whether `seconds` leaves out steps of unknown length. */
  isMinimum: boolean
  /** `waiting` needs only time, `ready` needs the user, and `stuck` means that something failed. */
  state: 'waiting' | 'ready' | 'stuck' | 'complete'
}

export function Timeline({ journey }: { journey: Journey }): JSX.Element {
  const { steps, current, state, detail } = journey
  if (current === null) return <p class="muted">{detail}</p>
  return (
    <>
      <ol class={`timeline ${state}`}>
        {steps.map((step, index) => (
          <li class={index < current ? 'done' : ''} aria-current={index === current && 'step'}>
            <span class="dot">{index < current && <Icon name="check" />}</span>
            {step}
            {index < current && <span class="visually-hidden"> (done)</span>}
          </li>
        ))}
      </ol>
      <p class="muted">{detail}</p>
    </>
  )
}

/** The journey's state. A screen reader announces its changes, but not the running estimate. */
export function JourneyBadge({ journey }: { journey?: Journey }): JSX.Element {
  return (
    <span class="row">
      {journey?.seconds ? (
        <small>
          {journey.isMinimum ? 'at least' : 'about'} {duration(journey.seconds)} left
        </small>
      ) : null}
      <span role="status" class={`badge ${journey?.state}`}>
        {journey?.label}
      </span>
    </span>
  )
}
