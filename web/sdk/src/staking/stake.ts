import type { Hash, LocalAccount } from 'viem'
import { unsafe, type ForceParameter } from '../bridge/checks.js'
import type { TargetChainParameter } from '../bridge/state.js'
import { AndeError } from '../errors.js'
import { chainTime } from '../utils/contract.js'
import { withSender } from '../utils/sender.js'
import type { AccountParameter, ApprovalParameter, Sender, SendingClient } from '../utils/sender.js'
import { validAmount, validHash, validUrl } from '../utils/validate.js'
import { consensusOf, getStakeStatus, getValidators, type Validator } from './validators.js'

/** Seconds for which the voting key's consent to a registration is valid. */
const CONSENT_TIME = 3_600

export type StakeParameters = AccountParameter & TargetChainParameter

export type RegisterValidatorParameters = StakeParameters &
  ApprovalParameter & {
    /** The stake in the token's smallest unit. */
    stake: bigint
    /** The node ID, which the node's `/status` shows. */
    nodeId: Hash
    /** The URL at which other nodes reach the validator's JSON-RPC port. */
    endpoint: string
    /** The voting key, which signs its consent. By default the sender's own key votes. */
    signer?: LocalAccount
  }

/** Approves the stake and registers a validator that the sender owns. Start its node first. */
export function registerValidator(
  client: SendingClient,
  parameters: RegisterValidatorParameters,
): Promise<Hash> {
  const { targetChain, signer } = parameters
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const stake = validAmount('stake', parameters.stake)
    const nodeId = validHash('nodeId', parameters.nodeId)
    const endpoint = validUrl('endpoint', parameters.endpoint, 'http')
    const { address, read, encode } = consensusOf(client, targetChain)
    await sender.approve(await read('stakeToken'), address, stake)
    if (!signer) return sender.send(encode('registerValidator', nodeId, endpoint, stake))

    const deadline = BigInt((await chainTime(client)) + CONSENT_TIME)
    // Typed data keeps a hostile L1 endpoint from choosing the digest that the voting key signs.
    const consent = await signer.signTypedData({
      domain: {
        name: 'AndeSequencer',
        version: '1',
        chainId: targetChain.sourceId,
        verifyingContract: address,
      },
      primaryType: 'SignerKey',
      types: {
        SignerKey: [
          { name: 'owner', type: 'address' },
          { name: 'signer', type: 'address' },
          { name: 'p2pPeerId', type: 'bytes32' },
          { name: 'nonce', type: 'uint256' },
          { name: 'deadline', type: 'uint256' },
        ],
      },
      message: {
        owner: sender.address,
        signer: signer.address,
        p2pPeerId: nodeId,
        nonce: await read('nonces', sender.address),
        deadline,
      },
    })
    const args = [signer.address, nodeId, endpoint, stake, deadline, consent] as const
    return sender.send(encode('registerValidatorWithSigner', ...args))
  })
}

async function ownStake(client: SendingClient, { targetChain }: StakeParameters, sender: Sender) {
  const stake = await getStakeStatus(client, { targetChain, owner: sender.address })
  if (stake.status !== 'none') return stake
  const message = `${sender.address} owns no validator. Send from the owner's account.`
  throw new AndeError('not-possible', message)
}

export type AddStakeParameters = StakeParameters & ApprovalParameter & { amount: bigint }

/** Approves `amount` and adds it to the stake of the sender's validator. */
export function addStake(client: SendingClient, parameters: AddStakeParameters): Promise<Hash> {
  const { targetChain } = parameters
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const amount = validAmount('amount', parameters.amount)
    const { validator } = await ownStake(client, parameters, sender)
    const { address, read, encode } = consensusOf(client, targetChain)
    await sender.approve(await read('stakeToken'), address, amount)
    return sender.send(encode('topUp', validator.id, amount))
  })
}

/** The contract cannot freeze an empty validator set, so the last validator's exit stalls the chain. */
export async function checkNotLastValidator(
  client: SendingClient,
  { targetChain, force }: TargetChainParameter & ForceParameter,
  own: Validator,
): Promise<void> {
  if (force || own.status !== 'active') return
  if (!(await consensusOf(client, targetChain).read('launched'))) return
  for (let fromId = 1; ;) {
    const page = await getValidators(client, { targetChain, fromId })
    if (page.some(({ id, status }) => id !== own.id && status === 'active')) return
    if (page.length === 0) {
      throw unsafe('The chain would stall without its last validator. Register another one first.')
    }
    fromId += page.length
  }
}

export type ExitValidatorParameters = StakeParameters & ForceParameter

/** Requests the exit of the sender's validator, which must keep running until its duties end. */
export function exitValidator(
  client: SendingClient,
  parameters: ExitValidatorParameters,
): Promise<Hash> {
  const { targetChain } = parameters
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const { validator } = await ownStake(client, parameters, sender)
    await checkNotLastValidator(client, parameters, validator)
    return sender.send(consensusOf(client, targetChain).encode('requestExit', validator.id))
  })
}

/** Returns the stake of the sender's validator after its exit and the unbonding delay. */
export function withdrawStake(client: SendingClient, parameters: StakeParameters): Promise<Hash> {
  const { targetChain } = parameters
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const { status, description, validator } = await ownStake(client, parameters, sender)
    if (status !== 'ready-to-withdraw') {
      const remedy = status === 'active' ? 'Request the exit first.' : description
      throw new AndeError('not-possible', `The stake is locked. ${remedy}`)
    }
    return sender.send(consensusOf(client, targetChain).encode('claimExit', validator.id))
  })
}
