import { createClient, toFunctionSelector, toHex } from 'viem'
import type { Account, Chain, Client, Hash, Transport } from 'viem'
import { addChain, getChainId, switchChain, waitForTransactionReceipt } from 'viem/actions'
import { causes } from '../explain.ts'
import type { Progress } from '../hooks/action.ts'
import { Problem } from '../problem.ts'
import { type Request, transportOf, walletRequest } from '../transports.ts'
import type { Session } from './session.ts'

const UNKNOWN_CHAIN = 4902
const APPROVE = toFunctionSelector('approve(address,uint256)')
const SIGNING_METHODS = ['eth_sendTransaction', 'wallet_sendTransaction', 'eth_signTransaction']

/** Asks the wallet to select `chain`, and to add it first if necessary. */
export async function selectChain(
  chain: Chain,
  session: Session,
  progress: Progress,
): Promise<void> {
  const client = createClient({ transport: transportOf(walletRequest(session.wallet.provider)) })
  if ((await getChainId(client)) === chain.id) return
  progress(`Approve the switch to ${chain.name} in your wallet.`)
  try {
    await switchChain(client, chain).catch(async (error: unknown) => {
      const canAdd = chain.rpcUrls.default.http.length > 0
      if (!canAdd || !causes(error).some(({ code }) => code === UNKNOWN_CHAIN)) throw error
      await addChain(client, { chain })
      await switchChain(client, chain)
    })
  } catch {
    // The remedy is the same whether the user declined or the wallet cannot switch.
  }
  if ((await getChainId(client)) === chain.id) return
  throw new Problem(
    'Your wallet is on the wrong network',
    `Try again and approve the switch to ${chain.name} (chain ID ${chain.id}), or select that ` +
      'network in your wallet.',
  )
}

/**
 * Returns a client that reads as `reader` does, and turns to the wallet only to sign. The SDK's
 * checks therefore finish before the wallet prompts for anything.
 */
export function signerFor<C extends Chain>(
  reader: Client<Transport, C>,
  session: Session,
  progress: Progress,
): Client<Transport, C, Account> {
  const { chain } = reader
  const request: Request = async (call) => {
    if (!SIGNING_METHODS.includes(call.method)) return (reader.request as Request)(call)
    await selectChain(chain, session, progress)
    const [transaction] = call.params as [{ data?: string }]
    progress(
      transaction.data?.startsWith(APPROVE)
        ? 'Approve the use of your tokens in your wallet. A second transaction follows.'
        : 'Confirm the transaction in your wallet.',
    )
    // The chain ID makes the wallet reject the request if its network has changed meanwhile.
    const params = [{ ...transaction, chainId: toHex(chain.id) }]
    const result = await walletRequest(session.wallet.provider)({ method: call.method, params })
    progress(`Waiting for ${chain.name} to include the transaction…`)
    return result
  }
  const account: Account = { type: 'json-rpc', address: session.account }
  return createClient({ account, chain, transport: transportOf(request), ccipRead: false })
}

/** Waits until a transaction has succeeded, also if the user speeds it up in the wallet. */
export async function confirmed(client: Client, sent: Promise<Hash>): Promise<void> {
  let cancelled = false
  const { status } = await waitForTransactionReceipt(client, {
    hash: await sent,
    timeout: 0,
    onReplaced: ({ reason }) => (cancelled = reason !== 'repriced'),
  })
  if (status === 'success' && !cancelled) return
  const title = `The transaction was ${cancelled ? 'replaced' : 'reverted'}`
  throw new Problem(title, 'It had no effect, except for its gas. Try again.')
}
