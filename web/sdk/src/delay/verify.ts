/** The six checks of docs/spec/delay-proofs.md, without a network. */
import { type Address, type Hex, fromRlp, keccak256 } from 'viem'
import {
  type ConsensusHeader,
  type ValidatorSet,
  decodeHeader,
  isQuorum,
  recoverSigner,
  voteDigest,
} from '../light/certificate.js'
import { decodeHeaderItems } from '../light/header.js'
import { provenAccount } from '../light/state.js'
import { type Claim, type DelayTerms, areEnough, isAuthentic, isOverdue } from './acceptance.js'
import { DelayProofError, rethrowAs } from './errors.js'
import { type DelayProof, checkedProof } from './proof.js'

/** Everything from L1 that the verification of a proof needs. */
export interface DelayContext {
  l1ChainId: number
  consensus: Address
  terms: DelayTerms
  /** The validator set of the block's epoch, in the current era. */
  set: ValidatorSet
  /** L1's time, in seconds. */
  timestamp: bigint
  /** The L1 time at which the block's epoch ended, if it has ended. */
  epochClosedAt: bigint | undefined
}

/** The facts that a valid proof establishes. */
export interface ProvenDelay extends Claim {
  /** The height of the block that had not included the transaction. */
  height: bigint
  /** The last L1 time, in seconds, at which the sponsor contract accepts the proof. */
  expiresAt: bigint
}

/** Verifies a proof offline, as `AndeSponsor.verify` does on L1. Throws a `DelayProofError`. */
export async function verifyDelayProof(
  unchecked: DelayProof,
  context: DelayContext,
): Promise<ProvenDelay> {
  const proof = checkedProof(unchecked)
  if (
    proof.l1ChainId !== context.l1ChainId ||
    proof.consensus !== context.consensus.toLowerCase()
  ) {
    throw new DelayProofError(
      'wrong-chain',
      `The proof is for the contract ${proof.consensus} on L1 chain ${proof.l1ChainId}, not for ${context.consensus} on chain ${context.l1ChainId}.`,
    )
  }
  const block = blockOf(proof)
  checkBlock(proof, block, context.set)
  const expiresAt = checkAge(block, context)
  await checkVotes(proof, block, context.set)
  const claim = await checkAcceptances(proof, block, context)
  await checkState(proof, claim)
  return { ...claim, height: block.height, expiresAt }
}

export function blockOf(proof: DelayProof): ConsensusHeader {
  try {
    return decodeHeader(proof.header)
  } catch (error) {
    rethrowAs('block', error)
  }
}

function checkBlock(proof: DelayProof, block: ConsensusHeader, set: ValidatorSet): void {
  if (block.l2ChainId !== set.l2ChainId) {
    throw new DelayProofError(
      'wrong-chain',
      `The proof's block belongs to chain ${block.l2ChainId}.`,
    )
  }
  if (block.era !== set.era || block.epoch !== set.epoch) {
    throw new DelayProofError(
      'block',
      `The proof's block is of era ${block.era} and epoch ${block.epoch}, but the validator set is of era ${set.era} and epoch ${set.epoch}. A new era needs new acceptances.`,
    )
  }
  if (block.executionHash !== keccak256(proof.execution)) {
    throw new DelayProofError('block', "The proof's Ethereum header does not belong to its block.")
  }
}

function checkAge(
  block: ConsensusHeader,
  { terms, timestamp, epochClosedAt }: DelayContext,
): bigint {
  const time = block.timestampMs / 1000n
  const since = epochClosedAt !== undefined && epochClosedAt < time ? epochClosedAt : time
  const expiresAt = since + BigInt(terms.maxAge)
  if (timestamp > expiresAt) {
    throw new DelayProofError(
      'expired',
      `The proof expired ${timestamp - expiresAt} seconds ago. Build a new proof from the same acceptances.`,
    )
  }
  return expiresAt
}

async function checkVotes(
  proof: DelayProof,
  block: ConsensusHeader,
  set: ValidatorSet,
): Promise<void> {
  const digest = voteDigest(set.domainSeparator, block, proof.round)
  const unused = new Map(set.weights)
  let signed = 0n
  for (const [index, vote] of proof.votes.entries()) {
    const signer = await recoverSigner(digest, vote)
    const weight = signer && unused.get(signer)
    if (!signer || weight === undefined) {
      throw new DelayProofError(
        'block',
        `Vote ${index} is repeated, or not a validator's vote for the block.`,
      )
    }
    unused.delete(signer)
    signed += weight
  }
  if (!isQuorum(set, signed)) {
    throw new DelayProofError(
      'block',
      `The votes have a weight of ${signed} out of ${set.totalWeight}, which is not a quorum.`,
    )
  }
}

async function checkAcceptances(
  { transaction, acceptances }: DelayProof,
  block: ConsensusHeader,
  { set, terms }: DelayContext,
): Promise<Claim> {
  const insufficient = new DelayProofError(
    'insufficient',
    'The acceptances need more than a third of the stake.',
  )
  if (!acceptances[0]) throw insufficient
  const { sender, nonce, maxFeePerGas, maxCost } = acceptances[0]
  const claim = { txHash: keccak256(transaction), sender, nonce, maxFeePerGas, maxCost }
  const signers = new Set<Address>()
  for (const [index, acceptance] of acceptances.entries()) {
    if (signers.has(acceptance.signer) || !(await isAuthentic(acceptance, claim, set))) {
      throw new DelayProofError(
        'acceptance',
        `Acceptance ${index} is repeated, or not a validator's acceptance of the transaction.`,
      )
    }
    signers.add(acceptance.signer)
    if (!isOverdue(acceptance, block, terms)) {
      throw new DelayProofError(
        'premature',
        `The block must be at least ${terms.delay} seconds and ${terms.delayBlocks} blocks after acceptance ${index}.`,
      )
    }
  }
  if (!areEnough(acceptances, set)) throw insufficient
  return claim
}

/** Throws unless the block's state has the claimed nonce next, and could pay for the transaction. */
export async function checkState(
  proof: Pick<DelayProof, 'execution' | 'accountProof'>,
  claim: Claim,
): Promise<void> {
  const { stateRoot, baseFeePerGas } = decodeHeaderItems(fromRlp(proof.execution) as Hex[])
  const account = await provenAccount(stateRoot, claim.sender, proof.accountProof).catch(() => {
    throw new DelayProofError('block', "The account proof does not match the block's state root.")
  })
  if (account.nonce !== BigInt(claim.nonce)) {
    const cause =
      account.nonce > claim.nonce
        ? 'A block has included or replaced it.'
        : 'Send the earlier nonces first.'
    throw new DelayProofError(
      'nonce',
      `The transaction has nonce ${claim.nonce}, but the sender's next nonce is ${account.nonce}. ${cause}`,
    )
  }
  if (account.balance < BigInt(claim.maxCost) || baseFeePerGas > BigInt(claim.maxFeePerGas)) {
    throw new DelayProofError(
      'cannot-pay',
      `The transaction cannot pay with a balance of ${account.balance} wei and a base fee of ${baseFeePerGas} wei. Fund the sender or raise maxFeePerGas.`,
    )
  }
}
