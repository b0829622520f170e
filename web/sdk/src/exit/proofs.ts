import { encodeAbiParameters, keccak256, toHex, zeroHash } from 'viem'
import type { Address, Hash, Hex } from 'viem'
import { getProof } from 'viem/actions'
import type { L2Client } from '../chain.js'
import { AndeError, explainError } from '../errors.js'

const REBUILD =
  'Use a node that keeps that block, or rebuild the chain with `ande bridge exit --from-l1`.'

/** The exit block, and a node that has its state. */
export type ExitSource = { l2Client: L2Client; blockNumber: bigint; stateRoot: Hash }

export type Proven = {
  balance: bigint
  nonce: number
  hasCode: boolean
  /** The value of the slot, or 0 without one. */
  value: bigint
  proof: { account: Hex[]; slot: Hex[] }
}

/** Returns the storage slot of a key in the Solidity mapping at `slot`. */
export function mappingSlot(key: bigint | Address, slot: bigint): bigint {
  const words = [{ type: 'uint256' }, { type: 'uint256' }] as const
  return BigInt(keccak256(encodeAbiParameters(words, [BigInt(key), slot])))
}

/** Proves an account, and optionally a slot, in the exit state. */
export async function prove(
  { l2Client, blockNumber, stateRoot }: ExitSource,
  address: Address,
  key?: bigint,
): Promise<Proven> {
  // Without a ready record, the contract treats the state as empty.
  if (stateRoot === zeroHash) {
    return { balance: 0n, nonce: 0, hasCode: false, value: 0n, proof: { account: [], slot: [] } }
  }
  const storageKeys = key === undefined ? [] : [toHex(key, { size: 32 })]
  const { accountProof, balance, nonce, codeHash, storageProof } = await getProof(l2Client, {
    address,
    storageKeys,
    blockNumber,
  }).catch((cause: unknown) => {
    if (explainError(cause).kind === 'unreachable') throw explainError(cause)
    const message = `The node cannot prove block ${blockNumber}. ${REBUILD}`
    throw new AndeError('not-possible', message, { cause })
  })
  if (keccak256(accountProof[0] ?? '0x') !== stateRoot) {
    const message = `The node's block ${blockNumber} is not the bridge's exit block. ${REBUILD}`
    throw new AndeError('not-possible', message)
  }
  // Nodes differ in the code hash that they report for an account that does not exist.
  const hasCode = codeHash !== zeroHash && codeHash !== keccak256('0x')
  const { value = 0n, proof: slot = [] } = storageProof[0] ?? {}
  return { balance, nonce, hasCode, value, proof: { account: accountProof, slot } }
}
