import { slice, zeroAddress, type Address, type Client, type Hex } from 'viem'
import { getStorageAt } from 'viem/actions'
import { getL1Contract, type AndeChain, type L1Client } from '../chain.js'
import { adminAbi } from '../generated/abis.js'
import { contractAt } from '../utils/contract.js'
import { DAY } from '../utils/text.js'

/** Equals `UNANIMOUS_DELAY` in `AndeAdmin.sol`. */
const UNANIMOUS_DELAY = 2 * DAY
/** The storage slot in which a proxy keeps its admin (ERC-1967). */
const ADMIN_SLOT = '0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103'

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

/** Returns the owner's open proposal for the contracts that hold the stake, also without a bridge. */
export async function getProposal(
  client: L1Client,
  { targetChain }: { targetChain: AndeChain },
): Promise<Proposal | null> {
  const { address } = getL1Contract(targetChain, 'consensus')
  const word = await getStorageAt(client, { address, slot: ADMIN_SLOT })
  const admin = word ? slice(word, -20) : zeroAddress
  return admin === zeroAddress ? null : readProposal(client, admin)
}

export async function readProposal(client: Client, admin: Address): Promise<Proposal | null> {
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
