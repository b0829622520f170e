// Maps the SDK's statuses to the steps that a timeline shows.
import type { DepositStatus, ForcedStatus, Status, WithdrawalStatus } from '@ande/sdk'
import { explain } from '../explain.ts'
import { L1_INTERVAL_MS } from '../hooks/l1.ts'
import type { Journey } from '../ui/Timeline.tsx'

/** The step is `null` if the status does not say how far the transfer has come. */
type Position = [step: number | null, state: Journey['state'], label: string]
type Positions<S extends Status<string>> = Record<S['status'], Position>

function journeyOf<S extends Status<string>>(steps: string[], positions: Positions<S>) {
  return ({ status, description, seconds }: S): Journey => {
    const [current, state, label] = positions[status as S['status']]
    const isMinimum = BEFORE_DELAY.includes(status)
    return { steps, current, state, label, detail: description, seconds, isMinimum }
  }
}

/** The ends of a transaction that had no effect, on either chain. */
const FAILURES = {
  reverted: [0, 'stuck', 'Failed'],
  cancelled: [0, 'stuck', 'Cancelled'],
  replaced: [0, 'stuck', 'Replaced'],
} satisfies Record<string, Position>

/** The steps from L1 to a rollup block. */
const QUEUE = {
  ...FAILURES,
  'waiting-for-l1': [0, 'waiting', 'Pending'],
  'waiting-for-finality': [1, 'waiting', 'In progress'],
  'waiting-for-block': [2, 'waiting', 'In progress'],
} satisfies Record<string, Position>

/** In these statuses the SDK's estimate is a lower bound. */
const BEFORE_DELAY = ['waiting-for-batch', 'waiting-for-record']

export const depositJourney: (status: DepositStatus) => Journey = journeyOf<DepositStatus>(
  ['Sent on L1', 'Final on L1', 'Arrival'],
  {
    ...QUEUE,
    rejected: [2, 'stuck', 'Rejected'],
    returned: [2, 'stuck', 'Sent back'],
    'bridge-ended': [null, 'stuck', 'Bridge ended'],
    delivered: [3, 'complete', 'Complete'],
  },
)

export const withdrawalJourney: (status: WithdrawalStatus) => Journey = journeyOf<WithdrawalStatus>(
  ['Sent', 'Batch', 'Attesters', 'Delay', 'Claim'],
  {
    ...FAILURES,
    'waiting-for-block': [0, 'waiting', 'Pending'],
    'waiting-for-batch': [1, 'waiting', 'In progress'],
    'waiting-for-record': [2, 'waiting', 'In progress'],
    'bridge-ended': [null, 'stuck', 'Bridge ended'],
    'bridge-moved': [null, 'stuck', 'Bridge moved'],
    'waiting-for-delay': [3, 'waiting', 'In progress'],
    'waiting-for-unpause': [4, 'waiting', 'Paused'],
    'ready-to-claim': [4, 'ready', 'Ready to claim'],
    'waiting-for-limit': [4, 'waiting', 'Daily limit'],
    'ready-to-collect': [4, 'ready', 'Ready to collect'],
    claimed: [5, 'complete', 'Complete'],
  },
)

const queueJourney: (status: ForcedStatus) => Journey = journeyOf<ForcedStatus>(
  ['Queued on L1', 'Final on L1', 'Execution'],
  {
    ...QUEUE,
    skipped: [2, 'stuck', 'Skipped'],
    included: [3, 'complete', 'Complete'],
  },
)

export function forcedJourney(status: ForcedStatus): Journey {
  const journey = queueJourney(status)
  if (status.status !== 'included' || status.succeeded) return journey
  return status.succeeded === null
    ? { ...journey, state: 'ready', label: 'Outcome unknown' }
    : { ...journey, current: 2, state: 'stuck', label: 'Failed' }
}

/** Returns what to show of the last journey that was read. After an `error`, only its end still holds. */
export function currentJourney(last: Journey | undefined, error: unknown): Journey | undefined {
  if (!error || last?.state === 'complete') return last
  const detail = `The status cannot be read, so do not send it again. ${explain(error).title}.`
  return {
    steps: [],
    current: null,
    state: 'waiting',
    label: 'Unknown',
    detail,
    seconds: null,
    isMinimum: false,
  }
}

const [MIN_INTERVAL_MS, MAX_INTERVAL_MS] = [1_500, 30_000]
/** The interval for a wait of unknown length. */
const UNKNOWN_INTERVAL_MS = 4_000
/** Only a reorg changes a journey that has ended. */
const ENDED_INTERVAL_MS = 300_000

/** Returns the time until a journey is read again: a twentieth of its wait, within limits. */
export function journeyInterval({ state, seconds }: Journey): number {
  if (state === 'complete') return ENDED_INTERVAL_MS
  // Any L1 block can contain the user's next step, such as a claim.
  if (state === 'ready') return L1_INTERVAL_MS
  if (state === 'stuck') return MAX_INTERVAL_MS
  if (seconds === null) return UNKNOWN_INTERVAL_MS
  return Math.min(Math.max(seconds * 50, MIN_INTERVAL_MS), MAX_INTERVAL_MS)
}
