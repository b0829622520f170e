import { decodeFunctionData, isAddressEqual, parseEventLogs } from 'viem'
import type { Address, Hash, Hex } from 'viem'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { AndeError } from '../errors.js'
import { bridgeAbi, gateAbi, tokenBridgeAbi } from '../generated/abis.js'
import { requestNode } from '../node.js'
import { chainTime, contractAt, unlessReverted, type Contract } from '../utils/contract.js'
import { withSender, type AccountParameter, type SendingClient } from '../utils/sender.js'
import { findReceipt, waitWhileWaiting, type Status, type WaitParameters } from '../utils/status.js'
import { formatDate, formatDuration } from '../utils/text.js'
import { ENDED } from './checks.js'
import { messageLeaf, numberIn, parseMessage, tokenRecipient, validNumber } from './message.js'
import type { Message, MessageId, RpcMessage } from './message.js'
import { bridgeOf } from './state.js'

const DAY = 86_400

/** The amount that the daily limit has withheld from an account, over all of its withdrawals. */
export type Debt = {
  /** The bridge or the token bridge that owes it. */
  contract: Address
  to: Address
  owed: bigint
  /** The part of `owed` that can be collected now. */
  collectable: bigint
}

type Sent = { number: bigint; message: Message }
type Proof = { batchIndex: bigint; proof: readonly Hash[] }

/** The status of ether, tokens or a message on the way from the rollup to L1. */
export type WithdrawalStatus =
  | Status<'waiting-for-block' | 'reverted'>
  | Status<'waiting-for-batch' | 'waiting-for-record', Sent>
  | Status<'waiting-for-delay' | 'waiting-for-unpause', Sent & { readyAt: number }>
  | Status<'ready-to-claim', Sent & Proof>
  | Status<'waiting-for-limit' | 'ready-to-collect', Sent & { debt: Debt }>
  | Status<'claimed' | 'bridge-ended' | 'bridge-moved', Sent>

/** The facts from both chains that determine a withdrawal's status. */
export type WithdrawalFacts = {
  message: Message
  isPosted: boolean
  /** The record on L1 that contains the message. */
  record: (Proof & { readyAt: number }) | null
  isClaimed: boolean
  debt: Debt | null
  bridge: { now: number; delay: number; pausedUntil: number; hasEnded: boolean; hasMoved: boolean }
}

export function withdrawalStatusOf(facts: WithdrawalFacts): WithdrawalStatus {
  const { message, record, debt } = facts
  const { now, delay, pausedUntil, hasEnded, hasMoved } = facts.bridge
  const sent = { number: message.number, message }
  const report = <name extends string>(status: name, description: string, seconds?: number) => ({
    status,
    description,
    seconds: seconds ?? null,
    ...sent,
  })
  const paused = () => {
    const description = `The guardian has paused the bridge until ${formatDate(pausedUntil)}.`
    return {
      ...report('waiting-for-unpause', description, pausedUntil - now),
      readyAt: pausedUntil,
    }
  }

  if (facts.isClaimed) {
    if (!debt) return report('claimed', 'It is claimed.')
    if (pausedUntil > now) return paused()
    if (debt.collectable) {
      const description = 'The daily limit withheld a part, which you can collect now.'
      return { ...report('ready-to-collect', description), debt }
    }
    const description = 'The daily limit withheld a part. The limit renews at midnight UTC.'
    return { ...report('waiting-for-limit', description, DAY - (now % DAY)), debt }
  }
  if (hasMoved) {
    return report('bridge-moved', "A successor has taken the bridge over. Ask the chain's owner.")
  }
  if (record && record.readyAt <= now) {
    if (pausedUntil > now) return paused()
    const { batchIndex, proof } = record
    return { ...report('ready-to-claim', 'You can claim it on L1.'), batchIndex, proof }
  }
  if (hasEnded) return report('bridge-ended', ENDED)
  if (record) {
    const readyAt = Math.max(record.readyAt, pausedUntil)
    const description = `You can claim it in ${formatDuration(readyAt - now)}.`
    return { ...report('waiting-for-delay', description, readyAt - now), readyAt }
  }
  // A pause also stops records, so the delay cannot start before its end.
  const seconds = Math.max(0, pausedUntil - now) + delay
  const then = `A delay of ${formatDuration(delay)} follows.`
  return facts.isPosted
    ? report('waiting-for-record', `It waits for the attesters' record on L1. ${then}`, seconds)
    : report('waiting-for-batch', `It waits for a batch and its record on L1. ${then}`, seconds)
}

export type GetWithdrawalStatusParameters = MessageId & { l2Client: L2Client }

