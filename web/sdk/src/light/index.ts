/** A light client that trusts only L1. See docs/developers/light-client.md. */
export {
  LightClientConfigError,
  UnverifiableRequestError,
  VerificationError,
  type VerificationFailure,
} from './errors.js'
export type { L1Finality } from './l1.js'
export type { Fork } from './params.js'
export { type LightClientOptions, light } from './transport.js'
