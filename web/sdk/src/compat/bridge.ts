// The differences between the bridges of all releases. Other code asks for capabilities, and never
// names a release.
//
// A bridge has no `version()`, and some endpoints report a revert like an outage. The capabilities
// therefore follow from the code, as in `ande_l1::compat`.
import { toFunctionSelector, zeroAddress } from 'viem'
import type { Address, Client, Hex } from 'viem'
import { getCode } from 'viem/actions'
import { messageLeaf, type Message } from '../bridge/message.js'
import { AndeError, explainError } from '../errors.js'
import { bridgeAbi } from '../generated/abis.js'
import { contractAt, unlessReverted } from '../utils/contract.js'
import { DAY } from '../utils/text.js'
import { limitedBridgeAbi } from './abi.js'

/** The opcode with which a contract's dispatcher loads each selector. */
const PUSH4 = '63'

/** What a bridge can do. */
export type BridgeCapabilities = {
  /**
   * Whether the bridge has proposals, a strike that holds, caps for tokens, and exits for WETH and
   * named recipients. Otherwise it has a daily limit, a pause and a successor.
   */
  hasAdmin: boolean
  /** Whether a verifier, such as the attester committee, must accept each root. */
  hasVerifier: boolean
  /** Whether the bridge can end, and then pays holders by its exit block. */
  hasExit: boolean
  /** Whether the bridge names a token factory. */
  hasTokenFactory: boolean
  /** Whether the bridge marks a claimed withdrawal by its leaf, and not only by its number. */
  tracksClaimedLeaves: boolean
}

/** Derives the capabilities from the deployed code of a bridge, which may be a proxy's. */
export function capabilitiesOf(code: Hex): BridgeCapabilities {
  const isAfterV03 = !hasFunction(code, 'successor()')
  const isAfterV02 = isAfterV03 || hasFunction(code, 'verifier()')
  return {
    hasAdmin: isAfterV03,
    hasVerifier: isAfterV02,
    hasExit: isAfterV02,
    hasTokenFactory: isAfterV02,
    tracksClaimedLeaves: isAfterV02,
  }
}

function hasFunction(code: Hex, signature: string): boolean {
  const push = PUSH4 + toFunctionSelector(signature).slice(2)
  return new RegExp(`^(?:..)*?${push}`, 'i').test(code)
}

/** The code at an address never changes, so each client downloads it once. */
const known = new WeakMap<Client, { bridge: Address; capabilities: BridgeCapabilities }>()

export async function readCapabilities(
  client: Client,
  bridge: Address,
): Promise<BridgeCapabilities> {
  const last = known.get(client)
  if (last?.bridge === bridge) return last.capabilities
  const code = await getCode(client, { address: bridge }).catch((error: unknown) =>
    Promise.reject(explainError(error)),
  )
  if (!code) {
    const message =
      `${bridge} is not a contract. Check the bridge's address, and that the client is ` +
      'connected to the right chain.'
    throw new AndeError('missing-contract', message)
  }
  const capabilities = capabilitiesOf(code)
  known.set(client, { bridge, capabilities })
  return capabilities
}

/** The delay, and everything that stops a bridge. Times are Unix seconds. */
export type Condition = {
  consensus: Address
  delay: number
  /** The time of the strike that holds, or 0. */
  struckAt: number
  /** The end of the last pause, or 0. */
  pausedUntil: number
  hasEnded: boolean
  hasMoved: boolean
}

export async function readCondition(client: Client, bridge: Address): Promise<Condition> {
  const { hasAdmin, hasExit } = await readCapabilities(client, bridge)
  const { read } = contractAt(client, bridgeAbi, bridge)
  const [[consensus, delay, time], hasEnded, hasMoved] = await Promise.all([
    read('state'),
    hasExit && read('hasEnded'),
    !hasAdmin && contractAt(client, limitedBridgeAbi, bridge).read('hasMoved'),
  ])
  const [struckAt, pausedUntil] = hasAdmin ? [Number(time), 0] : [0, Number(time)]
  return { consensus, delay: Number(delay), struckAt, pausedUntil, hasEnded, hasMoved }
}

/** Returns the seconds for which records must stop before anyone can end the bridge. */
export function secondsToEnd({ hasAdmin }: BridgeCapabilities): number {
  return (hasAdmin ? 90 : 30) * DAY
}

/** A contract that the owner has announced, and the Unix time from which it takes effect. */
export type Notice = { address: Address; effectiveAt: number }

type Limits = { leftToday: bigint | null; successor: Notice | null; nextVerifier: Notice | null }

/** Reads the daily limit and the owner's announcements, which only a bridge without an admin has. */
export async function readLimits(client: Client, bridge: Address): Promise<Limits> {
  const { hasAdmin, hasVerifier } = await readCapabilities(client, bridge)
  if (hasAdmin) return { leftToday: null, successor: null, nextVerifier: null }
  const { read } = contractAt(client, limitedBridgeAbi, bridge)
  const [leftToday, successor, movesAt, verifier] = await Promise.all([
    read('leftToday'),
    read('successor'),
    read('movesAt'),
    hasVerifier ? read('pendingVerifier') : null,
  ])
  const notice = (address: Address, time: bigint) =>
    address === zeroAddress ? null : { address, effectiveAt: Number(time) }
  return {
    leftToday,
    successor: notice(successor, movesAt),
    nextVerifier: verifier && notice(...verifier),
  }
}

export async function isClaimed(
  client: Client,
  bridge: Address,
  message: Message,
): Promise<boolean> {
  const { tracksClaimedLeaves } = await readCapabilities(client, bridge)
  const { read } = contractAt(client, bridgeAbi, bridge)
  // A forged message can use up an honest message's number, but not its leaf.
  return tracksClaimedLeaves
    ? read('claimedLeaf', messageLeaf(message))
    : read('claimed', message.number)
}

/** The amount that a daily limit has withheld from an account, over all of its withdrawals. */
export type Debt = {
  /** The bridge or the token bridge that owes it. */
  contract: Address
  to: Address
  owed: bigint
  /** The part of `owed` that can be collected now. */
  collectable: bigint
}

/** Reads what `contract`, which is the bridge or one of its token bridges, owes an account. */
export async function readDebt(
  client: Client,
  bridge: Address,
  { contract, to }: Pick<Debt, 'contract' | 'to'>,
): Promise<Debt | null> {
  if ((await readCapabilities(client, bridge)).hasAdmin) return null
  const { read } = contractAt(client, limitedBridgeAbi, contract)
  const owed = await read('owed', to)
  if (!owed) return null
  // A contract of v0.2.0 has no queue of debts, and pays whoever asks first.
  const available = (await unlessReverted(read('collectable', to))) ?? (await read('leftToday'))
  return { contract, to, owed, collectable: available < owed ? available : owed }
}

/** Returns the call that pays the collectable part of a debt. */
export function collectCall(client: Client, { contract, to }: Debt): { to: Address; data: Hex } {
  return contractAt(client, limitedBridgeAbi, contract).encode('collect', to)
}
