import { getForcedStatus } from '@ande/sdk'
import type { JSX } from 'preact'
import type { Hash } from 'viem'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Hex } from '../../ui/Hex.tsx'
import { Icon } from '../../ui/Icon.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { JourneyBadge, Timeline } from '../../ui/Timeline.tsx'
import { forcedJourney, journeyInterval } from '../journeys.ts'

/** Follows the rollup transaction that the L1 transaction `hash` has queued. */
export function ForcedItem({ hash, onForget }: { hash: Hash; onForget(): void }): JSX.Element {
  const { l1, l2 } = usePortal()
  const status = useL1Poll(
    () => getForcedStatus(l1, { l2Client: l2, hash }),
    [],
    (data) => journeyInterval(forcedJourney(data)),
  )
  const journey = status.data && forcedJourney(status.data)
  return (
    <li class="stack" aria-label="Forced transaction">
      <div class="card-head">
        <h3 class="row">
          <Icon name="force" />
          Forced transaction
        </h3>
        <JourneyBadge journey={journey} />
      </div>
      {journey && <Timeline journey={journey} />}
      {status.error ? <Pending of={status} /> : null}
      <small class="meta">
        <span>
          On L1 <Hex value={hash} />
        </span>
        {status.data && 'transactionHash' in status.data && (
          <span>
            On the rollup <Hex value={status.data.transactionHash} />
          </span>
        )}
        <button type="button" class="link" onClick={onForget}>
          Hide
        </button>
      </small>
    </li>
  )
}
