import { type TransactionStatus, confirmTransaction, explainError, getOrigin } from '@ande/sdk'
import { createClient, toFunctionSelector, toHex } from 'viem'
import type { Account, Chain, Client, Hash, Transport } from 'viem'
import { addChain, getChainId, switchChain } from 'viem/actions'
import { causes } from '../explain.ts'
import { isContract } from '../account.ts'
import { plain } from '../format.ts'
import type { Progress } from '../hooks/action.ts'
import { recallOrigin, rememberOrigin } from '../origins.ts'
import { Handover, Problem } from '../problem.ts'
import { type Request, transportOf, walletRequest } from '../transports.ts'
import type { Session } from './session.ts'

const UNKNOWN_CHAIN = 4902
const APPROVE = toFunctionSelector('approve(address,uint256)')
const SIGNING_METHODS = ['eth_sendTransaction', 'wallet_sendTransaction', 'eth_signTransaction']

function walletClient({ wallet }: Session): Client {
  return createClient({ transport: transportOf(walletRequest(wallet.provider)) })
}

/** Reports why the wallet rejected a chain. MetaMask, for one, takes no `http` endpoint. */
function cannotAdd(chain: Chain, error: unknown): Problem {
  const reason = plain(String(causes(error).at(-1)?.message ?? error), 300).replace(/\.?$/, '.')
  return new Problem(
    `Your wallet cannot add ${chain.name}`,
    `The wallet says: ${reason} Add the network in the wallet's settings, with the RPC URL ` +
      `${chain.rpcUrls.default.http[0]}, the chain ID ${chain.id} and the currency ` +
      `${chain.nativeCurrency.symbol}. Then try again.`,
  )
}

/** Asks the wallet to select `chain`, and to add it first if necessary. */
export async function selectChain(
  chain: Chain,
  session: Session,
  progress: Progress,
): Promise<void> {
  const client = walletClient(session)
  if ((await getChainId(client)) === chain.id) return
  progress(`Approve the switch to ${chain.name} in your wallet.`)
  try {
    await switchChain(client, chain).catch(async (error: unknown) => {
      const canAdd = chain.rpcUrls.default.http.length > 0
      if (!canAdd || !causes(error).some(({ code }) => code === UNKNOWN_CHAIN)) throw error
      await addChain(client, { chain }).catch((cause: unknown) => {
        throw explainError(cause).kind === 'user-rejected' ? cause : cannotAdd(chain, cause)
      })
      await switchChain(client, chain)
    })
  } catch (error) {
    // The remedy below is the same whether the user declined or the wallet cannot switch.
    if (error instanceof Problem) throw error
  }
  if ((await getChainId(client)) === chain.id) return
  throw new Problem(
    'Your wallet is on the wrong network',
    `Try again and approve the switch to ${chain.name} (chain ID ${chain.id}), or select that ` +
      'network in your wallet.',
  )
}

/** A contract wallet returns a hash of its own, and sends a transaction once its signers agree. */
function handover(isApproval: boolean): Handover {
  return new Handover(
    'Continue in your wallet',
    isApproval
      ? 'Your contract wallet has received the approval of your tokens. Once it has executed that, repeat this step.'
      : 'Your contract wallet has received the transaction, so do not send it again. Check there that it executes.',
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
    const isApproval = transaction.data?.startsWith(APPROVE) ?? false
    const sendsItself = await isContract(reader, session.account)
    progress(
      isApproval
        ? 'Approve the use of your tokens in your wallet. A second transaction follows.'
        : 'Confirm the transaction in your wallet.',
    )
    // The chain ID makes the wallet reject the request if its network has changed meanwhile.
    const params = [{ ...transaction, chainId: toHex(chain.id) }]
    const result = await walletRequest(session.wallet.provider)({ method: call.method, params })
    if (call.method !== 'eth_signTransaction') {
      if (sendsItself) throw handover(isApproval)
      // If the wallet does not tell, the first status learns the origin from the endpoint.
      const hash = result as Hash
      rememberOrigin(hash, await getOrigin(walletClient(session), { hash }).catch(() => null))
    }
    progress(`Waiting for ${chain.name} to include the transaction…`)
    return result
  }
  const account: Account = { type: 'json-rpc', address: session.account }
  return createClient({ account, chain, transport: transportOf(request), ccipRead: false })
}

/**
 * Waits until a transaction has succeeded, also if the user speeds it up in the wallet. An outage
 * does not end the wait, because its error would ask the user to send the transaction again.
 */
export async function confirmed(client: Client, sent: Hash | Promise<Hash>): Promise<void> {
  const hash = await sent
  const onStatus = ({ origin }: TransactionStatus) => rememberOrigin(hash, origin)
  for (;;) {
    try {
      await confirmTransaction(client, { hash, origin: recallOrigin(hash), onStatus })
      return
    } catch (error) {
      const { kind, message } = explainError(error)
      if (kind === 'reverted') throw new Problem('The transaction failed', message)
      if (kind === 'user-rejected') throw new Problem('The transaction was cancelled', message)
      if (kind !== 'unreachable' && kind !== 'unknown')
        throw new Problem('The result is unknown', message)
      await new Promise((resolve) => setTimeout(resolve, client.pollingInterval))
    }
  }
}
