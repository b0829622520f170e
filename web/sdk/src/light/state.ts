/** Accounts, code and storage, proven against a state root. */
import { type Address, type Hash, type Hex, fromRlp, keccak256, numberToHex } from 'viem'
import type { ExecutionHeader } from './header.js'
import * as parse from './parse.js'
import { EMPTY_ROOT, parseProof, provenValue } from './trie.js'

const EMPTY_CODE_HASH = keccak256('0x')

export interface Account {
  nonce: bigint
  balance: bigint
  storageRoot: Hash
  codeHash: Hash
}

/** Returns the account that `proof` proves. An absent account is empty. */
export async function provenAccount(
  stateRoot: Hash,
  address: Address,
  proof: readonly Hex[],
): Promise<Account> {
  const leaf = await provenValue(stateRoot, address, proof, 'account proof')
  if (!leaf) return { nonce: 0n, balance: 0n, storageRoot: EMPTY_ROOT, codeHash: EMPTY_CODE_HASH }
  const [nonce, balance, storageRoot, codeHash] = fromRlp(leaf) as [Hex, Hex, Hash, Hash]
  return {
    nonce: parse.fromRlpInteger(nonce),
    balance: parse.fromRlpInteger(balance),
    storageRoot,
    codeHash,
  }
}

/** The state after one verified block. */
export class State {
  readonly #rpc: parse.Rpc
  readonly header: ExecutionHeader

  constructor(rpc: parse.Rpc, header: ExecutionHeader) {
    this.#rpc = rpc
    this.header = header
  }

  async account(address: Address): Promise<Account> {
    return (await this.#prove(address, [])).account
  }

  async code(address: Address, account?: Account): Promise<Hex> {
    const { codeHash } = account ?? (await this.account(address))
    if (codeHash === EMPTY_CODE_HASH) return '0x'
    const code = parse.bytes(await this.#rpc('eth_getCode', address, this.header.number), 'code')
    if (keccak256(code) !== codeHash) throw parse.mismatch('code')
    return code
  }

  /** Returns the value of a slot, which is given as 32 bytes. */
  async storage(address: Address, slot: Hash): Promise<bigint> {
    const { account, response } = await this.#prove(address, [slot])
    const entry = parse.record(
      parse.list(response.storageProof, 'storageProof', 1)[0],
      'storageProof',
    )
    const proof = parseProof(entry.proof, 'storageProof')
    const leaf = await provenValue(account.storageRoot, slot, proof, 'storage proof')
    const value = leaf ? parse.fromRlpInteger(fromRlp(leaf) as Hex) : 0n
    parse.confirm(numberToHex(value), entry.value, 'storage value')
    return value
  }

  async #prove(address: Address, slots: Hash[]) {
    const { number, stateRoot } = this.header
    const response = parse.required(
      await this.#rpc('eth_getProof', address, slots, number),
      'a proof',
    )
    const proof = parseProof(response.accountProof, 'accountProof')
    const account = await provenAccount(stateRoot, address, proof)
    const proven = { balance: numberToHex(account.balance), nonce: numberToHex(account.nonce) }
    parse.confirm(proven, response, 'account')
    return { account, response }
  }
}
