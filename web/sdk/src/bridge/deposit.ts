import { isAddressEqual, parseEventLogs, type Address, type Hash, type Hex } from 'viem'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { readCondition } from '../compat/bridge.js'
import { AndeError } from '../errors.js'
import { withFeeMargin } from '../forced.js'
import { bridgeAbi, gateAbi, tokenBridgeAbi } from '../generated/abis.js'
import { requestNode } from '../node.js'
import { getL1Status, waitingForBlock, waitingForFinality, type UnqueuedStatus } from '../queue.js'
import { contractAt } from '../utils/contract.js'
import { requireEther, withRollupSender, withSender } from '../utils/sender.js'
import type { AccountParameter, ApprovalParameter, SendingClient } from '../utils/sender.js'
import type { Status, WaitParameters } from '../utils/status.js'
import { waitTracked, type Tracked } from '../utils/transaction.js'
import { validAddress, validAmount } from '../utils/validate.js'
import { checkAcceptsEther, checkDeposit, checkRecipient, checkRoute } from './checks.js'
import { checkEtherCap, checkTokenCap, checkTokenRecipient, ENDED } from './checks.js'
import type { ForceParameter, ProposalParameter } from './checks.js'
import { numberIn, parseMessage, validNumber } from './message.js'
import type { Message, MessageId, RpcMessage } from './message.js'
import { bridgeOf, getBridgeState } from './state.js'
import { getTokenCap, usablePair } from './tokens.js'

export type TransferParameters = AccountParameter &
  ForceParameter & {
    /** Wei, or the token's smallest unit. */
    amount: bigint
    /** The recipient on the other chain. Defaults to the sender. */
    to?: Address
    /** The token's address on L1, in both directions. Omit it for ether. */
    token?: Address
  }

export type DepositParameters = TransferParameters &
  ApprovalParameter &
  ProposalParameter & { l2Client: L2Client }

/** Sends ether or tokens from L1 to the rollup. The forced queue's fee is added to the value. */
export function deposit(client: SendingClient, parameters: DepositParameters): Promise<Hash> {
  const { l2Client, token, force } = parameters
  const targetChain = l2Client.chain
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const amount = validAmount('amount', parameters.amount)
    const to = validAddress('to', parameters.to ?? sender.address)
    const bridge = bridgeOf(client, targetChain)
    await checkRoute(client, l2Client, bridge.address, force)
    const state = await getBridgeState(client, { targetChain })
    checkDeposit(state, parameters)
    if (!force) await checkRecipient(client, l2Client, to)

    if (token === undefined) {
      // A small value is enough for the check, and the gate can always afford it.
      if (!force) await checkAcceptsEther(l2Client, { from: gateAddress, to, value: 1n })
      const value = amount + state.fee
      await requireEther(client, sender.address, value)
      checkEtherCap(state, amount)
      return sender.send({ ...bridge.encode('deposit', to), value })
    }
    const { l1Token, tokenBridge, l2Token } = await usablePair(client, { l2Client, token })
    if (!force)
      checkTokenRecipient(to, [l1Token, tokenBridge, l2Token, bridge.address, gateAddress])
    checkTokenCap(await getTokenCap(client, { targetChain, token }), amount)
    await sender.approve(l1Token, tokenBridge, amount)
    const call = contractAt(client, tokenBridgeAbi, tokenBridge).encode('deposit', to, amount)
    return sender.send({ ...call, value: withFeeMargin(await bridge.read('fee')) })
  })
}

type Arrived = { number: bigint; message: Message; blockNumber: bigint; transactionHash: Hash }

type QueuedStatus =
  | Status<'waiting-for-finality' | 'waiting-for-block' | 'bridge-ended', { number: bigint }>
  | Status<'delivered' | 'rejected', Arrived>
  | Status<'returned', Arrived & { withdrawal: bigint }>

/** The status of ether, tokens or a message on the way from L1 to the rollup. */
export type DepositStatus = UnqueuedStatus | (QueuedStatus & Partial<Tracked>)

export type GetDepositStatusParameters = MessageId & { l2Client: L2Client }

export async function getDepositStatus(
  client: L1Client,
  parameters: GetDepositStatusParameters,
): Promise<DepositStatus> {
  const { l2Client } = parameters
  const bridge = bridgeOf(client, l2Client.chain)
  if (parameters.hash === undefined) {
    const number = validNumber(parameters.number)
    if (number < (await bridge.read('sent'))) return queuedStatus(client, l2Client, number)
    throw new AndeError('invalid-input', `The bridge has no deposit ${number}. Check the number.`)
  }
  const sent = await getL1Status(client, parameters)
  if (sent.status !== 'succeeded') return sent
  const { hash, origin, receipt } = sent
  // Any contract can emit an event with the same signature.
  const logs = receipt.logs.filter((log) => isAddressEqual(log.address, bridge.address))
  const number = numberIn(parseEventLogs({ abi: bridgeAbi, eventName: 'Sent', logs }), parameters)
  return { ...(await queuedStatus(client, l2Client, number, receipt.blockNumber)), hash, origin }
}

async function queuedStatus(
  client: L1Client,
  l2Client: L2Client,
  number: bigint,
  l1Block?: bigint,
): Promise<QueuedStatus> {
  if ((await readCondition(client, bridgeOf(client, l2Client.chain).address)).hasEnded) {
    return { status: 'bridge-ended', description: ENDED, seconds: null, number }
  }
  type Response = {
    message: RpcMessage
    blockNumber: number | null
    txHash: Hash
    delivered: boolean
    returnedAs?: Hex
  }
  const found = await requestNode<Response | null>(l2Client, 'ande_getDeposit', `${number}`)
  if (!found) return { ...(await waitingForFinality(client, l2Client, l1Block)), number }
  if (found.blockNumber === null) return { ...(await waitingForBlock(l2Client)), number }
  const arrived = {
    seconds: null,
    number,
    message: parseMessage(found.message),
    blockNumber: BigInt(found.blockNumber),
    transactionHash: found.txHash,
  }
  if (found.returnedAs) {
    const withdrawal = BigInt(found.returnedAs)
    const description =
      `The recipient rejected it, so it returns to its sender as withdrawal ${withdrawal}, ` +
      'which needs a claim on L1.'
    return { status: 'returned', description, ...arrived, withdrawal }
  }
  return found.delivered
    ? { status: 'delivered', description: `It arrived in block ${found.blockNumber}.`, ...arrived }
    : {
        status: 'rejected',
        description: 'The recipient rejected it. Anyone can retry it.',
        ...arrived,
      }
}

export type WaitForDepositParameters = GetDepositStatusParameters & WaitParameters<DepositStatus>

/** Waits until a deposit has arrived or cannot arrive. Check the status of the result. */
export function waitForDeposit(
  client: L1Client,
  parameters: WaitForDepositParameters,
): Promise<Exclude<DepositStatus, { status: `waiting-${string}` }>> {
  return waitTracked(client, parameters, (known) =>
    getDepositStatus(client, { ...parameters, ...known }),
  )
}

export type RetryDepositParameters = AccountParameter & {
  /** The `message` of the status `rejected`. */
  message: Message
}

/** Delivers a deposit or message again that its recipient has rejected. Anyone may do so. */
export function retryDeposit(client: L2Client, parameters: RetryDepositParameters): Promise<Hash> {
  return withRollupSender(client, client.chain.id, parameters, (sender) =>
    sender.send(contractAt(client, gateAbi, gateAddress).encode('retry', parameters.message)),
  )
}
