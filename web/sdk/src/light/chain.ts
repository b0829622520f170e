/** Decides which blocks belong to the chain, and which block is its head. */
import { type Hash, numberToHex } from 'viem'
import { Cache } from './cache.js'
import {
  type Certificate,
  type ConsensusHeader,
  parseCertificate,
  verifyCertificate,
} from './certificate.js'
import { LightClientConfigError, VerificationError } from './errors.js'
import type { L1Reader, L1View } from './l1.js'
import * as parse from './parse.js'
import { notSettled, settledHeader } from './settled.js'

const CACHED_HEADERS = 1024

export type BlockReference = 'latest' | 'safe' | 'finalized' | { height: bigint } | { hash: Hash }

/** A block that is proven to belong to the chain. The genesis block has no time in milliseconds. */
export interface ProvenBlock {
  height: bigint
  executionHash: Hash
  timestampMs?: bigint
}

/** The maximum age in milliseconds of a head with this timestamp, at the time `nowMs`. */
export type MaxHeadAge = (view: L1View, timestampMs: number, nowMs: number) => Promise<number>

export class CertifiedChain {
  readonly #rpc: parse.Rpc
  readonly #l1: L1Reader
  readonly #chainId: bigint
  readonly #maxHeadAge: MaxHeadAge
  readonly #certified = new Cache<void>(CACHED_HEADERS)
  readonly #settled = new Cache<ConsensusHeader>(CACHED_HEADERS)
  /** The highest verified block. A new era can lower the head, so each era starts afresh. */
  #highest = { era: 0, height: 0n }

  constructor(rpc: parse.Rpc, l1: L1Reader, chainId: number, maxHeadAge: MaxHeadAge) {
    this.#rpc = rpc
    this.#l1 = l1
    this.#chainId = BigInt(chainId)
    this.#maxHeadAge = maxHeadAge
  }

  /** The final state of L1, which must be that of the configured chain. */
  async view(): Promise<L1View> {
    const view = await this.#l1.view()
    if (view.l2ChainId !== this.#chainId) {
      throw new LightClientConfigError(
        `The consensus contract belongs to chain ${view.l2ChainId}, not ${this.#chainId}. Check the options consensus and chainId.`,
      )
    }
    return view
  }

  /** Returns a proven block, or `null` if the RPC denies a block that is not known to exist. */
  async find(reference: BlockReference): Promise<ProvenBlock | null> {
    const view = await this.view()
    if (reference === 'latest') return this.#head(view)
    if (reference === 'finalized') return this.#settledAt(view, view.tip.endHeight)
    if (reference === 'safe') return this.#safe(view)
    const byHash = 'hash' in reference
    if (byHash ? reference.hash === view.genesisHash : reference.height === 0n) return genesis(view)

    const mustExist = !byHash && reference.height <= this.#knownHeight(view)
    const id = byHash ? reference.hash : numberToHex(reference.height)
    const response = await this.#rpc('ande_getCertificate', id)
    if (response === null && !mustExist) return null
    const certificate = parseCertificate(parse.required(response, `block ${id}`))
    const { header } = certificate
    if (byHash ? header.executionHash !== reference.hash : header.height !== reference.height) {
      throw new VerificationError('mismatch', `The RPC returned another block than ${id}.`)
    }
    await this.#verify(view, certificate)
    return header
  }

  /** Returns a proven block that must exist. */
  async get(reference: BlockReference): Promise<ProvenBlock> {
    const block = await this.find(reference)
    if (!block)
      throw new VerificationError('withheld', 'The RPC does not have the requested block.')
    return block
  }

