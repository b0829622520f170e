/** Signed receipts and proofs of delay. See docs/developers/light-client.md. */
export type { DelayTerms } from './acceptance.js'
export { type WaitForDelayProofParameters, getAcceptances, waitForDelayProof } from './build.js'
export { DelayProofError, type DelayProofFailure } from './errors.js'
export { type Acceptance, type DelayProof, parseDelayProof, serializeDelayProof } from './proof.js'
export { type SponsorParameters, forceWithProof, getDelayContext } from './sponsor.js'
export { type DelayContext, type ProvenDelay, verifyDelayProof } from './verify.js'
