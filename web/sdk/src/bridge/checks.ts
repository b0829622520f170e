// The checks that keep a transfer from losing funds. `ande bridge` has all but that for a stall.
import { formatEther, isAddressEqual, type Address, type Client } from 'viem'
import { getChainId, getCode } from 'viem/actions'
import { gateAddress, type L2Client } from '../chain.js'
import { AndeError, describeStrike, isRevert, NOT_LAUNCHED } from '../errors.js'
import { bridgeAbi, gateAbi } from '../generated/abis.js'
import { findNodeStatus, stalledSeconds } from '../node.js'
import { contractAt, ethCall } from '../utils/contract.js'
import { formatDate } from '../utils/text.js'
import type { BridgeState } from './state.js'
import type { TokenCap } from './tokens.js'

export const ENDED = 'The bridge has ended. Recover your funds through the exit.'

export type ForceParameter = {
  /** Skips the checks that fail with the error kind `unsafe`. The funds may then be lost. */
  force?: boolean
}

export type ProposalParameter = {
  /** The ID of an open proposal that the sender trusts. Unlike `force`, it skips no other check. */
  acceptProposal?: bigint
}

export function unsafe(risk: string): AndeError {
  return new AndeError('unsafe', `${risk} Nothing was sent.`)
}

/** Rejects a deposit that the current rules may not pay back. */
export function checkDeposit(
  state: BridgeState,
  { force, acceptProposal }: ForceParameter & ProposalParameter = {},
): void {
  if (state.hasEnded) throw new AndeError('not-possible', ENDED)
  if (state.struckAt) throw new AndeError('not-possible', describeStrike(state.struckAt))
  if (state.cap === null) throw new AndeError('not-possible', NOT_LAUNCHED)
  if (state.pausedUntil) {
    const until = formatDate(state.pausedUntil)
    throw new AndeError('not-possible', `The bridge is paused until ${until}. Try again then.`)
  }
  if (force) return
  if (state.successor) {
    const time = formatDate(state.successor.effectiveAt)
    throw unsafe(`A successor takes the bridge over at ${time}, and may not pay this deposit back.`)
  }
  if (state.nextVerifier) {
    const time = formatDate(state.nextVerifier.effectiveAt)
    throw unsafe(`From ${time}, another verifier decides which withdrawals the bridge pays.`)
  }
  if (state.recordsOverdueSince !== null && state.endsAt !== null) {
    const [since, end] = [formatDate(state.recordsOverdueSince), formatDate(state.endsAt)]
    throw unsafe(`Records are overdue since ${since}, so anyone can end the bridge from ${end}.`)
  }
  if (state.proposal && state.proposal.id !== acceptProposal) {
    const { id, earliestAt, lapsesAt } = state.proposal
    throw unsafe(
      `The owner's proposal ${id} can change the bridge between ${formatDate(earliestAt)} and ` +
        `${formatDate(lapsesAt)}. Accept it only if you trust it, or wait until it is decided.`,
    )
  }
}

/** Rejects a deposit of ether that would lift the bridge's balance above its cap. */
export function checkEtherCap({ cap, balance }: BridgeState, amount: bigint): void {
  if (cap === null || balance + amount <= cap) return
  const left = formatEther(cap > balance ? cap - balance : 0n)
  throw new AndeError(
    'not-possible',
    `The bridge may hold at most ${formatEther(cap)} ETH, so it takes only ${left} ETH more. ` +
      "Deposit less, or ask the chain's owner to raise the cap.",
  )
}

/** Rejects a deposit of tokens above their cap, before its approval costs gas. */
export function checkTokenCap({ cap, balance }: TokenCap, amount: bigint): void {
  if (cap === null || balance + amount <= cap) return
  const message =
    cap > balance
      ? `The bridge takes only ${cap - balance} more of this token, in its smallest unit. ` +
        "Deposit less, or ask the chain's owner to raise the token's cap."
      : "The bridge takes no more of this token. Ask the chain's owner to raise the token's cap."
  throw new AndeError('not-possible', message)
}

/** Rejects a withdrawal that this bridge will not pay. */
export function checkWithdrawal(state: BridgeState, force?: boolean): void {
  if (state.hasEnded) throw new AndeError('not-possible', ENDED)
  if (state.recordsOverdueSince !== null) {
    throw new AndeError(
      'not-possible',
      `Records are overdue since ${formatDate(state.recordsOverdueSince)}, so nodes accept only ` +
        'forced transactions. Force the withdrawal, or wait for the next record or the exit.',
    )
  }
  const earliestClaim = Math.max(state.now + state.delay, state.pausedUntil ?? 0)
  if (!force && state.successor && state.successor.effectiveAt <= earliestClaim) {
    const time = formatDate(state.successor.effectiveAt)
    throw unsafe(`A successor takes the bridge over at ${time}, before this could be claimed.`)
  }
}

/** Checks that both clients serve the two ends of one bridge, and that the rollup still settles. */
export async function checkRoute(
  l1Client: Client,
  l2Client: L2Client,
  bridge: Address,
  force?: boolean,
): Promise<void> {
  const gate = contractAt(l2Client, gateAbi, gateAddress)
  const [named, wanted, connected, status] = await Promise.all([
    gate.read('bridge'),
    gate.read('otherChainId'),
    getChainId(l1Client),
    findNodeStatus(l2Client),
  ])
  if (!isAddressEqual(named, bridge) || wanted !== BigInt(connected)) {
    throw new AndeError(
      'wrong-chain',
      `The rollup's bridge is ${named} on chain ${wanted}, not ${bridge} on chain ${connected}. ` +
        'Check the chain definition and both endpoints.',
    )
  }
  // With another chain ID, a withdrawal would spend the account's ether on that chain.
  const rollup = await contractAt(l1Client, bridgeAbi, bridge).read('otherChainId')
  if (rollup !== BigInt(l2Client.chain.id)) {
    throw new AndeError(
      'wrong-chain',
      `The bridge belongs to chain ${rollup}, not ${l2Client.chain.id}. Define the chain from ` +
        'network.json.',
    )
  }
  if (force || !status) return
  if (!status.l1) throw unsafe('The rollup does not settle on L1, so the funds would never arrive.')
  if (stalledSeconds(status) !== null) {
    throw unsafe(
      'The rollup node gets no new blocks, so the chain may have stalled. Try again later.',
    )
  }
  if (!status.ready && !status.draining) {
    throw unsafe('The rollup node is not ready and may have outdated state. Use another node.')
  }
}

/** A multisig on one chain usually does not exist on the other. */
export async function checkRecipient(here: Client, there: Client, address: Address): Promise<void> {
  const [code, otherCode] = await Promise.all([
    getCode(here, { address }),
    getCode(there, { address }),
  ])
  // Code that starts with 0xef is an EIP-7702 delegation, and that account has a key.
  if (code && !code.startsWith('0xef') && !otherCode) {
    throw unsafe(`${address} is a contract on the sending chain only. Choose another recipient.`)
  }
}

export async function checkAcceptsEther(
  there: Client,
  payment: { from: Address; to: Address; value: bigint },
): Promise<void> {
  await ethCall(there, payment).catch((error: unknown) => {
    if (!isRevert(error)) throw error
    throw unsafe(`${payment.to} rejects ether on the other chain. Choose another recipient.`)
  })
}

export function checkTokenRecipient(to: Address, contracts: Address[]): void {
  if (contracts.some((contract) => isAddressEqual(contract, to))) {
    throw unsafe(`${to} is a contract of the token or the bridge. Choose another recipient.`)
  }
}
