import { claimWithdrawal, getDepositStatus, getWithdrawalStatus, retryDeposit } from '@ande/sdk'
import type { DepositStatus, MessageId, WithdrawalStatus } from '@ande/sdk'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Address, Hash } from 'viem'
import { type Unit, amount, date } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { recallOrigin, withOrigin } from '../../origins.ts'
import { type Portal, usePortal } from '../../portal.ts'
import { Button } from '../../ui/controls.tsx'
import { Hex } from '../../ui/Hex.tsx'
import { ShowHidden, useHidden } from '../../ui/Hidden.tsx'
import { Icon } from '../../ui/Icon.tsx'
import { Empty } from '../../ui/layout.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { SearchResults } from '../../ui/SearchResults.tsx'
import { type Journey, JourneyBadge, Timeline } from '../../ui/Timeline.tsx'
import { confirmed } from '../../wallet/signer.ts'
import { currentJourney, depositJourney, journeyInterval, withdrawalJourney } from '../journeys.ts'
import { type Entry, useHistory } from './history.ts'
import { type Tokens, unitOf } from './tokens.ts'

type Status = DepositStatus | WithdrawalStatus
type Progress = Status & { journey: Journey }

async function readProgress({ l1, l2: l2Client }: Portal, entry: Entry): Promise<Progress> {
  async function read(id: MessageId): Promise<Progress> {
    if (entry.direction === 'deposit') {
      const status = await getDepositStatus(l1, { l2Client, ...id })
      return { ...status, journey: depositJourney(status) }
    }
    const status = await getWithdrawalStatus(l1, { l2Client, ...id })
    return { ...status, journey: withdrawalJourney(status) }
  }
  const { hash, number } = entry
  if (number === undefined) return withOrigin(entry.sentAs ?? hash, read)
  const progress = await read({ hash })
  // A transaction can send several transfers, and an endpoint can forget an old receipt.
  return 'number' in progress && progress.number === number ? progress : read({ number })
}

const REMEDIES: Partial<Record<Status['status'], string>> = {
  'ready-to-claim': 'Claim',
  'ready-to-collect': 'Collect',
  rejected: 'Retry',
}

type ItemProps = {
  entry: Entry
  unit: Unit
  /** Is called once the browser remembers a faster version of the entry's transaction. */
  onSpedUp(): void
  onHide(): void
}

function TransferItem({ entry, unit, onSpedUp, onHide }: ItemProps): JSX.Element {
  const portal = usePortal()
  const { l1, l2, account } = portal
  const action = useAction()
  const progress = useL1Poll(
    () => readProgress(portal, entry),
    [],
    ({ journey }) => journeyInterval(journey),
  )
  const [status, journey] = [progress.data, currentJourney(progress.data?.journey, progress.error)]
  const isSpedUp = fasterVersion(entry.hash) !== entry.hash
  useEffect(() => (isSpedUp ? onSpedUp() : undefined), [isSpedUp])
  const isDeposit = entry.direction === 'deposit'
  const kind = isDeposit ? 'Deposit' : entry.isReturn ? 'Returned deposit' : 'Withdrawal'
  const title = `${kind} of ${amount(BigInt(entry.amount), unit)}`

  const complete = () =>
    action.run(async (report) => {
      const signers = await portal.signers(report)
      if (status?.status === 'rejected') {
        await confirmed(l2, retryDeposit(signers.l2, { message: status.message }))
      } else if (status && 'number' in status) {
        await confirmed(l1, claimWithdrawal(signers.l1, { l2Client: l2, number: status.number }))
      }
      return 'Your transaction is confirmed.'
    })

  const remedy = status && REMEDIES[status.status]
  // The wallet may have dropped a transaction that no log shows.
  const canHide = entry.number === undefined && !journey?.current
  return (
    <li class="stack" aria-label={title}>
      <div class="card-head">
        <h3 class="row">
          <Icon name={isDeposit ? 'in' : 'out'} />
          <bdi>{title}</bdi>
        </h3>
        <JourneyBadge journey={journey} />
      </div>
      {journey && <Timeline journey={journey} />}
      {status && 'debt' in status && (
        <p class="muted">The bridge still owes the recipient {amount(status.debt.owed, unit)}.</p>
      )}
      {remedy && (
        <Button busy={action.busy} onClick={complete}>
          {remedy}
        </Button>
      )}
      <Outcome state={action.state} takesFocus />
      <small class="meta">
        {entry.time && <span>{date(entry.time)}</span>}
        <span>
          Transaction <Hex value={status?.hash ?? entry.hash} />
        </span>
        {entry.token && (
          <span>
            Token <Hex value={entry.token} />
          </span>
        )}
        {entry.to !== account && (
          <span>
            To <Hex value={entry.to} />
          </span>
        )}
        {canHide && (
          <button type="button" class="link" onClick={onHide}>
            Hide
          </button>
        )}
      </small>
    </li>
  )
}

/** Returns the hash of a transaction's faster version if the browser knows one, or else its own. */
function fasterVersion(hash: Hash): Hash {
  const mined = recallOrigin(hash)?.mined
  return mined?.kind === 'same' ? mined.hash : hash
}

/** Keeps an entry's key when its log replaces the browser's memory of it. */
function keyOf(entry: Entry, entries: Entry[]): string {
  return `${entry.hash}:${entries.filter(({ hash }) => hash === entry.hash).indexOf(entry)}`
}

type Props = { account: Address; tokens: Tokens; sent: Entry[] }

export function Transfers({ account, tokens, sent }: Props): JSX.Element {
  const addresses = (tokens.data ?? []).map(({ l1Token }) => l1Token)
  const hidden = useHidden(`transfers:${account}`)
  const [, render] = useState({})
  // Under the hash of its replacement, a transfer that was sped up merges with its log.
  const shown = sent
    .filter(({ hash }) => !hidden.items.includes(hash))
    .map((entry) => ({ ...entry, hash: fasterVersion(entry.hash), sentAs: entry.hash }))
  const history = useHistory(account, addresses, shown)
  const empty = <Empty icon="bridge">Your deposits and withdrawals will appear here.</Empty>
  return (
    <>
      <SearchResults search={history} empty={empty}>
        {(entries) => (
          <ul class="entries">
            {entries.map((entry) => (
              <TransferItem
                key={keyOf(entry, entries)}
                entry={entry}
                unit={unitOf(tokens, entry.token)}
                onSpedUp={() => render({})}
                onHide={() => hidden.add(entry.sentAs ?? entry.hash)}
              />
            ))}
          </ul>
        )}
      </SearchResults>
      <ShowHidden hidden={hidden} />
    </>
  )
}
