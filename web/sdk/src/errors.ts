import {
  BaseError,
  decodeErrorResult,
  formatEther,
  hexToString,
  isHex,
  trim,
  type DecodeErrorResultReturnType,
  type Hex,
} from 'viem'
import { limitedBridgeAbi } from './compat/abi.js'
import { errorSentences, errorsAbi } from './generated/abis.js'
import { formatDate, printable } from './utils/text.js'

/** The cause of an {@link AndeError}, for programs. */
export type AndeErrorKind =
  | 'invalid-input'
  | 'wrong-chain'
  | 'missing-contract'
  | 'insufficient-funds'
  | 'user-rejected'
  | 'unreachable'
  | 'reverted'
  /** The funds could be lost. The parameter `force` overrides this check. */
  | 'unsafe'
  /** The action is not possible in the current state. */
  | 'not-possible'
  | 'timeout'
  | 'unknown'

const KNOWN_ERRORS = [...errorsAbi, ...limitedBridgeAbi] as const

/** A decoded custom error of a contract. */
export type ContractError = DecodeErrorResultReturnType<typeof KNOWN_ERRORS>

/** An error whose message says what failed and what to do about it. */
export class AndeError extends Error {
  override readonly name = 'AndeError'
  readonly kind: AndeErrorKind
  /** The contract's custom error, if the kind is `reverted` and the error is known. */
  readonly contractError: ContractError | undefined

  constructor(
    kind: AndeErrorKind,
    message: string,
    options: { cause?: unknown; contractError?: ContractError } = {},
  ) {
    super(message, options)
    this.kind = kind
    this.contractError = options.contractError
  }
}

/** The JSON-RPC error code for pruned history (EIP-4444). */
const PRUNED = 4444
/** The ways in which clients report a call that failed in the EVM. */
const EVM_FAILURE = /revert|EVM error|out of gas|invalid (opcode|jump)|stack (underflow|limit)/i

/** The ways in which providers report a rate limit. Their codes also stand for other limits. */
const RATE_LIMIT = /rate.?limit|too many requests|request (limit|rate)|compute units|per second/i

type Link = Partial<Record<'name' | 'code' | 'status' | 'data' | 'raw' | 'message', unknown>>

/** Returns an error and its causes, outermost first. */
export function causesOf(error: unknown): Link[] {
  const links: Link[] = []
  for (let link = error; link && typeof link === 'object' && links.length < 16;) {
    links.push(link)
    link = (link as { cause?: unknown }).cause
  }
  return links
}

/** Returns whether the EVM rejected a call, as opposed to a failure of the endpoint. */
export function isRevert(error: unknown): boolean {
  const innermost = causesOf(error).at(-1)
  return innermost?.code === 3 || EVM_FAILURE.test(String(innermost?.message))
}

/** Returns whether an endpoint rejected a request only because it has received too many. */
export function isRateLimit(error: unknown): boolean {
  const links = causesOf(error)
  const hasCode = links.some(({ code, status }) => code === 429 || status === 429)
  return hasCode || (!isRevert(error) && RATE_LIMIT.test(String(links.at(-1)?.message)))
}

/** Turns any error of viem, a wallet or a contract into an {@link AndeError}. */
export function explainError(error: unknown): AndeError {
  const links = causesOf(error)
  const known = links.find((link) => link instanceof AndeError)
  if (known) return known
  const named = (...names: string[]) => links.some(({ name }) => names.includes(String(name)))
  const explained = (kind: AndeErrorKind, message: string, contractError?: ContractError) =>
    new AndeError(kind, message, { cause: error, contractError })

  if (links.some(({ code }) => code === 4001)) {
    return explained('user-rejected', 'The wallet rejected the request. Try again and confirm it.')
  }
  if (named('ChainMismatchError')) {
    return explained('wrong-chain', 'The wallet is on another network. Switch it and try again.')
  }
  if (named('WaitForTransactionReceiptTimeoutError')) {
    const { shortMessage } = error as BaseError
    return explained('timeout', `${shortMessage} It can still be included, so do not repeat it.`)
  }
  if (links.some(({ code }) => code === PRUNED)) {
    const message = 'The node has pruned these blocks. Use an archive node, or a later first block.'
    return explained('not-possible', message)
  }
  const contractError = decodeRevert(links)
  if (contractError) return explained('reverted', describe(contractError), contractError)
  if (
    named('InsufficientFundsError') ||
    /insufficient funds/i.test(String(links.at(-1)?.message))
  ) {
    const message = 'The account has too little ether for the amount and the gas. Add ether to it.'
    return explained('insufficient-funds', message)
  }
  if (isRateLimit(error)) {
    const message =
      'The RPC endpoint has received too many requests. Wait, or use another endpoint.'
    return explained('unreachable', message)
  }
  if (named('HttpRequestError', 'WebSocketRequestError', 'SocketClosedError', 'TimeoutError')) {
    const message = 'The RPC endpoint does not respond. Check its URL, or use another endpoint.'
    return explained('unreachable', message)
  }
  const detail =
    error instanceof BaseError ? error.details || error.shortMessage : links[0]?.message
  return explained(
    isRevert(error) ? 'reverted' : 'unknown',
    printable(String(detail ?? error), 400),
  )
}

