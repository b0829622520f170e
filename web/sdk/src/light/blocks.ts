/** Fetches the contents of proven blocks and verifies them against the block's hash. */
import { type Hash, keccak256, numberToHex, toRlp } from 'viem'
import { Cache } from './cache.js'
import type { ProvenBlock } from './chain.js'
import { type ExecutionHeader, encodeHeader, headerItems, parseHeader } from './header.js'
import * as parse from './parse.js'
import { type Receipt, receiptJson, verifyReceipts } from './receipts.js'
import { type Transaction, parseTransaction, transactionJson } from './transaction.js'
import { listRoot } from './trie.js'

const CACHED_HEADERS = 256
/** A body has up to 4 MiB, so only a few stay in memory. */
const CACHED_BODIES = 4
/** Each transaction has a signature of about 64 bytes. */
const MAX_TRANSACTIONS = parse.MAX_BLOCK_BYTES / 64

interface Body {
  header: ExecutionHeader
  transactions: Transaction[]
}

export class Blocks {
  readonly #rpc: parse.Rpc
  readonly #headers = new Cache<ExecutionHeader>(CACHED_HEADERS)
  readonly #bodies = new Cache<Body>(CACHED_BODIES)
  readonly #receipts = new Cache<Receipt[]>(CACHED_BODIES)

  constructor(rpc: parse.Rpc) {
    this.#rpc = rpc
  }

  header(block: ProvenBlock): Promise<ExecutionHeader> {
    return this.#headers.get(key(block), async () => (await this.#fetch(block, false)).header)
  }

  body(block: ProvenBlock): Promise<Body> {
    return this.#bodies.get(key(block), async () => {
      const { header, response } = await this.#fetch(block, true)
      const entries = parse.list(response.transactions, 'transactions', MAX_TRANSACTIONS)
      const transactions = entries.map(parseTransaction)
      if ((await listRoot(transactions.map(({ raw }) => raw))) !== header.transactionsRoot) {
        throw parse.mismatch('list of transactions')
      }
      return { header, transactions }
    })
  }

  /** The result of `eth_getBlockByNumber`. Even a list of hashes needs the whole body as proof. */
  async blockJson(block: ProvenBlock, isFull: boolean): Promise<parse.Json> {
    const { header, transactions } = await this.body(block)
    const encoded = toRlp(
      [headerItems(header), transactions.map(({ item }) => item), [], []],
      'bytes',
    )
    const entries = transactions.map((transaction, index) =>
      isFull ? transactionJson(transaction, { header, index }) : transaction.hash,
    )
    return {
      ...header,
      size: numberToHex(encoded.length),
      transactions: await Promise.all(entries),
      uncles: [],
      withdrawals: [],
    }
  }

  /** Returns the index of a transaction that the RPC has placed in a block. */
  async indexOf(block: ProvenBlock, hash: Hash): Promise<number> {
    const { transactions } = await this.body(block)
    const index = transactions.findIndex((transaction) => transaction.hash === hash)
    if (index < 0) throw parse.mismatch(`block number for transaction ${hash}`)
    return index
  }

  async transactionJson(block: ProvenBlock, index: number): Promise<parse.Json | null> {
    const { header, transactions } = await this.body(block)
    const transaction = transactions[index]
    return transaction ? transactionJson(transaction, { header, index }) : null
  }

  async receiptJson(block: ProvenBlock, index: number): Promise<parse.Json> {
    const { header, transactions } = await this.body(block)
    const receipts = await this.#receipts.get(key(block), async () => {
      const response = await this.#rpc('eth_getBlockReceipts', header.number)
      if (response === null) throw parse.withheld(`the receipts of block ${block.height}`)
      return verifyReceipts(response, header, transactions)
    })
    const [transaction, receipt] = [transactions[index], receipts[index]]
    if (!transaction || !receipt) throw parse.mismatch('list of receipts')
    return receiptJson(header, index, transaction, receipt)
  }

  async #fetch(block: ProvenBlock, isFull: boolean) {
    const reply = await this.#rpc('eth_getBlockByNumber', numberToHex(block.height), isFull)
    const response = parse.required(reply, `block ${block.height}`)
    const fields = parseHeader(response)
    const hash = keccak256(encodeHeader(fields))
    if (hash !== block.executionHash) throw parse.mismatch(`header of block ${block.height}`)
    const timestampMs = numberToHex(block.timestampMs ?? BigInt(fields.timestamp) * 1000n)
    return { header: parse.confirm({ ...fields, hash, timestampMs }, response, 'block'), response }
  }
}

/** Blocks of two eras can have one Ethereum hash and differ in their milliseconds. */
function key({ executionHash, timestampMs }: ProvenBlock): string {
  return `${executionHash}:${timestampMs}`
}
