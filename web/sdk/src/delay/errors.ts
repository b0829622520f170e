import { BaseError } from 'viem'
import { VerificationError } from '../light/errors.js'

/** The check of docs/spec/delay-proofs.md that a proof failed. */
export type DelayProofFailure =
  /** The file is not a proof of a known version. */
  | 'malformed'
  /** The proof is for another L1, contract or rollup. */
  | 'wrong-chain'
  /** The block is inconsistent, of another era, or not certified. */
  | 'block'
  /** The block is too old. A newer block can use the same acceptances. */
  | 'expired'
  /** An acceptance is forged, repeated or for another transaction. */
  | 'acceptance'
  /** The acceptances have at most a third of the stake. */
  | 'insufficient'
  /** The block follows an acceptance too soon. */
  | 'premature'
  /** The sender's next nonce is not the transaction's, usually because a block has included it. */
  | 'nonce'
  /** The sender's balance or the transaction's fee cap is too low at the block. */
  | 'cannot-pay'
  /** The sponsor has already paid for this sender and nonce. */
  | 'repeated'
  /** The queue's fee exceeds the sponsor's limits or its pot. */
  | 'not-covered'

/** A proof of delay is invalid, or cannot be built. */
export class DelayProofError extends BaseError {
  readonly reason: DelayProofFailure

  constructor(reason: DelayProofFailure, message: string) {
    super(message, { name: 'DelayProofError' })
    this.reason = reason
  }
}

/** Rethrows an error of the light client's readers as a fault of the proof. */
export function rethrowAs(reason: DelayProofFailure, error: unknown): never {
  if (!(error instanceof VerificationError)) throw error
  throw new DelayProofError(reason, `The proof of delay is invalid. ${error.fault}`)
}
