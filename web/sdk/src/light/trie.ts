import { MerklePatriciaTrie, verifyMerkleProof } from '@ethereumjs/mpt'
import { type Hash, type Hex, bytesToHex, hexToBytes, keccak256, toRlp } from 'viem'
import * as parse from './parse.js'

/** A path has at most one node for each of a key's 64 nibbles, and a leaf. */
const MAX_PROOF_NODES = 65
/** A full branch node has 532 bytes. */
const MAX_NODE_BYTES = 1024

export const EMPTY_ROOT: Hash = keccak256(toRlp('0x'))

export function parseProof(value: unknown, name: string): Hex[] {
  const nodes = parse.list(value, name, MAX_PROOF_NODES)
  return nodes.map((node) => parse.bytes(node, name, MAX_NODE_BYTES))
}

/** Returns the value that a state or storage trie has for `key`, or nothing if it has none. */
export async function provenValue(
  root: Hash,
  key: Hex,
  proof: readonly Hex[],
  name: string,
): Promise<Hex | undefined> {
  if (root === EMPTY_ROOT) return undefined
  const nodes = proof.map((node) => hexToBytes(node))
  const options = { root: hexToBytes(root) }
  const value = await verifyMerkleProof(keccak256(key, 'bytes'), nodes, options).catch(() => {
    throw parse.mismatch(name)
  })
  return value ? bytesToHex(value) : undefined
}

/** The root of a block's transactions or receipts, which are keyed by their index. */
export async function listRoot(items: readonly Hex[]): Promise<Hash> {
  const trie = new MerklePatriciaTrie()
  for (const [index, item] of items.entries()) {
    await trie.put(toRlp(parse.toRlpInteger(index), 'bytes'), hexToBytes(item))
  }
  return bytesToHex(trie.root())
}
