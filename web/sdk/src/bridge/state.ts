import { parseAbi, zeroAddress, type Address } from 'viem'
import { getBalance } from 'viem/actions'
import type { AndeChain, L1Client } from '../chain.js'
import { attestersAbi, bridgeAbi, consensusAbi } from '../generated/abis.js'
import { chainTime, contractAt, l1Contract, unlessReverted } from '../utils/contract.js'
import type { Contract } from '../utils/contract.js'

export type TargetChainParameter = {
  /** The rollup whose L1 contracts the action uses. */
  targetChain: AndeChain
}

export function bridgeOf(client: L1Client, chain: AndeChain): Contract<typeof bridgeAbi> {
  return l1Contract(client, bridgeAbi, chain, 'bridge')
}

/** A contract that the owner has announced, and the Unix time from which it takes effect. */
export type Notice = { address: Address; effectiveAt: number }

/** Amounts are in wei, and times in Unix seconds. */
export type BridgeState = {
  address: Address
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
  /** The ether that the daily limit still allows today. */
  leftToday: bigint
  pausedUntil: number | null
  /** The time from which anyone can end the bridge. Each new record postpones it. */
  endsAt: number | null
  hasEnded: boolean
  successor: Notice | null
  hasMoved: boolean
  nextVerifier: Notice | null
}

export async function getBridgeState(
  client: L1Client,
  { targetChain }: TargetChainParameter,
): Promise<BridgeState> {
  const { address, read } = bridgeOf(client, targetChain)
  const [now, [, delay, pauseEnd], balance, cap, fee, leftToday] = await Promise.all([
    chainTime(client),
    read('state'),
    getBalance(client, { address }),
    unlessReverted(read('cap')),
    read('fee'),
    read('leftToday'),
  ])
  const [endsAt, hasEnded, successor, movesAt, hasMoved, verifier] = await Promise.all([
    read('endsAt'),
    read('hasEnded'),
    read('successor'),
    read('movesAt'),
    read('hasMoved'),
    read('pendingVerifier'),
  ])
  const notice = (address: Address, time: bigint) =>
    address === zeroAddress ? null : { address, effectiveAt: Number(time) }
  return {
    address,
    now,
    delay: Number(delay),
    balance,
    cap,
    fee,
    leftToday,
    pausedUntil: pauseEnd > now ? Number(pauseEnd) : null,
    endsAt: Number(endsAt) || null,
    hasEnded,
    successor: notice(successor, movesAt),
    hasMoved,
    nextVerifier: notice(...verifier),
  }
}

/** The parties that the bridge trusts, with the delay and the limits that restrain them. */
export type BridgeTrust = BridgeState & {
  /** The contract that must accept each root. */
  verifier: Address
  /** Is `null` if the verifier is not an attester committee. Endpoints are untrusted text. */
  attesters: { threshold: number; members: { address: Address; endpoint: string }[] } | null
  /** Can pause the bridge, and strike a record during the delay. */
  guardian: Address | null
  /** Can announce another verifier or a successor. */
  owner: Address | null
  /** The delay in seconds, if the owner is a timelock. */
  ownerDelay: number | null
}

export async function getBridgeTrust(
  client: L1Client,
  { targetChain }: TargetChainParameter,
): Promise<BridgeTrust> {
  const consensus = l1Contract(client, consensusAbi, targetChain, 'consensus')
  const [state, verifier, guardian, owner] = await Promise.all([
    getBridgeState(client, { targetChain }),
    bridgeOf(client, targetChain).read('verifier'),
    consensus.read('guardian'),
    consensus.read('owner'),
  ])
  const timelockAbi = parseAbi(['function getMinDelay() view returns (uint256)'])
  const [committee, ownerDelay] = await Promise.all([
    unlessReverted(contractAt(client, attestersAbi, verifier).read('committee')),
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
