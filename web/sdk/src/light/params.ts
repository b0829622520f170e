/** Readers for the parameters of the caller's requests. */
import { type Address, type Hex, InvalidParamsRpcError } from 'viem'
import type { BlockReference } from './chain.js'
import { UnverifiableRequestError } from './errors.js'
import * as parse from './parse.js'

/** Applies a reader of responses to a parameter, whose faults are the caller's and not the RPC's. */
export function param<T>(
  read: (value: unknown, name: string) => T,
  value: unknown,
  name: string,
): T {
  try {
    return read(value, name)
  } catch {
    throw new InvalidParamsRpcError(new Error(`The parameter "${name}" is missing or malformed.`))
  }
}

/** Reads a tag, a number, a hash or an object of EIP-1898. */
export function blockParam(value: unknown = 'latest'): BlockReference {
  // ANDE has no pending block: except in a call, nodes treat that tag as the latest block.
  if (value === 'latest' || value === 'pending') return 'latest'
  if (value === 'safe' || value === 'finalized') return value
  if (value === 'earliest') return { height: 0n }
  const { blockHash, blockNumber = value } = Object(value) as parse.Json
  const hash = typeof value === 'string' && value.length === 66 ? value : blockHash
  if (hash !== undefined) return { hash: param(parse.hash, hash, 'block') }
  return { height: param((number, name) => parse.uint(number, name, 64), blockNumber, 'block') }
}

/** The newest hard fork of a chain whose headers are those of Prague or later. */
export type Fork = 'prague' | 'osaka'

export interface CallParams {
  from: Address | undefined
  /** Without it, `data` runs as the code of a creation. */
  to: Address | undefined
  data: Hex
  value: bigint
}

/** Reads the call of `eth_call`. Fields that the local EVM would ignore are rejected. */
export function callParam(value: unknown, overrides: unknown[]): CallParams {
  const {
    from,
    to,
    input,
    data = input,
    value: amount,
    ...rest
  } = param(parse.record, value, 'call')
  if ([...Object.values(rest), ...overrides].some((field) => field != null)) {
    throw new UnverifiableRequestError(
      'eth_call',
      'a call with overrides, or with other fields than "from", "to", "data" and "value"',
    )
  }
  return {
    from: from == null ? undefined : param(parse.address, from, 'from'),
    to: to == null ? undefined : param(parse.address, to, 'to'),
    data: param(parse.bytes, data ?? '0x', 'data'),
    value: param(parse.uint, amount ?? 0, 'value'),
  }
}
