import type { Proposal } from '@ande/sdk'
import type { JSX } from 'preact'
import { date } from '../format.ts'
import { Notice } from '../ui/Notice.tsx'

function describeProposal(proposal: Proposal, now: number): string {
  const { validatorsApproved, attestersApproved, earliestAt, dueAt } = proposal
  const approvers = [validatorsApproved && 'validators', attestersApproved && 'attesters']
    .filter(Boolean)
    .join(' and the ')
  const votes = approvers ? `The ${approvers} have approved it.` : 'Nobody has approved it yet.'
  const from = (time: number) => (time > now ? `from ${date(time)}` : 'at any moment')
  const due = dueAt === null ? [] : [`Unless it is vetoed, it can take effect ${from(dueAt)}.`]
  const sooner =
    dueAt === null || dueAt > Math.max(earliestAt, now)
      ? [`With all approvals, it can take effect ${from(earliestAt)}.`]
      : []
  return [votes, ...due, ...sooner].join(' ')
}

/** Warns of the owner's open proposal. `now` is a Unix time. */
export function ProposalNotice({
  proposal,
  now,
}: {
  proposal: Proposal
  now: number
}): JSX.Element {
  return (
    <Notice tone="warning" title="The owner has proposed a change to the contracts">
      Proposal {`${proposal.id}`} of {date(proposal.proposedAt)} can change who controls the
      bridge's funds and the stake. {describeProposal(proposal, now)} It lapses on{' '}
      {date(proposal.lapsesAt)}. Take your funds out unless you trust it.
    </Notice>
  )
}
