/** The rules for acceptances, which the builder and the verifier of proofs share. */
import { type Hash, hashStruct } from 'viem'
import {
  type ConsensusHeader,
  type ValidatorSet,
  recoverSigner,
  signingDigest,
} from '../light/certificate.js'
import type { Acceptance } from './proof.js'

const types = {
  Acceptance: [
    { name: 'l2ChainId', type: 'uint64' },
    { name: 'era', type: 'uint32' },
    { name: 'height', type: 'uint64' },
    { name: 'timestampMs', type: 'uint64' },
    { name: 'txHash', type: 'bytes32' },
    { name: 'sender', type: 'address' },
    { name: 'nonce', type: 'uint64' },
    { name: 'maxFeePerGas', type: 'uint256' },
    { name: 'maxCost', type: 'uint256' },
  ],
} as const

const CLAIM_FIELDS = ['txHash', 'sender', 'nonce', 'maxFeePerGas', 'maxCost'] as const

/** The facts about the transaction, which all acceptances of a proof share. */
export type Claim = Pick<Acceptance, (typeof CLAIM_FIELDS)[number]>

/** The terms of a chain's `AndeSponsor` that decide whether a proof is valid. */
export interface DelayTerms {
  /** Minimum number of seconds between an acceptance and the later block. */
  delay: number
  /** Minimum number of heights between an acceptance and the later block. */
  delayBlocks: number
  /** Number of seconds for which a block can serve as the later block. */
  maxAge: number
}

export function acceptanceDigest(
  domainSeparator: Hash,
  acceptance: Omit<Acceptance, 'signer' | 'signature'>,
): Hash {
  const data = {
    ...acceptance,
    l2ChainId: BigInt(acceptance.l2ChainId),
    height: BigInt(acceptance.height),
    timestampMs: BigInt(acceptance.timestampMs),
    nonce: BigInt(acceptance.nonce),
    maxFeePerGas: BigInt(acceptance.maxFeePerGas),
    maxCost: BigInt(acceptance.maxCost),
  }
  return signingDigest(domainSeparator, hashStruct({ types, primaryType: 'Acceptance', data }))
}

/** Whether a member of `set` has signed the claim for the set's chain and era. */
export async function isAuthentic(
  acceptance: Acceptance,
  claim: Claim,
  set: ValidatorSet,
): Promise<boolean> {
  const { l2ChainId, era, signer, signature } = acceptance
  return (
    BigInt(l2ChainId) === set.l2ChainId &&
    era === set.era &&
    set.weights.has(signer) &&
    CLAIM_FIELDS.every((name) => acceptance[name] === claim[name]) &&
    (await recoverSigner(acceptanceDigest(set.domainSeparator, acceptance), signature)) === signer
  )
}

/** Whether the block is late enough after the acceptance. */
export function isOverdue(
  acceptance: Acceptance,
  block: ConsensusHeader,
  terms: DelayTerms,
): boolean {
  return (
    block.timestampMs >= acceptance.timestampMs + terms.delay * 1000 &&
    block.height >= acceptance.height + terms.delayBlocks
  )
}

/** Whether acceptances of different members have more than a third of the weight. */
export function areEnough(acceptances: readonly Acceptance[], set: ValidatorSet): boolean {
  const signed = acceptances.reduce((sum, { signer }) => sum + (set.weights.get(signer) ?? 0n), 0n)
  return 3n * signed > set.totalWeight
}
