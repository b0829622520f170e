import type { BridgeState } from '@ande/sdk'
import type { JSX } from 'preact'
import { count, date } from '../../format.ts'
import { Notice } from '../../ui/Notice.tsx'
import { ProposalNotice } from '../ProposalNotice.tsx'

function describeExit({ exitBlock }: BridgeState): string {
  return exitBlock === null
    ? 'returns the deposits, and no transaction on the rollup counts'
    : `pays the balances of block ${count(exitBlock)}, and later transactions do not count`
}

/** Warns of everything that stops the bridge or changes its rules. */
export function BridgeNotices({ bridge }: { bridge: BridgeState }): JSX.Element {
  const { struckAt, proposal, recordsOverdueSince, endsAt } = bridge
  const { batchesPausedUntil, pausedUntil, successor, nextVerifier } = bridge
  const proposed = proposal && <ProposalNotice proposal={proposal} now={bridge.now} />
  if (bridge.hasMoved) {
    return (
      <Notice tone="error" title="Another contract has taken the bridge over">
        The contract <code>{successor?.address}</code> controls all funds, and this bridge takes no
        more transfers. Ask the chain's owner how to reach your funds.
      </Notice>
    )
  }
  if (bridge.hasEnded) {
    return (
      <>
        <Notice tone="error" title="The bridge has ended">
          It takes no more transfers. It {describeExit(bridge)}. Recover your funds under Bridge.
        </Notice>
        {proposed}
      </>
    )
  }
  return (
    <>
      {struckAt !== null && (
        <Notice tone="warning" title="The guardian has stopped the bridge">
          Since its strike on {date(struckAt)}, the bridge rejects deposits, and new withdrawals
          wait until the guardian lifts the strike. You can still claim withdrawals that are ready.
        </Notice>
      )}
      {recordsOverdueSince !== null && endsAt !== null && (
        <Notice tone="warning" title="Withdrawals are not being attested">
          Nothing that happened on the rollup since {date(recordsOverdueSince)} can be claimed on
          L1, so nodes accept only forced transactions. Anyone can end the bridge from{' '}
          {date(endsAt)}. It then {describeExit(bridge)}. Do not deposit.
        </Notice>
      )}
      {proposed}
      {bridge.cap === null && (
        <Notice tone="warning" title="The chain is not running">
          It is halted or has not launched, so the bridge rejects deposits. You can still claim
          withdrawals that are attested.
        </Notice>
      )}
      {batchesPausedUntil !== null && (
        <Notice tone="warning" title="The guardian has paused batches">
          Until {date(batchesPausedUntil)}, nothing on the rollup settles on L1. New withdrawals
          wait until then, and L1 enforces no deposit or forced transaction.
        </Notice>
      )}
      {pausedUntil !== null && (
        <Notice tone="warning" title="The bridge is paused">
          The guardian has stopped deposits and claims until {date(pausedUntil)}.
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
    </>
  )
}
