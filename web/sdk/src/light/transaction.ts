/** Turns a transaction's JSON back into the bytes that were signed, and derives the rest from them. */
import {
  type Address,
  type Hash,
  type Hex,
  concat,
  keccak256,
  numberToHex,
  recoverAddress,
  toRlp,
} from 'viem'
import type { ExecutionHeader } from './header.js'
import * as parse from './parse.js'

/** No list in a block has more entries than the block has room for addresses. */
const MAX_ENTRIES = parse.MAX_BLOCK_BYTES / 20

type Rlp = Hex | Rlp[]

/** A value in JSON and in RLP. */
interface Field {
  json: unknown
  rlp: Rlp
}
type Reader = (value: unknown, name: string) => Field
type Layout = Record<string, Reader>

const integer: Reader = (value, name) => {
  const json = parse.quantity(value, name)
  return { json, rlp: parse.toRlpInteger(json) }
}

function string(read: (value: unknown, name: string) => Hex): Reader {
  return (value, name) => {
    const json = read(value, name)
    return { json, rlp: json }
  }
}

function array(read: Reader): Reader {
  return (value, name) => {
    const items = parse.list(value, name, MAX_ENTRIES).map((item) => read(item, name))
    return { json: items.map(({ json }) => json), rlp: items.map(({ rlp }) => rlp) }
  }
}

function struct(
  layout: Layout,
): (value: unknown, name: string) => { json: parse.Json; rlp: Rlp[] } {
  return (value, name) => {
    const source = parse.record(value, name)
    const fields = Object.entries(layout).map(([key, read]) => ({ key, ...read(source[key], key) }))
    const json = Object.fromEntries(fields.map((field) => [field.key, field.json]))
    return { json, rlp: fields.map(({ rlp }) => rlp) }
  }
}

const address = string(parse.address)
const recipient: Reader = (value, name) =>
  value == null ? { json: null, rlp: '0x' } : address(value, name)
const call = { gas: integer, to: recipient, value: integer, input: string(parse.bytes) }
const prefix = { chainId: integer, nonce: integer }
const fees = { maxPriorityFeePerGas: integer, maxFeePerGas: integer }
const signature = { yParity: integer, r: integer, s: integer }
const accessList = array(struct({ address, storageKeys: array(string(parse.hash)) }))
const authorizationList = array(struct({ chainId: integer, address, nonce: integer, ...signature }))

/** The fields of each type of transaction, in RLP order. The last three are the signature. */
const LAYOUTS: Record<Hex, Layout> = {
  '0x0': { nonce: integer, gasPrice: integer, ...call, v: integer, r: integer, s: integer },
  '0x1': { ...prefix, gasPrice: integer, ...call, accessList, ...signature },
  '0x2': { ...prefix, ...fees, ...call, accessList, ...signature },
  '0x4': { ...prefix, ...fees, ...call, accessList, authorizationList, ...signature },
}

/** The JSON members that the signature covers or consists of. */
type SignedFields = Record<'type' | 'nonce' | 'v' | 'r' | 's', Hex> &
  Partial<Record<'chainId' | 'gasPrice' | 'maxFeePerGas' | 'maxPriorityFeePerGas', Hex>> & {
    to: Address | null
  }

export interface Transaction {
  fields: SignedFields
  /** The transaction in the form of EIP-2718. */
  raw: Hex
  hash: Hash
  /** The transaction as an item of a block's RLP. */
  item: Rlp
  /** Recovers the sender, which takes about a millisecond. */
  sender(): Promise<Address>
}

/** Prefixes an RLP list with its EIP-2718 type, unless that is the legacy type. */
export function envelope(type: Hex, items: Rlp[]): Hex {
  return concat([parse.toRlpInteger(type), toRlp(items)])
}

export function parseTransaction(value: unknown): Transaction {
  const type = parse.quantity(parse.record(value, 'transaction').type, 'type')
  const layout = LAYOUTS[type]
  if (!layout) throw parse.malformed('type')
  const { json, rlp } = struct(layout)(value, 'transaction')
  const fields = { v: json.yParity, ...json, type } as SignedFields
  const unsigned = rlp.slice(0, -3)
  const v = BigInt(fields.v)
  // A legacy transaction has its chain id in `v`, by EIP-155, unless it predates that.
  if (type === '0x0' && v >= 35n) {
    fields.chainId = numberToHex((v - 35n) / 2n)
    unsigned.push(parse.toRlpInteger(fields.chainId), '0x', '0x')
  }
  const yParity = Number((type === '0x0' ? v + 1n : v) % 2n)
  const raw = envelope(type, rlp)
  const sender = async () => {
    const hash = keccak256(envelope(type, unsigned))
    const signer = await recoverAddress({
      hash,
      signature: { r: fields.r, s: fields.s, yParity },
    }).catch(() => {
      throw parse.malformed('signature')
    })
    return signer.toLowerCase() as Address
  }
  return { fields, raw, hash: keccak256(raw), item: type === '0x0' ? rlp : raw, sender }
}

/** The price of gas in a block, or the highest possible price for a pending transaction. */
export function effectiveGasPrice({ fields }: Transaction, header?: ExecutionHeader): Hex {
  const cap = BigInt(fields.maxFeePerGas ?? fields.gasPrice ?? 0)
  if (!header || !fields.maxPriorityFeePerGas) return numberToHex(cap)
  const price = BigInt(header.baseFeePerGas) + BigInt(fields.maxPriorityFeePerGas)
  return numberToHex(price < cap ? price : cap)
}

/** The members that locate a transaction, a receipt or a log. */
export function location(header: ExecutionHeader, index: number): parse.Json {
  return {
    blockHash: header.hash,
    blockNumber: header.number,
    blockTimestampMs: header.timestampMs,
    transactionIndex: numberToHex(index),
  }
}

/** The JSON of a transaction in a block, or of a pending transaction. */
export async function transactionJson(
  transaction: Transaction,
  position?: { header: ExecutionHeader; index: number },
): Promise<parse.Json> {
  return {
    ...structuredClone(transaction.fields),
    hash: transaction.hash,
    from: await transaction.sender(),
    gasPrice: effectiveGasPrice(transaction, position?.header),
    ...(position
      ? { ...location(position.header, position.index), blockTimestamp: position.header.timestamp }
      : { blockHash: null, blockNumber: null, transactionIndex: null }),
  }
}