/** Asks the node for the proof, and L1 for everything else. `hash` is that of the rollup. */
export async function getWithdrawalStatus(
  client: L1Client,
  parameters: GetWithdrawalStatusParameters,
): Promise<WithdrawalStatus> {
  const { l2Client, hash } = parameters
  const bridge = bridgeOf(client, l2Client.chain)
  const [, delay, pauseEnd] = await bridge.read('state')
  let number: bigint
  if (hash === undefined) number = validNumber(parameters.number)
  else {
    const receipt = await findReceipt(l2Client, hash)
    if (!receipt) {
      const description = 'The transaction is not in a rollup block yet.'
      return { status: 'waiting-for-block', description, seconds: Number(delay) }
    }
    if (receipt.status !== 'success') {
      const description = 'The transaction reverted and withdrew nothing. Send it again.'
      return { status: 'reverted', description, seconds: null }
    }
    const logs = receipt.logs.filter((log) => isAddressEqual(log.address, gateAddress))
    number = numberIn(parseEventLogs({ abi: gateAbi, eventName: 'Sent', logs }), parameters)
  }

  type Response = { message: RpcMessage; state: string; claim: Hex | null }
  const found = await requestNode<Response | null>(l2Client, 'ande_getMessageProof', `${number}`)
  if (!found && hash !== undefined) {
    // Behind a load balancer, this node can be a block behind the one that had the receipt.
    const description = "The node does not have the transaction's block yet."
    return { status: 'waiting-for-block', description, seconds: Number(delay) }
  }
  if (!found) {
    const message = `The rollup has no withdrawal ${number}. Check the number.`
    throw new AndeError('invalid-input', message)
  }
  const message = parseMessage(found.message)
  const [now, hasEnded, hasMoved, isClaimed, record] = await Promise.all([
    chainTime(client),
    bridge.read('hasEnded'),
    bridge.read('hasMoved'),
    // A forged message can use up an honest message's number, but not its leaf.
    bridge.read('claimedLeaf', messageLeaf(message)),
    found.claim && readRecord(bridge, found.claim),
  ])
  return withdrawalStatusOf({
    message,
    isPosted: found.state !== 'sent',
    record,
    isClaimed,
    debt: isClaimed ? await debtAfter(client, bridge.address, message) : null,
    bridge: { now, delay: Number(delay), pausedUntil: Number(pauseEnd), hasEnded, hasMoved },
  })
}

/** The guardian may have struck the record since the node's last poll, so L1 has the last word. */
async function readRecord(
  bridge: Contract<typeof bridgeAbi>,
  claim: Hex,
): Promise<WithdrawalFacts['record']> {
  const call = decodeFunctionData({ abi: bridgeAbi, data: claim })
  if (call.functionName !== 'claim') {
    throw new AndeError('unknown', 'The node returned an invalid claim. Use another node.')
  }
  const [, batchIndex, proof] = call.args
  const [record] = await bridge.read('records', batchIndex)
  return record ? { batchIndex, proof, readyAt: Number(record.readyAt) } : null
}

async function debtAfter(
  client: L1Client,
  bridge: Address,
  message: Message,
): Promise<Debt | null> {
  if (message.amount) return readDebt(client, bridge, message.to)
  const to = tokenRecipient(message.payload)
  // Any contract can be the recipient of a payload that looks like a token transfer.
  return to && unlessReverted(readDebt(client, message.to, to))
}

/** Reads the debt of the bridge or a token bridge, which share this interface. */
export async function readDebt(
  client: L1Client,
  contract: Address,
  to: Address,
): Promise<Debt | null> {
  const { read } = contractAt(client, tokenBridgeAbi, contract)
  const owed = await read('owed', to)
  return owed ? { contract, to, owed, collectable: await read('collectable', to) } : null
}

export type WaitForWithdrawalParameters = GetWithdrawalStatusParameters &
  WaitParameters<WithdrawalStatus>

/** Waits until a withdrawal needs an action or is complete. Check the status of the result. */
export function waitForWithdrawal(
  client: L1Client,
  parameters: WaitForWithdrawalParameters,
): Promise<Exclude<WithdrawalStatus, { status: `waiting-${string}` }>> {
  return waitWhileWaiting(client, parameters, () => getWithdrawalStatus(client, parameters))
}

export type ClaimWithdrawalParameters = AccountParameter & GetWithdrawalStatusParameters

/**
 * Claims a withdrawal or message on L1, or collects the part that the daily limit withheld. Anyone
 * may do so, and the funds go to the withdrawal's recipient.
 */
export function claimWithdrawal(
  client: SendingClient,
  parameters: ClaimWithdrawalParameters,
): Promise<Hash> {
  const { chain } = parameters.l2Client
  return withSender(client, chain.sourceId, parameters, async (sender) => {
    const found = await getWithdrawalStatus(client, parameters)
    if (found.status === 'ready-to-claim') {
      const { message, batchIndex, proof } = found
      return sender.send(bridgeOf(client, chain).encode('claim', message, batchIndex, proof))
    }
    if (found.status === 'ready-to-collect') {
      const { contract, to } = found.debt
      return sender.send(contractAt(client, tokenBridgeAbi, contract).encode('collect', to))
    }
    throw new AndeError(
      'not-possible',
      `The withdrawal cannot be claimed now. ${found.description}`,
    )
  })
}
