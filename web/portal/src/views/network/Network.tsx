import { getBatches, getFees, getNodeStatus, getSchedule, getValidatorSet } from '@ande/sdk'
import { type L2Client, stalledSeconds } from '@ande/sdk'
import type { JSX } from 'preact'
import { getFeeHistory } from 'viem/actions'
import { count, duration } from '../../format.ts'
import { usePoll } from '../../hooks/poll.ts'
import { usePortal } from '../../portal.ts'
import { Fact, Facts } from '../../ui/layout.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { BatchChart, FeeChart, ScheduleChart, StakeChart } from './cards.tsx'
import { ValidatorTable } from './ValidatorTable.tsx'

const INTERVAL_MS = 10_000
const WINDOWS = 10
/** The limit of `ande_getSchedule`. */
const MAX_HEIGHTS = 1_000
const COLUMNS = 30

async function readNetwork(l2: L2Client) {
  const [status, set, batches, fees, history] = await Promise.all([
    getNodeStatus(l2),
    getValidatorSet(l2),
    getBatches(l2, { count: COLUMNS }),
    getFees(l2),
    getFeeHistory(l2, { blockCount: COLUMNS, rewardPercentiles: [50] }),
  ])
  const heights = set && Math.min(set.rules.rotationInterval * WINDOWS, MAX_HEIGHTS)
  const schedule = heights ? await getSchedule(l2, { count: heights }) : []
  return { status, set, batches, fees, history, schedule }
}

export function Network(): JSX.Element {
  const { l2, chain } = usePortal()
  const polled = usePoll(() => readNetwork(l2), [], INTERVAL_MS)
  if (!polled.data) return <Pending of={polled} />
  const { status, set, batches, fees, history, schedule } = polled.data
  const stalled = stalledSeconds(status)
  const settles = chain.sourceId !== undefined
  return (
    <>
      <Pending of={polled} />
      <Facts look="tiles">
        <Fact name="Latest block">{count(status.chain.latest)}</Fact>
        {settles && <Fact name="Settled on L1">{count(status.chain.finalized)}</Fact>}
        {stalled === null ? (
          <Fact name="Block time under load">{count(status.chain.block_time_ms)} ms</Fact>
        ) : (
          <Fact name="No block for">{duration(stalled)}</Fact>
        )}
        <Fact name="Validators">{set?.members.length ?? '–'}</Fact>
      </Facts>
      <div class="columns">
        {set && <StakeChart set={set} node={status} />}
        {schedule.length > 0 && <ScheduleChart schedule={schedule} />}
        {batches.length > 0 && <BatchChart batches={batches} />}
        <FeeChart fees={fees} history={history} />
      </div>
      {settles && <ValidatorTable node={status} />}
    </>
  )
}
