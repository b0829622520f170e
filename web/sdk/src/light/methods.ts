/** The JSON-RPC methods that the light client verifies. */
import { type Hash, keccak256, numberToHex } from 'viem'
import { Blocks } from './blocks.js'
import type { BlockReference, CertifiedChain, ProvenBlock } from './chain.js'
import { LightClientConfigError, UnverifiableRequestError, VerificationError } from './errors.js'
import type { L1View } from './l1.js'
import { type Fork, blockParam, callParam, param } from './params.js'
import * as parse from './parse.js'
import { State } from './state.js'
import { parseTransaction, transactionJson } from './transaction.js'

export type Method = (...params: unknown[]) => Promise<unknown>

/** Runs a read again if the node that served it may merely lag. */
export type Retry = <T>(read: () => Promise<T>) => Promise<T>

export function verifiedMethods(
  rpc: parse.Rpc,
  chain: CertifiedChain,
  retry: Retry,
  forkAt: (view: L1View, time: number) => Promise<Fork | undefined>,
): Map<string, Method> {
  const blocks = new Blocks(rpc)
  const address = (value: unknown) => param(parse.address, value, 'address')
  const stateAt = async (reference: BlockReference) =>
    new State(rpc, await blocks.header(await chain.get(reference)))

  /** A method that returns `null` for a block that the RPC does not have. */
  const ofBlock =
    (read: (block: ProvenBlock, argument: unknown) => Promise<unknown>): Method =>
    async (reference, argument) => {
      const block = await chain.find(blockParam(reference))
      return block && read(block, argument)
    }
  const getBlock = ofBlock((block, isFull) => blocks.blockJson(block, isFull === true))
  const countTransactions = ofBlock(async (block) =>
    numberToHex((await blocks.body(block)).transactions.length),
  )
  const getTransactionAt = ofBlock((block, index) =>
    blocks.transactionJson(block, Number(param(parse.uint, index, 'index'))),
  )

  /** Proves that a transaction is in the block that the RPC's response names. */
  const locate = async (hash: Hash, response: parse.Json) => {
    const block = await chain.get({ height: parse.uint(response.blockNumber, 'blockNumber', 64) })
    return [block, await blocks.indexOf(block, hash)] as const
  }
  const verifyReceipt = async (hash: Hash, response: unknown) => {
    const position = await locate(hash, parse.required(response, 'the receipt'))
    return parse.confirm(await blocks.receiptJson(...position), response, 'receipt')
  }

  const reads: Record<string, Method> = {
    eth_chainId: async () => numberToHex((await chain.view()).l2ChainId),
    net_version: async () => `${(await chain.view()).l2ChainId}`,
    eth_blockNumber: async () => numberToHex((await chain.get('latest')).height),
    eth_getBlockByNumber: getBlock,
    eth_getBlockByHash: getBlock,
    eth_getBlockTransactionCountByNumber: countTransactions,
    eth_getBlockTransactionCountByHash: countTransactions,
    eth_getTransactionByBlockNumberAndIndex: getTransactionAt,
    eth_getTransactionByBlockHashAndIndex: getTransactionAt,
    eth_getBlockReceipts: ofBlock(async (block) => {
      const { transactions } = await blocks.body(block)
      return Promise.all(transactions.map((_, index) => blocks.receiptJson(block, index)))
    }),

    async eth_getBalance(account, block) {
      const owner = address(account)
      return numberToHex((await (await stateAt(blockParam(block))).account(owner)).balance)
    },
    async eth_getTransactionCount(account, block) {
      if (block === 'pending') {
        throw new UnverifiableRequestError(
          'eth_getTransactionCount',
          'the pending nonce, which counts the mempool',
        )
      }
      const owner = address(account)
      return numberToHex((await (await stateAt(blockParam(block))).account(owner)).nonce)
    },
    async eth_getCode(account, block) {
      const owner = address(account)
      return (await stateAt(blockParam(block))).code(owner)
    },
    async eth_getStorageAt(account, position, block) {
      const owner = address(account)
      const slot = numberToHex(param(parse.uint, position, 'slot'), { size: 32 })
      return numberToHex(await (await stateAt(blockParam(block))).storage(owner, slot), {
        size: 32,
      })
    },
    async eth_call(request, block, ...overrides) {
      if (block === 'pending') {
        throw new UnverifiableRequestError(
          'eth_call',
          'a call in the pending block, whose time the node chooses',
        )
      }
      const call = callParam(request, overrides)
      const reference = blockParam(block)
      const { executeCall } = await import('./call.js')
      const blockHash = async (height: bigint) => (await chain.get({ height })).executionHash
      const outcome = await Promise.all([stateAt(reference), chain.view()])
        .then(([state, view]) => {
          const fork = () => forkAt(view, Number(state.header.timestamp))
          return executeCall(call, { state, chainId: view.l2ChainId, fork, blockHash })
        })
        .catch(throwWithoutRpcText)
      if (outcome instanceof Error) throw outcome
      return outcome
    },

    async eth_getTransactionByHash(id) {
      const hash = param(parse.hash, id, 'hash')
      const response = await rpc('eth_getTransactionByHash', hash)
      if (response === null) return null
      const claimed = parse.record(response, 'transaction')
      if (claimed.blockNumber != null) {
        const proven = await blocks.transactionJson(...(await locate(hash, claimed)))
        return parse.confirm(proven, claimed, 'transaction')
      }
      const pending = parseTransaction(claimed)
      if (pending.hash !== hash) {
        throw new VerificationError(
          'mismatch',
          `The RPC returned another transaction than ${hash}.`,
        )
      }
      return transactionJson(pending)
    },
    async eth_getTransactionReceipt(id) {
      const hash = param(parse.hash, id, 'hash')
      const response = await rpc('eth_getTransactionReceipt', hash)
      return response === null ? null : verifyReceipt(hash, response)
    },
  }

  const sends: Record<string, Method> = {
    async eth_sendRawTransaction(raw) {
      const hash = keccak256(param(parse.bytes, raw, 'transaction'))
      if (parse.hash(await rpc('eth_sendRawTransaction', raw), 'hash') !== hash) {
        throw new VerificationError('mismatch', `The RPC returned another hash than ${hash}.`)
      }
      return hash
    },
    async eth_sendRawTransactionSync(raw, ...timeout) {
      const hash = keccak256(param(parse.bytes, raw, 'transaction'))
      const response = await rpc('eth_sendRawTransactionSync', raw, ...timeout)
      return retry(() => verifyReceipt(hash, response))
    },
  }

  const methods = new Map(Object.entries(sends))
  for (const [name, read] of Object.entries(reads)) {
    methods.set(name, (...params) => retry(() => read(...params)))
  }
  return methods
}

/** viem reads revert data from any error of `eth_call`, so an RPC could forge a revert with one. */
function throwWithoutRpcText(error: Error & { code?: unknown }): never {
  const ownErrors = [VerificationError, UnverifiableRequestError, LightClientConfigError]
  if (ownErrors.some((type) => error instanceof type)) throw error
  const cause = typeof error.code === 'number' ? `code ${error.code}` : error.name
  throw new VerificationError(
    'withheld',
    `A request for the call's proofs failed with ${cause}.`,
    'Check both endpoints, and that the RPC still has the state of the block.',
  )
}
