import { getForcedStatus } from '@ande/sdk'
import type { JSX } from 'preact'
import type { Hash } from 'viem'
import { ETHER, amount, date } from '../../format.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { withOrigin } from '../../origins.ts'
import { usePortal } from '../../portal.ts'
import { Hex } from '../../ui/Hex.tsx'
import { Icon } from '../../ui/Icon.tsx'
import { Fact, Facts } from '../../ui/layout.tsx'
import { JourneyBadge, Timeline } from '../../ui/Timeline.tsx'
import { currentJourney, forcedJourney, journeyInterval } from '../journeys.ts'
import { recallSummary } from './summaries.ts'

/** Follows the rollup transaction that the L1 transaction `hash` has queued. */
export function ForcedItem({ hash, onHide }: { hash: Hash; onHide(): void }): JSX.Element {
  const { l1, l2 } = usePortal()
  const status = useL1Poll(
    () => withOrigin(hash, (id) => getForcedStatus(l1, { l2Client: l2, ...id })),
    [],
    (data) => journeyInterval(forcedJourney(data)),
  )
  const journey = currentJourney(status.data && forcedJourney(status.data), status.error)
  const summary = recallSummary(hash)
  return (
    <li class="stack" aria-label="Forced transaction">
      <div class="card-head">
        <h3 class="row">
          <Icon name="force" />
          Forced transaction
        </h3>
        <JourneyBadge journey={journey} />
      </div>
      {summary && (
        <Facts look="grid">
          <Fact name="To">{summary.to ? <Hex value={summary.to} /> : 'A new contract'}</Fact>
          <Fact name="Amount">{amount(BigInt(summary.value), ETHER)}</Fact>
          <Fact name="Nonce">{summary.nonce}</Fact>
        </Facts>
      )}
      {journey && <Timeline journey={journey} />}
      <small class="meta">
        {summary && <span>{date(summary.time)}</span>}
        <span>
          On L1 <Hex value={status.data?.hash ?? hash} />
        </span>
        {status.data && 'transactionHash' in status.data && (
          <span>
            On the rollup <Hex value={status.data.transactionHash} />
          </span>
        )}
        <button type="button" class="link" onClick={onHide}>
          Hide
        </button>
      </small>
    </li>
  )
}
