// Maps the SDK's statuses to the steps that a timeline shows.
import type { DepositStatus, ForcedStatus, Status, WithdrawalStatus } from '@ande/sdk'
import type { Journey } from '../ui/Timeline.tsx'

type Position = [step: number, state: Journey['state'], label: string]
type Positions<S extends Status<string>> = Record<S['status'], Position>

function journeyOf<S extends Status<string>>(steps: string[], positions: Positions<S>) {
  return ({ status, description, seconds }: S): Journey => {
    const [current, state, label] = positions[status as S['status']]
    return { steps, current, state, label, detail: description, seconds }
  }
}

export const depositJourney: (status: DepositStatus) => Journey = journeyOf<DepositStatus>(
  ['Sent on L1', 'Final on L1', 'Arrived'],
  {
    'waiting-for-l1': [0, 'waiting', 'Pending'],
    reverted: [0, 'stuck', 'Failed'],
    'waiting-for-finality': [1, 'waiting', 'In progress'],
    'waiting-for-block': [2, 'waiting', 'In progress'],
    rejected: [2, 'stuck', 'Rejected'],
    returned: [2, 'stuck', 'Sent back'],
    'bridge-ended': [2, 'stuck', 'Bridge ended'],
    delivered: [3, 'complete', 'Complete'],
  },
)

export const withdrawalJourney: (status: WithdrawalStatus) => Journey = journeyOf<WithdrawalStatus>(
  ['Sent', 'Posted', 'Attested', 'Delay', 'Claim'],
  {
    'waiting-for-block': [0, 'waiting', 'Pending'],
    reverted: [0, 'stuck', 'Failed'],
    'waiting-for-batch': [1, 'waiting', 'In progress'],
    'waiting-for-record': [2, 'waiting', 'In progress'],
    'bridge-ended': [2, 'stuck', 'Bridge ended'],
    'bridge-moved': [2, 'stuck', 'Bridge moved'],
    'waiting-for-delay': [3, 'waiting', 'In progress'],
    'waiting-for-unpause': [4, 'waiting', 'Paused'],
    'ready-to-claim': [4, 'ready', 'Ready to claim'],
    'waiting-for-limit': [4, 'waiting', 'Daily limit'],
    'ready-to-collect': [4, 'ready', 'Ready to collect'],
    claimed: [5, 'complete', 'Complete'],
  },
)

const queueJourney: (status: ForcedStatus) => Journey = journeyOf<ForcedStatus>(
  ['Queued on L1', 'Final on L1', 'Executed'],
  {
    'waiting-for-l1': [0, 'waiting', 'Pending'],
    reverted: [0, 'stuck', 'Failed'],
    'waiting-for-finality': [1, 'waiting', 'In progress'],
    'waiting-for-block': [2, 'waiting', 'In progress'],
    skipped: [2, 'stuck', 'Skipped'],
    included: [3, 'complete', 'Complete'],
  },
)

export function forcedJourney(status: ForcedStatus): Journey {
  const journey = queueJourney(status)
  const hasFailed = status.status === 'included' && status.succeeded === false
  return hasFailed ? { ...journey, current: 2, state: 'stuck', label: 'Failed' } : journey
}

const [MIN_INTERVAL_MS, MAX_INTERVAL_MS] = [1_500, 30_000]

/** Returns the time until a journey is read again: a twentieth of its wait, within limits. */
export function journeyInterval({ state, seconds }: Journey): number | undefined {
  if (state === 'complete') return undefined
  return Math.min(Math.max((seconds ?? Infinity) * 50, MIN_INTERVAL_MS), MAX_INTERVAL_MS)
}
