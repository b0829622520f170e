import { isHex, size, type Address, type Client, type Hash, type Hex } from 'viem'
import { getCode } from 'viem/actions'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { withFeeMargin } from '../forced.js'
import { gateAbi } from '../generated/abis.js'
import { contractAt } from '../utils/contract.js'
import { withRollupSender, withSender } from '../utils/sender.js'
import type { AccountParameter, SendingClient } from '../utils/sender.js'
import { invalid, validAddress } from '../utils/validate.js'
import { checkDeposit, checkRoute, checkWithdrawal, unsafe } from './checks.js'
import type { ForceParameter, ProposalParameter } from './checks.js'
import { interoperableAddress } from './message.js'
import { bridgeOf, getBridgeState } from './state.js'
import { WITHDRAWAL_GAS } from './withdraw.js'

const MAX_PAYLOAD_BYTES = 8_192
/** Covers the calldata, the event data and the hashing of one byte of a payload. */
const GAS_PER_BYTE = 80n

export type MessageParameters = AccountParameter &
  ForceParameter & {
    /** A contract on the other chain that implements `receiveMessage` of ERC-7786. */
    to: Address
    /** Between 1 and 8,192 bytes. */
    payload: Hex
  }

async function checkMessage(there: Client, { to, payload, force }: MessageParameters) {
  const address = validAddress('to', to)
  if (!isHex(payload) || payload.length % 2) throw invalid('payload', 'bytes in hex', payload)
  if (size(payload) === 0 || size(payload) > MAX_PAYLOAD_BYTES) {
    throw invalid('payload', `1 to ${MAX_PAYLOAD_BYTES} bytes`, `${size(payload)} bytes`)
  }
  if (!force && !(await getCode(there, { address }))) {
    throw unsafe(`${to} is not a contract on the other chain. Check the recipient.`)
  }
}

export type SendMessageToL2Parameters = MessageParameters &
  ProposalParameter & { l2Client: L2Client }

/** Sends data to a contract on the rollup. Track the message like a deposit. */
export function sendMessageToL2(
  client: SendingClient,
  parameters: SendMessageToL2Parameters,
): Promise<Hash> {
  const { l2Client, to, payload, force } = parameters
  const targetChain = l2Client.chain
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    await checkMessage(l2Client, parameters)
    const bridge = bridgeOf(client, targetChain)
    await checkRoute(client, l2Client, bridge.address, force)
    const state = await getBridgeState(client, { targetChain })
    checkDeposit(state, parameters)
    const call = bridge.encode('sendMessage', interoperableAddress(targetChain.id, to), payload, [])
    return sender.send({ ...call, value: withFeeMargin(state.fee) })
  })
}

export type SendMessageToL1Parameters = MessageParameters & { l1Client: L1Client }

/** Sends data to a contract on L1. Track and claim the message like a withdrawal. */
export function sendMessageToL1(
  client: L2Client,
  parameters: SendMessageToL1Parameters,
): Promise<Hash> {
  const { l1Client, to, payload, force } = parameters
  const targetChain = client.chain
  return withRollupSender(client, targetChain.id, parameters, async (sender) => {
    await checkMessage(l1Client, parameters)
    await checkRoute(l1Client, client, bridgeOf(l1Client, targetChain).address, force)
    checkWithdrawal(await getBridgeState(l1Client, { targetChain }), force)
    const gate = contractAt(client, gateAbi, gateAddress)
    const recipient = interoperableAddress(Number(await gate.read('otherChainId')), to)
    const gas = WITHDRAWAL_GAS + GAS_PER_BYTE * BigInt(size(payload))
    return sender.send({ ...gate.encode('sendMessage', recipient, payload, []), gas })
  })
}
