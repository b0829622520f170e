import type { BridgeState } from '@ande/sdk'
import type { JSX } from 'preact'
import { date } from '../../format.ts'
import { Notice } from '../../ui/Notice.tsx'

/** The bridge's end is worth a warning when it is less than this many seconds away. */
const END_WARNING = 14 * 86_400

/** Warns of everything that stops the bridge or changes its rules. */
export function BridgeNotices({ bridge }: { bridge: BridgeState }): JSX.Element {
  const { pausedUntil, successor, nextVerifier, endsAt } = bridge
  if (bridge.hasEnded) {
    return (
      <Notice tone="error" title="The bridge has ended">
        It takes no more transfers. Recover your funds with the command{' '}
        <code>ande bridge exit</code>.
      </Notice>
    )
  }
  return (
    <>
      {pausedUntil !== null && (
        <Notice tone="warning" title="The bridge is paused">
          The guardian has stopped deposits and claims until {date(pausedUntil)}.
        </Notice>
      )}
      {bridge.cap === null && (
        <Notice tone="warning" title="The chain is not running">
          It is halted or has not launched, so the bridge rejects deposits. You can still claim
          withdrawals that are attested.
        </Notice>
      )}
      {successor && (
        <Notice tone="warning" title="The owner has announced another bridge">
          The contract <code>{successor.address}</code> controls all funds from{' '}
          {date(successor.effectiveAt)}. Withdraw well before then unless you trust it.
        </Notice>
      )}
      {nextVerifier && (
        <Notice tone="warning" title="The owner has announced other attesters">
          The contract <code>{nextVerifier.address}</code> approves withdrawals from{' '}
          {date(nextVerifier.effectiveAt)}. Withdraw well before then unless you trust it.
        </Notice>
      )}
      {endsAt !== null && endsAt < bridge.now + END_WARNING && (
        <Notice tone="warning" title="Withdrawals are not being attested">
          Anyone can end the bridge from {date(endsAt)}, which undoes the rollup's recent
          transactions. Do not deposit.
        </Notice>
      )}
    </>
  )
}
