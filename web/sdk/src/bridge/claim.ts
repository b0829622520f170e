import { decodeFunctionData, isAddressEqual, parseEventLogs } from 'viem'
import type { Address, Hash, Hex } from 'viem'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { collectCall, isClaimed, readCondition, readDebt } from '../compat/bridge.js'
import type { Condition, Debt } from '../compat/bridge.js'
import { AndeError } from '../errors.js'
import { bridgeAbi, gateAbi } from '../generated/abis.js'
import { readStall, requestNode } from '../node.js'
import { readPosting, type Posting } from '../posting.js'
import { chainTime, unlessReverted, type Contract } from '../utils/contract.js'
import { withSender, type AccountParameter, type SendingClient } from '../utils/sender.js'
import type { Status, WaitParameters } from '../utils/status.js'
import { DAY, formatDate, formatDuration } from '../utils/text.js'
import { getTransactionStatus, waitTracked } from '../utils/transaction.js'
import type { FailedStatus, Tracked } from '../utils/transaction.js'
import { ENDED } from './checks.js'
import { numberIn, parseMessage, tokenRecipient, validNumber } from './message.js'
import type { Message, MessageId, RpcMessage } from './message.js'
import { bridgeOf } from './state.js'

const HALTED = 'The chain is halted, so the wait is unknown. A relaunch can undo the withdrawal.'

type Sent = { number: bigint; message: Message }
type Proof = { batchIndex: bigint; proof: readonly Hash[] }

type SentStatus =
  | Status<'waiting-for-batch' | 'waiting-for-record', Sent>
  | Status<'waiting-for-delay' | 'waiting-for-unpause', Sent & { readyAt: number }>
  | Status<'ready-to-claim', Sent & Proof>
  | Status<'waiting-for-limit' | 'ready-to-collect', Sent & { debt: Debt }>
  | Status<'claimed' | 'bridge-ended' | 'bridge-moved', Sent>

/** The status of ether, tokens or a message on the way from the rollup to L1. */
export type WithdrawalStatus =
  Status<'waiting-for-block', Tracked> | FailedStatus | (SentStatus & Partial<Tracked>)

/** The facts from both chains that determine a withdrawal's status. */
export type WithdrawalFacts = {
  message: Message
  /** What the next batch depends on; `null` if a batch on L1 contains the message. */
  unposted: (Posting & { stall: string | null }) | null
  /** The record on L1 that contains the message. */
  record: (Proof & { readyAt: number }) | null
  isClaimed: boolean
  debt: Debt | null
  bridge: Omit<Condition, 'consensus'> & { now: number }
}

export function withdrawalStatusOf(facts: WithdrawalFacts): SentStatus {
  const { message, unposted, record, debt } = facts
  const { now, delay, struckAt, pausedUntil, hasEnded, hasMoved } = facts.bridge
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
  const then = `A delay of ${formatDuration(delay)} follows.`
  if (struckAt) {
    const description =
      `The guardian stopped new records at ${formatDate(struckAt)}, so it waits until that ` +
      `strike is lifted. ${then}`
    return report(unposted ? 'waiting-for-batch' : 'waiting-for-record', description)
  }
  // A pause of the bridge also stops records, so the delay cannot start before its end.
  const seconds = Math.max(now, pausedUntil, unposted?.batchesPausedUntil ?? 0) - now + delay
  if (!unposted) {
    const description = `It waits for the attesters' record on L1. ${then}`
    return report('waiting-for-record', description, seconds)
  }
  const waits = `It waits for a batch and its record on L1. ${then}`
  const obstacle = unposted.isLaunched ? unposted.stall : HALTED
  if (obstacle) return report('waiting-for-batch', `${waits} ${obstacle}`)
  const until = unposted.batchesPausedUntil
  const pause = until ? ` The guardian has paused batches until ${formatDate(until)}.` : ''
  return report('waiting-for-batch', waits + pause, seconds)
}

export type GetWithdrawalStatusParameters = MessageId & { l2Client: L2Client }

/** Asks the node for the proof, and L1 for everything else. `hash` is that of the rollup. */
export async function getWithdrawalStatus(
  client: L1Client,
  parameters: GetWithdrawalStatusParameters,
): Promise<WithdrawalStatus> {
  const { l2Client } = parameters
  if (parameters.hash === undefined) {
    const number = validNumber(parameters.number)
    const status = await sentStatus(client, l2Client, number)
    if (status) return status
    const message = `The rollup has no withdrawal ${number}. Check the number.`
    throw new AndeError('invalid-input', message)
  }
  const sent = await getTransactionStatus(l2Client, parameters)
  if (sent.status !== 'succeeded') return sent
  const { hash, origin, receipt } = sent
  const logs = receipt.logs.filter((log) => isAddressEqual(log.address, gateAddress))
  const number = numberIn(parseEventLogs({ abi: gateAbi, eventName: 'Sent', logs }), parameters)
  const status = await sentStatus(client, l2Client, number)
  if (status) return { ...status, hash, origin }
  // Behind a load balancer, this node can be a block behind the one that had the receipt.
  const description = "The node does not have the transaction's block yet."
  return { status: 'waiting-for-block', description, seconds: null, hash, origin }
}

/** Returns `null` if the node does not know the withdrawal. */
async function sentStatus(
  client: L1Client,
  l2Client: L2Client,
  number: bigint,
): Promise<SentStatus | null> {
  const bridge = bridgeOf(client, l2Client.chain)
  const condition = await readCondition(client, bridge.address)
  type Response = { message: RpcMessage; state: string; claim: Hex | null }
  const found = await requestNode<Response | null>(l2Client, 'ande_getMessageProof', `${number}`)
  if (!found) return null
  const message = parseMessage(found.message)
  const [now, claimed, record, unposted] = await Promise.all([
    chainTime(client),
    isClaimed(client, bridge.address, message),
    found.claim && readRecord(bridge, found.claim),
    found.state === 'sent'
      ? Promise.all([readPosting(client, condition.consensus), readStall(l2Client)])
      : null,
  ])
  return withdrawalStatusOf({
    message,
    unposted: unposted && { ...unposted[0], stall: unposted[1] },
    record,
    isClaimed: claimed,
    debt: claimed ? await debtAfter(client, bridge.address, message) : null,
    bridge: { ...condition, now },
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
  if (message.amount) return readDebt(client, bridge, { contract: bridge, to: message.to })
  const to = tokenRecipient(message.payload)
  // Any contract can be the recipient of a payload that looks like a token transfer.
  return to && unlessReverted(readDebt(client, bridge, { contract: message.to, to }))
}

export type WaitForWithdrawalParameters = GetWithdrawalStatusParameters &
  WaitParameters<WithdrawalStatus>

/** Waits until a withdrawal needs an action or is complete. Check the status of the result. */
export function waitForWithdrawal(
  client: L1Client,
  parameters: WaitForWithdrawalParameters,
): Promise<Exclude<WithdrawalStatus, { status: `waiting-${string}` }>> {
  return waitTracked(client, parameters, (known) =>
    getWithdrawalStatus(client, { ...parameters, ...known }),
  )
}

export type ClaimWithdrawalParameters = AccountParameter & GetWithdrawalStatusParameters

/**
 * Claims a withdrawal or message on L1, also during a strike. Anyone may do so, and the funds go to
 * the withdrawal's recipient. On a bridge with a daily limit, it also collects a withheld part.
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
    if (found.status === 'ready-to-collect') return sender.send(collectCall(client, found.debt))
    throw new AndeError(
      'not-possible',
      `The withdrawal cannot be claimed now. ${found.description}`,
    )
  })
}