  async #head(view: L1View): Promise<ProvenBlock> {
    // Blocks that concurrent requests verify in the meantime must not count against this response.
    const known = this.#knownHeight(view)
    const response = await this.#rpc('ande_getCertificate', 'latest')
    const receivedAt = Date.now()
    const certificate = parseCertificate(parse.required(response, 'a certified head'))
    const { header } = certificate
    if (header.height < known) {
      throw new VerificationError(
        'behind',
        `The RPC's head ${header.height} is below block ${known}, which is known to exist.`,
      )
    }
    await this.#verify(view, certificate)
    const ageMs = receivedAt - Number(header.timestampMs)
    const maxAgeMs = await this.#maxHeadAge(view, Number(header.timestampMs), receivedAt)
    if (Math.abs(ageMs) > maxAgeMs) {
      throw new VerificationError(
        'stale',
        `The RPC's head ${header.height} is ${Math.abs(ageMs)} ms ${ageMs > 0 ? 'old' : 'in the future'}, and maxHeadAgeMs is ${maxAgeMs}.`,
        'Check your clock and try another RPC endpoint. If the chain has stalled, read at the block tag "finalized".',
      )
    }
    return header
  }

  /** The last block of L1's latest batch. L1 may still reorg that batch out, so it is not cached. */
  async #safe(view: L1View): Promise<ProvenBlock> {
    const latest = await this.#l1.latestView()
    const height = latest.tip.endHeight
    if (height <= view.tip.endHeight) return this.#settledAt(view, height)
    return settledHeader(this.#rpc, this.#l1, latest, height)
  }

  #knownHeight({ era, tip }: L1View): bigint {
    const seen = this.#highest.era === era ? this.#highest.height : 0n
    return seen > tip.endHeight ? seen : tip.endHeight
  }

  async #verify(cachedView: L1View, certificate: Certificate): Promise<void> {
    const { header } = certificate
    const isAhead =
      header.era > cachedView.era || header.epoch > (cachedView.lastFrozenEpoch ?? -1n)
    const view = isAhead ? await this.#l1.refresh() : cachedView
    const { era, height } = header
    const isSettled = height <= view.tip.endHeight
    if (era > view.era) {
      throw new VerificationError(
        'era',
        `Block ${height} is in era ${era}, which L1 has not begun.`,
      )
    }
    if (era < view.era && !isSettled) {
      throw new VerificationError(
        'era',
        `Block ${height} of era ${era} was reorged out by a new era.`,
      )
    }
    // Signatures cannot stand in for the batch: L1 does not punish a quorum that signs a second block
    // in another round.
    if (isSettled) {
      const settled = await this.#settledAt(view, height)
      if (!('blockHash' in settled) || settled.blockHash !== header.blockHash)
        throw notSettled(height)
      return
    }
    await this.#certified.get(header.blockHash, () => this.#verifySignatures(view, certificate))
    if (era > this.#highest.era || (era === this.#highest.era && height > this.#highest.height)) {
      this.#highest = { era, height }
    }
  }

  async #verifySignatures(view: L1View, certificate: Certificate): Promise<void> {
    const { header } = certificate
    const epoch = header.height / view.epochLength
    if (view.lastFrozenEpoch === undefined || epoch > view.lastFrozenEpoch) {
      throw new VerificationError(
        'certificate',
        `L1 has no final validator set for block ${header.height}.`,
        "Check that l1Finality is the chain's setting, or use another RPC endpoint.",
      )
    }
    await verifyCertificate(certificate, await this.#l1.validatorSet(view, epoch))
    if (header.proposer !== (await this.#l1.proposer(view, header))) {
      throw new VerificationError(
        'certificate',
        `Block ${header.height} is not certified: the schedule names another proposer.`,
      )
    }
  }

  async #settledAt(view: L1View, height: bigint): Promise<ConsensusHeader | ProvenBlock> {
    if (height === 0n) return genesis(view)
    return this.#settled.get(`${height}`, () =>
      settledHeader(this.#rpc, this.#l1, view, height, this.#settled),
    )
  }
}

function genesis(view: L1View): ProvenBlock {
  return { height: 0n, executionHash: view.genesisHash }
}
