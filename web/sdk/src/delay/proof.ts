/** The proof file of docs/spec/delay-proofs.md, which `ande tx` also reads and writes. */
import type { Address, Hash, Hex } from 'viem'
import { MAX_VALIDATORS } from '../light/certificate.js'
import * as parse from '../light/parse.js'
import { parseProof } from '../light/trie.js'
import { DelayProofError, rethrowAs } from './errors.js'

export const PROOF_VERSION = 1
const MAX_FILE_BYTES = 1 << 20

/** A validator's signed receipt for a pending transaction, as `ande_getAcceptances` returns it. */
export interface Acceptance {
  l2ChainId: number
  era: number
  /** The validator's latest block when it signed. */
  height: number
  /** The validator's clock when it signed. */
  timestampMs: number
  txHash: Hash
  sender: Address
  nonce: number
  maxFeePerGas: Hex
  /** The gas limit times `maxFeePerGas`, plus the value. */
  maxCost: Hex
  signer: Address
  signature: Hex
}

/** Proof that validators accepted a transaction, and that a later block had not included it. */
export interface DelayProof {
  version: typeof PROOF_VERSION
  l1ChainId: number
  consensus: Address
  transaction: Hex
  acceptances: Acceptance[]
  /** The consensus header of the later block. */
  header: Hex
  /** The RLP of that block's Ethereum header. */
  execution: Hex
  round: number
  votes: Hex[]
  accountProof: Hex[]
}

/** Reads an untrusted proof file. `verifyDelayProof` checks its content. */
export function parseDelayProof(text: string): DelayProof {
  if (text.length > MAX_FILE_BYTES) {
    throw new DelayProofError('malformed', `A proof file has at most ${MAX_FILE_BYTES} bytes.`)
  }
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch {
    throw new DelayProofError('malformed', 'The proof file is not JSON.')
  }
  return checkedProof(json)
}

/** Returns the text of the proof file. */
export function serializeDelayProof(proof: DelayProof): string {
  return `${JSON.stringify(checkedProof(proof), null, 2)}\n`
}

/** Returns a canonical copy of a value that has the form of a proof. */
export function checkedProof(value: unknown): DelayProof {
  try {
    const json = parse.record(value, 'proof')
    if (json.version !== PROOF_VERSION) {
      throw new DelayProofError(
        'malformed',
        `The file is not a proof of version ${PROOF_VERSION}. If it is a newer proof, update the SDK.`,
      )
    }
    return {
      version: PROOF_VERSION,
      l1ChainId: integer(json.l1ChainId, 'l1ChainId'),
      consensus: parse.address(json.consensus, 'consensus'),
      transaction: parse.bytes(json.transaction, 'transaction'),
      acceptances: parseAcceptances(json.acceptances),
      header: parse.bytes(json.header, 'header'),
      execution: parse.bytes(json.execution, 'execution'),
      round: integer(json.round, 'round', 32),
      votes: parse
        .list(json.votes, 'votes', MAX_VALIDATORS)
        .map((vote) => parse.fixedBytes(vote, 'votes', 65)),
      accountProof: parseProof(json.accountProof, 'accountProof'),
    }
  } catch (error) {
    rethrowAs('malformed', error)
  }
}

export function parseAcceptances(value: unknown): Acceptance[] {
  return parse.list(value, 'acceptances', MAX_VALIDATORS).map((entry) => {
    const json = parse.record(entry, 'acceptances')
    return {
      l2ChainId: integer(json.l2ChainId, 'l2ChainId'),
      era: integer(json.era, 'era', 32),
      height: integer(json.height, 'height'),
      timestampMs: integer(json.timestampMs, 'timestampMs'),
      txHash: parse.hash(json.txHash, 'txHash'),
      sender: parse.address(json.sender, 'sender'),
      nonce: integer(json.nonce, 'nonce'),
      maxFeePerGas: parse.quantity(json.maxFeePerGas, 'maxFeePerGas'),
      maxCost: parse.quantity(json.maxCost, 'maxCost'),
      signer: parse.address(json.signer, 'signer'),
      signature: parse.fixedBytes(json.signature, 'signature', 65),
    }
  })
}

function integer(value: unknown, name: string, bits = 64): number {
  if (typeof value !== 'number') throw parse.malformed(name)
  return Number(parse.uint(value, name, bits))
}
