import { isHash } from 'viem'
import type { Account, SendTransactionParameters, TransactionReceipt } from 'viem'
import { parseAccount } from 'viem/accounts'
import { sendTransaction, sendTransactionSync } from 'viem/actions'
import type { AndeChain, L2Client } from './chain.js'
import { causesOf, explainError } from './errors.js'
import { waitForReceipt } from './utils/transaction.js'

/** The error code of EIP-7966 for a transaction that is in the mempool, but not in a block yet. */
const NOT_YET_INCLUDED = 4
/** Milliseconds that the node may hold the request, which is below viem's HTTP timeout. */
const SYNC_TIMEOUT = 5_000

export type SendAndWaitParameters = SendTransactionParameters<AndeChain, Account>

/**
 * Sends a transaction on the rollup and returns its receipt, also if it reverted.
 *
 * With a local account, `eth_sendRawTransactionSync` returns the receipt in one round trip. If that
 * request times out, or if a browser wallet signs, the action polls twice per block.
 */
export async function sendAndWait(
  client: L2Client,
  parameters: SendAndWaitParameters,
): Promise<TransactionReceipt> {
  const account = parameters.account ?? client.account
  const poll = (hash: `0x${string}`) =>
    waitForReceipt(client, { hash, pollingInterval: Math.ceil(client.chain.blockTime / 2) })
  try {
    if (!account || parseAccount(account).type !== 'local') {
      return await poll(await sendTransaction(client, parameters as never))
    }
    const request = { ...parameters, timeout: SYNC_TIMEOUT, throwOnReceiptRevert: false }
    return await sendTransactionSync(client, request as never).catch((error: unknown) => {
      const { code, data } = causesOf(error).at(-1) ?? {}
      if (code === NOT_YET_INCLUDED && typeof data === 'string' && isHash(data)) return poll(data)
      throw error
    })
  } catch (error) {
    throw explainError(error)
  }
}
