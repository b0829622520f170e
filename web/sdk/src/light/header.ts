/** The Ethereum header of a block, in its JSON and RLP forms. */
import { type Hex, toRlp } from 'viem'
import * as parse from './parse.js'

/** The fields in RLP order. Prague added `requestsHash` after them. */
const FIELDS = {
  parentHash: parse.hash,
  sha3Uncles: parse.hash,
  miner: parse.address,
  stateRoot: parse.hash,
  transactionsRoot: parse.hash,
  receiptsRoot: parse.hash,
  logsBloom: bloom,
  difficulty: parse.quantity,
  number: parse.quantity,
  gasLimit: parse.quantity,
  gasUsed: parse.quantity,
  timestamp: parse.quantity,
  extraData: parse.bytes,
  mixHash: parse.hash,
  nonce: (value: unknown, name: string) => parse.fixedBytes(value, name, 8),
  baseFeePerGas: parse.quantity,
  withdrawalsRoot: parse.hash,
  blobGasUsed: parse.quantity,
  excessBlobGas: parse.quantity,
  parentBeaconBlockRoot: parse.hash,
}

export type HeaderFields = Record<keyof typeof FIELDS, Hex> & { requestsHash?: Hex }

/** A header whose hash belongs to a proven block. */
export type ExecutionHeader = HeaderFields & { hash: Hex; timestampMs: Hex }

export function bloom(value: unknown, name: string): Hex {
  return parse.fixedBytes(value, name, 256)
}

/** Reads the header's fields from a block in JSON. */
export function parseHeader(block: parse.Json): HeaderFields {
  const entries = Object.entries(FIELDS).map(([name, read]) => [name, read(block[name], name)])
  const fields = Object.fromEntries(entries) as HeaderFields
  if (block.requestsHash != null)
    fields.requestsHash = parse.hash(block.requestsHash, 'requestsHash')
  return fields
}

/** The items of the header's RLP list. */
export function headerItems(header: HeaderFields): Hex[] {
  const items = Object.entries(FIELDS).map(([name, read]) => {
    const value = header[name as keyof typeof FIELDS]
    return read === parse.quantity ? parse.toRlpInteger(value) : value
  })
  return header.requestsHash ? [...items, header.requestsHash] : items
}

export function encodeHeader(header: HeaderFields): Hex {
  return toRlp(headerItems(header))
}

/** Reads the fields of a header from its RLP, whose hash the caller has verified. */
export function decodeHeaderItems(items: readonly Hex[]): {
  stateRoot: Hex
  baseFeePerGas: bigint
} {
  const item = (name: keyof typeof FIELDS) => items[Object.keys(FIELDS).indexOf(name)]
  return {
    stateRoot: parse.hash(item('stateRoot'), 'stateRoot'),
    baseFeePerGas: parse.fromRlpInteger(parse.bytes(item('baseFeePerGas'), 'baseFeePerGas', 32)),
  }
}
