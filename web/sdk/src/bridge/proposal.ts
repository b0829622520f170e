import type { Address, Client, Hex } from 'viem'
import { adminAbi, bridgeAbi } from '../generated/abis.js'
import { contractAt } from '../utils/contract.js'
import { DAY } from '../utils/text.js'

/** Equals `UNANIMOUS_DELAY` in `AndeAdmin.sol`. */
const UNANIMOUS_DELAY = 2 * DAY

/** The owner's proposal, such as an upgrade or a new attester committee. Times are Unix seconds. */
export type Proposal = {
  id: bigint
  proposedAt: number
  validatorsApproved: boolean
  attestersApproved: boolean
  /** The time from which it can be executed if both the validators and the attesters approve. */
  earliestAt: number
  /** The time from which its present approvals let anyone execute it; `null` if they do not suffice. */
  dueAt: number | null
  /** The time from which it can no longer be executed. */
  lapsesAt: number
  /** The calls that the admin would make. They can move the bridge's funds and all stake. */
  calls: readonly { target: Address; data: Hex }[]
}

/** Reads the open proposal of a bridge that has an admin. */
export async function readProposal(client: Client, bridge: Address): Promise<Proposal | null> {
  const admin = await contractAt(client, bridgeAbi, bridge).read('admin')
  const [proposal, dueAt, lapsesAt] = await contractAt(client, adminAbi, admin).read('openProposal')
  if (proposal.id === 0n) return null
  const proposedAt = Number(proposal.proposedAt)
  return {
    ...proposal,
    proposedAt,
    earliestAt: proposedAt + UNANIMOUS_DELAY,
    dueAt: Number(dueAt) || null,
    lapsesAt: Number(lapsesAt),
  }
}
