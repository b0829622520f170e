/** Reads and calls `AndeSponsor` on L1. */
import type { Address, Client, Hash } from 'viem'
import { getBlock, getChainId } from 'viem/actions'
import type { AndeError } from '../errors.js'
import { enqueueCall } from '../forced.js'
import { sponsorAbi } from '../generated/abis.js'
import type { ConsensusHeader } from '../light/certificate.js'
import { L1Reader } from '../light/l1.js'
import { contractAt, ethCall } from '../utils/contract.js'
import { type AccountParameter, type SendingClient, withSender } from '../utils/sender.js'
import { validAddress } from '../utils/validate.js'
import { DelayProofError, type DelayProofFailure } from './errors.js'
import { type DelayProof, checkedProof } from './proof.js'
import { type DelayContext, blockOf } from './verify.js'

/** The errors with which the contract rejects a proof. */
const REJECTIONS: Record<string, [DelayProofFailure, string]> = {
  BadBlock: ['block', "The sponsor rejects the proof's block. Build the proof again."],
  BadProof: ['block', "The sponsor rejects the proof's account. Build the proof again."],
  BadVote: ['block', 'The sponsor rejects a vote. Check that the proof is for this chain.'],
  QuorumNotReached: ['block', "The proof's votes are not a quorum. Build the proof again."],
  WrongEra: ['block', 'The proof is of another era. Request new acceptances.'],
  ProofExpired: ['expired', 'The proof has expired. Build a new one from the same acceptances.'],
  BadAcceptance: ['acceptance', 'The sponsor rejects an acceptance. Build the proof again.'],
  TooFewAcceptances: ['insufficient', 'The acceptances need more than a third of the stake.'],
  Premature: ['premature', "The proof's block is too early. Build a proof with a later block."],
  NonceNotNext: ['nonce', "The transaction's nonce is not the sender's next nonce."],
  CannotPay: ['cannot-pay', 'The transaction cannot pay. Fund the sender or raise maxFeePerGas.'],
  AlreadySponsored: ['repeated', 'The sponsor has already queued a transaction with this nonce.'],
  FeeNotCovered: ['not-covered', "The sponsor cannot pay the queue's fee now. Pay it yourself."],
}

/** The approximate L1 gas that a proof adds to a call, and that each of its signatures adds. */
const PROOF_GAS = 229_000
const SIGNATURE_GAS = 10_600

export interface SponsorParameters {
  /** The address of `AndeSponsor` on L1. */
  sponsor: Address
  proof: DelayProof
}

/** Reads from L1 what `verifyDelayProof` needs for a proof: its validator set and the terms. */
export async function getDelayContext(
  l1: Client,
  { sponsor, proof }: SponsorParameters,
): Promise<DelayContext> {
  const block = blockOf(checkedProof(proof))
  return (await contextReader(l1, sponsor))(block)
}

/** Reads a sponsor's constants once. The returned function reads L1's latest state for a block. */
export async function contextReader(
  l1: Client,
  sponsor: Address,
): Promise<(block: ConsensusHeader) => Promise<DelayContext>> {
  const contract = contractAt(l1, sponsorAbi, validAddress('sponsor', sponsor))
  const [l1ChainId, consensus, terms] = await Promise.all([
    getChainId(l1),
    contract.read('consensus'),
    contract.read('terms'),
  ])
  const reader = new L1Reader(l1, consensus)
  return async ({ epoch }) => {
    const view = await reader.latestView()
    if (view.lastFrozenEpoch === undefined || epoch > view.lastFrozenEpoch) {
      throw new DelayProofError(
        'block',
        `L1 has no validator set for epoch ${epoch}. The chain is halted, or the block is forged.`,
      )
    }
    const [set, epochClosedAt] = await Promise.all([
      reader.validatorSet(view, epoch),
      reader.closedAt(view, epoch),
    ])
    return { l1ChainId, consensus, terms, set, timestamp: view.timestamp, epochClosedAt }
  }
}

/**
 * Submits a proof to the sponsor, which queues its transaction for forced inclusion and pays the
 * queue's fee. The L1 account pays gas, and a surcharge if gas is very cheap. If the proof's gas would
 * cost more than the fee, the account pays the fee instead. Returns the hash of the L1 transaction.
 * The proof is simulated first, so a rejected one costs nothing.
 */
export async function forceWithProof(
  l1Wallet: SendingClient,
  parameters: SponsorParameters & AccountParameter,
): Promise<Hash> {
  const proof = checkedProof(parameters.proof)
  const sponsor = contractAt(l1Wallet, sponsorAbi, validAddress('sponsor', parameters.sponsor))
  const call = sponsor.encode('force', toContractProof(proof))
  const gas = PROOF_GAS + SIGNATURE_GAS * (proof.votes.length + proof.acceptances.length)
  return withSender(l1Wallet, proof.l1ChainId, parameters, async (sender) => {
    const [value, consensus, { baseFeePerGas }] = await Promise.all([
      sponsor.read('maxSurcharge'),
      sponsor.read('consensus'),
      getBlock(l1Wallet),
    ])
    const plain = await enqueueCall(l1Wallet, consensus, proof.transaction)
    if (BigInt(gas) * (baseFeePerGas ?? 0n) <= plain.value) return sender.send({ ...call, value })
    await ethCall(l1Wallet, { ...call, value, from: sender.address })
    return sender.send(plain)
  }).catch((error: AndeError) => {
    const rejection = REJECTIONS[error.contractError?.errorName ?? '']
    throw rejection ? new DelayProofError(...rejection) : error
  })
}

/** The contract's form of a proof, which has the shared fields of the acceptances only once. */
function toContractProof(proof: DelayProof) {
  const [first] = proof.acceptances
  if (!first) throw new DelayProofError('insufficient', 'The proof has no acceptances.')
  return {
    ...proof,
    sender: first.sender,
    nonce: BigInt(first.nonce),
    maxFeePerGas: BigInt(first.maxFeePerGas),
    maxCost: BigInt(first.maxCost),
    acceptances: proof.acceptances.map(({ height, timestampMs, signature }) => ({
      height: BigInt(height),
      timestampMs: BigInt(timestampMs),
      signature,
    })),
  }
}
