/** Receipts, proven against a block's receipts root. */
import { type Address, type Hash, type Hex, getCreateAddress, numberToHex } from 'viem'
import { type ExecutionHeader, bloom } from './header.js'
import * as parse from './parse.js'
import { type Transaction, effectiveGasPrice, envelope, location } from './transaction.js'
import { listRoot } from './trie.js'

/** Gas of the cheapest log. */
const LOG_GAS = 375
const LOG_BYTE_GAS = 8
const MAX_TOPICS = 4

/** The members that the receipts root covers, and the positions that follow from earlier receipts. */
export interface Receipt {
  type: Hex
  status: Hex
  cumulativeGasUsed: Hex
  logsBloom: Hex
  logs: { address: Address; topics: Hash[]; data: Hex }[]
  gasUsed: bigint
  firstLogIndex: number
}

/** Verifies a response of `eth_getBlockReceipts` for a block whose transactions are proven. */
export async function verifyReceipts(
  response: unknown,
  header: ExecutionHeader,
  transactions: readonly Transaction[],
): Promise<Receipt[]> {
  const blockGas = Number(header.gasUsed)
  let [gasBefore, logsBefore] = [0n, 0]
  const entries = parse.list(response, 'receipts', transactions.length)
  const receipts = transactions.map(({ fields }, index): Receipt => {
    const json = parse.record(entries[index], 'receipt')
    const cumulativeGasUsed = parse.quantity(json.cumulativeGasUsed, 'cumulativeGasUsed')
    // Refunds lower `gasUsed` by at most a fifth, so twice that gas is a safe bound on the logs.
    const logs = parse
      .list(json.logs, 'logs', (2 * blockGas) / LOG_GAS - logsBefore)
      .map((entry) => {
        const log = parse.record(entry, 'log')
        return {
          address: parse.address(log.address, 'address'),
          topics: parse
            .list(log.topics, 'topics', MAX_TOPICS)
            .map((topic) => parse.hash(topic, 'topics')),
          data: parse.bytes(log.data, 'data', (2 * blockGas) / LOG_BYTE_GAS),
        }
      })
    const receipt = {
      type: fields.type,
      status: parse.quantity(json.status, 'status'),
      cumulativeGasUsed,
      logsBloom: bloom(json.logsBloom, 'logsBloom'),
      logs,
      gasUsed: BigInt(cumulativeGasUsed) - gasBefore,
      firstLogIndex: logsBefore,
    }
    gasBefore += receipt.gasUsed
    logsBefore += logs.length
    return receipt
  })
  if ((await listRoot(receipts.map(encode))) !== header.receiptsRoot) {
    throw parse.mismatch('list of receipts')
  }
  return receipts
}

function encode({ type, status, cumulativeGasUsed, logsBloom, logs }: Receipt): Hex {
  return envelope(type, [
    parse.toRlpInteger(status),
    parse.toRlpInteger(cumulativeGasUsed),
    logsBloom,
    logs.map(({ address, topics, data }) => [address, topics, data]),
  ])
}

/** The JSON of a receipt. Every member is proven, or computed from proven data. */
export async function receiptJson(
  header: ExecutionHeader,
  index: number,
  transaction: Transaction,
  receipt: Receipt,
): Promise<parse.Json> {
  const { to, type, nonce } = transaction.fields
  const from = await transaction.sender()
  const position = { ...location(header, index), transactionHash: transaction.hash }
  return {
    ...position,
    type,
    from,
    to,
    contractAddress: to ? null : getCreateAddress({ from, nonce: BigInt(nonce) }).toLowerCase(),
    status: receipt.status,
    cumulativeGasUsed: receipt.cumulativeGasUsed,
    gasUsed: numberToHex(receipt.gasUsed),
    effectiveGasPrice: effectiveGasPrice(transaction, header),
    logsBloom: receipt.logsBloom,
    logs: receipt.logs.map((log, offset) => ({
      ...log,
      topics: [...log.topics],
      ...position,
      blockTimestamp: header.timestamp,
      logIndex: numberToHex(receipt.firstLogIndex + offset),
      removed: false,
    })),
  }
}
