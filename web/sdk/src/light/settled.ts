/**
 * Proves a settled block without signatures. L1 has the hash of each batch's header, that header has
 * the hash of the batch's last block, and each block has the hash of its parent.
 */
import { type Hash, encodeAbiParameters, getAbiItem, keccak256, numberToHex } from 'viem'
import { sequencerCoordinatorAbi } from '../generated/abis.js'
import type { Cache } from './cache.js'
import { type ConsensusHeader, decodeHeader } from './certificate.js'
import { VerificationError } from './errors.js'
import type { L1Reader, L1View } from './l1.js'
import * as parse from './parse.js'

const BATCH_VERSION = 1
/** Number of headers that are requested concurrently. */
const PAGE = 32n

interface Batch {
  batchIndex: bigint
  startHeight: bigint
  endHeight: bigint
  lastBlockHash: Hash
  contentHash: Hash
}

/**
 * Returns the header that L1 has accepted at `height`, which is at most the view's tip. `proven`
 * holds the view's headers by height: the walk starts at the nearest one, and adds those it passes.
 */
export async function settledHeader(
  rpc: parse.Rpc,
  l1: L1Reader,
  view: L1View,
  height: bigint,
  proven?: Cache<ConsensusHeader>,
): Promise<ConsensusHeader> {
  const batch = await findBatch(rpc, view.tip.batchIndex, height)
  if (batch.contentHash !== (await l1.batchHash(view, batch.batchIndex))) {
    throw new VerificationError('settlement', `The RPC's batch ${batch.batchIndex} is not on L1.`)
  }
  let start = height
  while (start < batch.endHeight && !proven?.peek(`${start + 1n}`)) start++
  const child = start < batch.endHeight ? await proven?.peek(`${start + 1n}`) : undefined
  let expected = child?.parentHash ?? batch.lastBlockHash
  for (let top = start; ; top -= PAGE) {
    const length = Number(top - height < PAGE ? top - height + 1n : PAGE)
    const page = Array.from({ length }, (_, index) => fetchHeader(rpc, top - BigInt(index)))
    for (const header of await Promise.all(page)) {
      if (header.blockHash !== expected) throw notSettled(header.height)
      if (header.height === height) return header
      void proven?.get(`${header.height}`, async () => header)
      expected = header.parentHash
    }
  }
}

export function notSettled(height: bigint): VerificationError {
  return new VerificationError('settlement', `L1 has settled another block at height ${height}.`)
}

async function fetchHeader(rpc: parse.Rpc, height: bigint): Promise<ConsensusHeader> {
  const response = await rpc('ande_getCertificate', numberToHex(height))
  return decodeHeader(parse.required(response, `the header of block ${height}`).headerBytes)
}

/** Binary search for the batch with a height, starting at the last batch. The result is unverified. */
async function findBatch(rpc: parse.Rpc, lastIndex: bigint, height: bigint): Promise<Batch> {
  // A node that is behind L1 lacks the last batch, so the search then starts at the node's newest.
  let batch = (await fetchBatch(rpc, numberToHex(lastIndex))) ?? (await fetchBatch(rpc, 'latest'))
  let [low, high] = [1n, batch && batch.batchIndex < lastIndex ? batch.batchIndex : lastIndex]
  for (let index = high; ; batch = await fetchBatch(rpc, numberToHex(index))) {
    // A node prunes its oldest batches first.
    if (!batch || batch.endHeight < height) low = index + 1n
    else if (batch.startHeight > height) high = index - 1n
    else return batch
    if (low > high) throw parse.withheld(`a batch with block ${height}`)
    index = (low + high) / 2n
  }
}

async function fetchBatch(rpc: parse.Rpc, id: string): Promise<Batch | undefined> {
  const response = await rpc('ande_getBatch', id)
  return response === null ? undefined : parseBatch(response)
}

function parseBatch(response: unknown): Batch {
  const json = parse.record(parse.record(response, 'batch').header, 'header')
  const header = {
    version: BATCH_VERSION,
    era: Number(parse.uint(json.era, 'era', 32)),
    epoch: parse.uint(json.epoch, 'epoch', 64),
    batchIndex: parse.uint(json.batchIndex, 'batchIndex', 64),
    startHeight: parse.uint(json.startHeight, 'startHeight', 64),
    endHeight: parse.uint(json.endHeight, 'endHeight', 64),
    term: parse.uint(json.term, 'term', 64),
    forcedUpTo: parse.uint(json.forcedUpTo, 'forcedUpTo', 64),
    txCount: Number(parse.uint(json.txCount, 'txCount', 32)),
    parentBatchHash: parse.hash(json.parentBatchHash, 'parentBatchHash'),
    lastBlockHash: parse.hash(json.lastBlockHash, 'lastBlockHash'),
    stateRoot: parse.hash(json.stateRoot, 'stateRoot'),
    txRoot: parse.hash(json.txRoot, 'txRoot'),
    forcedAcc: parse.hash(json.forcedAcc, 'forcedAcc'),
    skipsHash: parse.hash(json.skipsHash, 'skipsHash'),
    feeRecipient: parse.address(json.feeRecipient, 'feeRecipient'),
  }
  const { inputs } = getAbiItem({ abi: sequencerCoordinatorAbi, name: 'contentHash' })
  return { ...header, contentHash: keccak256(encodeAbiParameters(inputs, [header])) }
}
