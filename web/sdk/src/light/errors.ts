import { BaseError } from 'viem'

/** The check that a response of the RPC failed. */
export type VerificationFailure =
  /** The response does not have the expected form, or exceeds a size limit. */
  | 'malformed'
  /** The block is not certified by the validator set that L1 names. */
  | 'certificate'
  /** The block's era has not begun on L1, or a later era has reorged the block out. */
  | 'era'
  /** The block is not the one that L1 has settled at its height. */
  | 'settlement'
  /** The head is too old. */
  | 'stale'
  /** The head is below a block that this client or L1 has already seen. */
  | 'behind'
  /** The data contradicts a certified block. */
  | 'mismatch'
  /** The RPC did not return data that must exist. */
  | 'withheld'

/** The RPC's response failed verification. The RPC is dishonest, faulty or behind. */
export class VerificationError extends BaseError {
  readonly reason: VerificationFailure
  /** The message without its remedy. */
  readonly fault: string

  constructor(
    reason: VerificationFailure,
    fault: string,
    remedy = 'Use another RPC endpoint for the rollup.',
  ) {
    super(`${fault} ${remedy}`, { name: 'VerificationError' })
    this.reason = reason
    this.fault = fault
  }
}

/** The light client has no way to verify a request, and did not send it. */
export class UnverifiableRequestError extends BaseError {
  /** JSON-RPC's "method not supported", on which viem falls back to other methods. */
  readonly code = -32004

  constructor(method: string, subject = method) {
    super(
      `The light client cannot verify ${subject}. To accept the RPC's response without verification, list "${method}" in allowUnverified.`,
      { name: 'UnverifiableRequestError' },
    )
  }
}

/** The light client's options contradict each other or L1. */
export class LightClientConfigError extends BaseError {
  constructor(message: string) {
    super(message, { name: 'LightClientConfigError' })
  }
}