function decodeRevert(links: Link[]): ContractError | undefined {
  // Some wallets nest the node's error in `data`.
  const candidates = links.flatMap(({ raw, data }) => [raw, data, (data as Link | null)?.data])
  for (const data of candidates.filter((it): it is Hex => isHex(it))) {
    try {
      return decodeErrorResult({ abi: KNOWN_ERRORS, data })
    } catch {
      // The data belongs to a contract that is not ours.
    }
  }
  return undefined
}

export const NOT_LAUNCHED = 'The chain has not launched or is halted. Try again when it runs.'

export function describeStrike(since: bigint | number): string {
  return (
    `The guardian stopped deposits and records with a strike at ${formatDate(since)}. Try again ` +
    'when it is lifted. Withdrawals that are ready can still be claimed.'
  )
}

function describe(error: ContractError): string {
  const { errorName, args } = error
  switch (errorName) {
    case 'AlreadyClaimed':
      return `Message ${args[0]} is already claimed. Read its status again.`
    case 'AlreadyExited':
      return 'The exit has already paid this item. List the remaining items again.'
    case 'AlreadyRegistered':
      return `${args[0]} is already registered. An owner has one validator, and a token one pair.`
    case 'AlreadySettled':
      return `The reward of epoch ${args[0]} is already claimed. List the rewards again.`
    case 'BadMessage':
      return 'The bridge rejects this recipient, amount or payload. Check all three.'
    case 'BadProof':
      return 'The contract rejects the proof. Request it from another node.'
    case 'BridgeEnded':
      return 'The bridge has ended. Recover your funds through the exit.'
    case 'BridgeNotEnded':
      return 'The bridge has not ended. Withdraw your funds in the normal way.'
    case 'BridgeMoved':
      return `The successor ${args[0]} has taken the bridge over. Use that contract.`
    case 'BridgePaused':
      return `The guardian has paused the bridge until ${formatDate(args[0])}. Try again then.`
    case 'BridgeStruck':
      return describeStrike(args[0])
    case 'CapReached':
      return `The bridge may hold at most ${args[0]} of this asset, in its smallest unit. Deposit less.`
    case 'ERC20InsufficientBalance':
      return `${args[0]} has ${args[1]} token units, but needs ${args[2]}. Use a lower amount.`
    case 'Expired':
      return `The signature expired at ${formatDate(args[0])}. Sign again.`
    case 'FeeTooLow':
      return `The forced queue's fee has risen to ${formatEther(args[0])} ETH. Try again.`
    case 'InsufficientStake':
      return `The stake must be at least ${formatEther(args[1])} tokens. Stake more.`
    case 'InvalidEndpoint':
      return 'The contract rejects the node ID or the endpoint. Use a node ID and an HTTP URL.'
    case 'NotAllowed':
      return `Registration needs permission. Ask the chain's owner to allow ${args[0]}.`
    case 'NotDelivered':
      return 'The recipient rejects the message, or it is already delivered or sent back. Read its status.'
    case 'NotEscapable':
      return args[0]
        ? `An escape is possible from ${formatDate(args[0])}. Try again then.`
        : 'No forced transaction is pending, so an escape is not possible.'
    case 'NotLaunched':
      return NOT_LAUNCHED
    case 'NotUnlocked':
      return args[0]
        ? `The stake is locked until ${formatDate(args[0])}. Try again then.`
        : 'The validator still has duties. Try again after them and the unbonding delay.'
    case 'ParamOutOfBounds': {
      const key = printable(hexToString(trim(args[0], { dir: 'right' })))
      return `The value of ${key} must be between ${args[1]} and ${args[2]}.`
    }
    case 'PausedFor':
      return `The guardian has paused this function until ${formatDate(args[1])}. Try again then.`
    case 'ProposalNotApproved':
      return `Proposal ${args[0]} lacks an approval that it needs. Wait for the votes.`
    case 'ProposalNotOpen':
      return `Proposal ${args[0]} is not open. Read the bridge's state again.`
    case 'SetFull':
      return `All seats are taken. Stake more than ${formatEther(args[0])} tokens.`
    case 'SignerInUse':
      return `The key ${args[0]} already belongs to a validator or an attester. Create a new key.`
    case 'TooEarly':
      return args[0]
        ? `This is possible from ${formatDate(args[0])}. Try again then.`
        : 'This is not possible yet, and no time is set for it. Read the status.'
    case 'TransferAmountMismatch':
      return 'The token charges a fee on transfers, which is not supported. Use another token.'
    case 'Unauthorized':
      return `${args[0]} may not do this. Send from the account that owns the funds or the role.`
    case 'UnknownRoot':
      return `The record of batch ${args[0]} was struck. Wait for the next record.`
    case 'UnknownValidator':
      return `No validator has the ID ${args[0]}. Check the ID.`
    case 'WrongStage':
      return "The pool's stage does not allow this. Read the pool's status."
    case 'WrongStatus':
      return `The status of validator ${args[0]} does not allow this. Read its status.`
    default:
      return fillIn(errorSentences[errorName], args ?? [])
  }
}

/** Inserts an error's arguments into the sentence that the `ande` command prints for it. */
function fillIn(sentence: string, args: readonly unknown[]): string {
  const text = sentence.replace(/\{(\d+)(:date)?\}/g, (_, index: string, isDate?: string) => {
    const value = args[Number(index)]
    return isDate ? formatDate(value as bigint) : printable(String(value), 80)
  })
  return `The contract rejects the call: ${text}.`
}
