/** Consensus headers and their certificates, as docs/spec/formats.md specifies them. */
import {
  type Address,
  type Hash,
  type Hex,
  concat,
  fromRlp,
  hashStruct,
  keccak256,
  recoverAddress,
  slice,
} from 'viem'
import { VerificationError } from './errors.js'
import * as parse from './parse.js'

/** Maximum number of members of a validator set. */
export const MAX_VALIDATORS = 256
const MAX_HEADER_BYTES = 256
const HEADER_VERSION = '0x01'
const HEADER_FIELDS = 11
const PRECOMMIT = 2
/** Half of the order of secp256k1. A higher `s` is the malleable twin of another signature. */
const MAX_S = 0x7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0n

const types = {
  Vote: [
    { name: 'l2ChainId', type: 'uint64' },
    { name: 'era', type: 'uint32' },
    { name: 'epoch', type: 'uint64' },
    { name: 'height', type: 'uint64' },
    { name: 'round', type: 'uint32' },
    { name: 'kind', type: 'uint8' },
    { name: 'blockHash', type: 'bytes32' },
  ],
} as const

export interface ConsensusHeader {
  bytes: Hex
  blockHash: Hash
  l2ChainId: bigint
  era: number
  epoch: bigint
  height: bigint
  skip: number
  parentHash: Hash
  proposer: Address
  timestampMs: bigint
  /** The hash that `eth_*` shows for the block. */
  executionHash: Hash
}

export interface Certificate {
  header: ConsensusHeader
  round: number
  signatures: { signer: Address; signature: Hex }[]
}

/** The validator set of one epoch in one era, as L1 has frozen it. */
export interface ValidatorSet {
  l2ChainId: bigint
  era: number
  epoch: bigint
  epochLength: bigint
  domainSeparator: Hash
  /** Weights by signer, in lower case. */
  weights: ReadonlyMap<Address, bigint>
  totalWeight: bigint
  quorumNum: bigint
  quorumDen: bigint
}

/** Decodes `0x01 ‖ header`. */
export function decodeHeader(value: unknown): ConsensusHeader {
  const bytes = parse.bytes(value, 'header', MAX_HEADER_BYTES)
  let fields: unknown[]
  try {
    fields = parse.list(fromRlp(slice(bytes, 1)), 'header', HEADER_FIELDS)
  } catch {
    throw parse.malformed('header')
  }
  if (!bytes.startsWith(HEADER_VERSION)) throw parse.malformed('header')
  const integer = (index: number, size: number) =>
    parse.fromRlpInteger(parse.bytes(fields[index], 'header', size))
  return {
    bytes,
    blockHash: keccak256(bytes),
    l2ChainId: integer(0, 8),
    era: Number(integer(1, 4)),
    epoch: integer(2, 8),
    height: integer(3, 8),
    skip: Number(integer(4, 4)),
    parentHash: parse.hash(fields[5], 'header'),
    proposer: parse.address(fields[6], 'header'),
    timestampMs: integer(7, 8),
    executionHash: parse.hash(fields[10], 'header'),
  }
}

/** Reads a response of `ande_getCertificate`. Its other members only repeat the header. */
export function parseCertificate(response: parse.Json): Certificate {
  return {
    header: decodeHeader(response.headerBytes),
    round: Number(parse.uint(parse.record(response.vote, 'vote').round, 'round', 32)),
    signatures: parse.list(response.signatures, 'signatures', MAX_VALIDATORS).map((value) => {
      const { signer, signature } = parse.record(value, 'signatures')
      return {
        signer: parse.address(signer, 'signer'),
        signature: parse.fixedBytes(signature, 'signature', 65),
      }
    }),
  }
}

/** The EIP-712 digest of a struct in the domain of votes. */
export function signingDigest(domainSeparator: Hash, structHash: Hash): Hash {
  return keccak256(concat(['0x1901', domainSeparator, structHash]))
}

/** The digest of a precommit. It binds the header's chain, era, epoch, height and hash. */
export function voteDigest(domainSeparator: Hash, header: ConsensusHeader, round: number): Hash {
  const data = { ...header, round, kind: PRECOMMIT }
  return signingDigest(domainSeparator, hashStruct({ types, primaryType: 'Vote', data }))
}

/** Recovers the signer of `r ‖ s ‖ v` in lower case, or nothing from a non-canonical signature. */
export async function recoverSigner(digest: Hash, signature: Hex): Promise<Address | undefined> {
  const [s, v] = [BigInt(slice(signature, 32, 64)), Number(slice(signature, 64))]
  if (s > MAX_S || (v !== 27 && v !== 28)) return undefined
  const signer = await recoverAddress({ hash: digest, signature }).catch(() => undefined)
  return signer?.toLowerCase() as Address | undefined
}

export function isQuorum(set: ValidatorSet, weight: bigint): boolean {
  return weight * set.quorumDen > set.totalWeight * set.quorumNum
}

/** Throws unless a quorum of `set` has signed the header. The caller checks the proposer. */
export async function verifyCertificate(
  certificate: Certificate,
  set: ValidatorSet,
): Promise<void> {
  const { header, round, signatures } = certificate
  const invalid = (fault: string) =>
    new VerificationError('certificate', `Block ${header.height} is not certified: ${fault}.`)
  if (header.l2ChainId !== set.l2ChainId) throw invalid(`it belongs to chain ${header.l2ChainId}`)
  if (header.era !== set.era) throw invalid(`its era is not the validator set's`)
  if (header.epoch !== set.epoch || header.epoch !== header.height / set.epochLength) {
    throw invalid('its epoch is not that of its height')
  }
  const digest = voteDigest(set.domainSeparator, header, round)
  let [signed, previous] = [0n, '']
  for (const { signer, signature } of signatures) {
    const weight = set.weights.get(signer)
    if (weight === undefined) throw invalid(`${signer} is not in the validator set on L1`)
    if (signer <= previous) throw invalid('its signers are not in strictly ascending order')
    if ((await recoverSigner(digest, signature)) !== signer) {
      throw invalid(`the signature of ${signer} is invalid`)
    }
    signed += weight
    previous = signer
  }
  if (!isQuorum(set, signed)) {
    throw invalid(`a weight of ${signed} out of ${set.totalWeight} is not a quorum`)
  }
}
