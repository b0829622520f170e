import { parseAbi, zeroAddress, type Address } from 'viem'
import { getBalance } from 'viem/actions'
import type { AndeChain, L1Client } from '../chain.js'
import { readCapabilities, readCondition, readLimits, secondsToEnd } from '../compat/bridge.js'
import type { BridgeCapabilities, Notice } from '../compat/bridge.js'
import { attestersAbi, bridgeAbi, consensusAbi } from '../generated/abis.js'
import { readPosting } from '../posting.js'
import { chainTime, contractAt, l1Contract, unlessReverted } from '../utils/contract.js'
import type { Contract } from '../utils/contract.js'
import { DAY } from '../utils/text.js'
import { readProposal, type Proposal } from './proposal.js'

/** Records are overdue once they have stopped for longer than any repair takes. */
const OVERDUE_AFTER = 21 * DAY

export type TargetChainParameter = {
  /** The rollup whose L1 contracts the action uses. */
  targetChain: AndeChain
}

export function bridgeOf(client: L1Client, chain: AndeChain): Contract<typeof bridgeAbi> {
  return l1Contract(client, bridgeAbi, chain, 'bridge')
}

/** Amounts are in wei, and times in Unix seconds. */
export type BridgeState = {
  address: Address
  capabilities: BridgeCapabilities
  /** The timestamp of the latest L1 block. */
  now: number
  /** Seconds between the record of a withdrawal and its claim. */
  delay: number
  /** The ether that the bridge holds. */
  balance: bigint
  /** The balance above which deposits are rejected; `null` before the launch and during a halt. */
  cap: bigint | null
  /** The forced queue's fee for a deposit or message. */
  fee: bigint
  /** The time of the guardian's strike, which stops deposits and records until it is lifted. */
  struckAt: number | null
  /** The time until which the guardian has paused batches, which new withdrawals wait for. */
  batchesPausedUntil: number | null
  /** The owner's open proposal. */
  proposal: Proposal | null
  /** The rollup block whose balances an exit pays; `null` while no record is ready. */
  exitBlock: bigint | null
  /** The time since which records have stopped, if that is more than 21 days ago. */
  recordsOverdueSince: number | null
  /** The time from which anyone can end the bridge. Each new record postpones it. */
  endsAt: number | null
  hasEnded: boolean
  /** The ether that can still leave today. Without a daily limit, it equals `balance`. */
  leftToday: bigint
  /** This field and the next three are set only on a bridge without an admin. */
  pausedUntil: number | null
  successor: Notice | null
  hasMoved: boolean
  nextVerifier: Notice | null
}

export async function getBridgeState(
  client: L1Client,
  { targetChain }: TargetChainParameter,
): Promise<BridgeState> {
  const { address, read } = bridgeOf(client, targetChain)
  const capabilities = await readCapabilities(client, address)
  const { hasAdmin, hasExit } = capabilities
  const [now, condition, limits, balance, fee] = await Promise.all([
    chainTime(client),
    readCondition(client, address),
    readLimits(client, address),
    getBalance(client, { address }),
    read('fee'),
  ])
  const [{ isLaunched, batchesPausedUntil }, cap, proposal, due, exitState] = await Promise.all([
    readPosting(client, condition.consensus),
    unlessReverted(read('cap')),
    hasAdmin ? read('admin').then((admin) => readProposal(client, admin)) : null,
    hasExit ? read('endsAt') : 0n,
    hasExit ? read('exitState') : null,
  ])
  const { delay, struckAt, pausedUntil, hasEnded, hasMoved } = condition
  const endsAt = Number(due) || null
  const since = endsAt && endsAt - secondsToEnd(capabilities)
  return {
    address,
    capabilities,
    now,
    delay,
    balance,
    cap: isLaunched ? cap : null,
    fee,
    struckAt: struckAt || null,
    batchesPausedUntil,
    proposal,
    exitBlock: exitState?.[0] || null,
    recordsOverdueSince: since !== null && now > since + OVERDUE_AFTER ? since : null,
    endsAt,
    hasEnded,
    ...limits,
    leftToday: limits.leftToday ?? balance,
    pausedUntil: pausedUntil > now ? pausedUntil : null,
    hasMoved,
  }
}

/** The parties that the bridge trusts, with the delay that restrains them. */
export type BridgeTrust = BridgeState & {
  /** The contract that must accept each root; `null` if the bridge needs none. */
  verifier: Address | null
  /** Is `null` if the verifier is not an attester committee. Endpoints are untrusted text. */
  attesters: { threshold: number; members: { address: Address; endpoint: string }[] } | null
  /** Can strike a record during the delay. */
  guardian: Address | null
  /** Appoints the guardian, sets the caps and makes proposals. */
  owner: Address | null
  /** The delay in seconds, if the owner is a timelock. */
  ownerDelay: number | null
}

export async function getBridgeTrust(
  client: L1Client,
  { targetChain }: TargetChainParameter,
): Promise<BridgeTrust> {
  const consensus = l1Contract(client, consensusAbi, targetChain, 'consensus')
  const [state, guardian, owner] = await Promise.all([
    getBridgeState(client, { targetChain }),
    consensus.read('guardian'),
    consensus.read('owner'),
  ])
  const { hasVerifier } = state.capabilities
  const verifier = hasVerifier ? await bridgeOf(client, targetChain).read('verifier') : null
  const timelockAbi = parseAbi(['function getMinDelay() view returns (uint256)'])
  const [committee, ownerDelay] = await Promise.all([
    verifier && unlessReverted(contractAt(client, attestersAbi, verifier).read('committee')),
    unlessReverted(contractAt(client, timelockAbi, owner).read('getMinDelay')),
  ])
  return {
    ...state,
    verifier,
    attesters: committee && {
      threshold: Number(committee.threshold),
      members: committee.keys.map((address, index) => ({
        address,
        endpoint: committee.endpoints[index] ?? '',
      })),
    },
    guardian: guardian === zeroAddress ? null : guardian,
    owner: owner === zeroAddress ? null : owner,
    ownerDelay: ownerDelay === null ? null : Number(ownerDelay),
  }
}
