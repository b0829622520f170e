import type { BrowserContext } from 'playwright-core'
import {
  type Hex,
  type LocalAccount,
  type RpcTransactionRequest,
  createWalletClient,
  http,
  toHex,
} from 'viem'

type Request = { method: string; params?: unknown[] }
type Network = { chainId: Hex; chainName: string; rpcUrls: [string] }
type Response = { result?: unknown; error?: { code: number; message: string } }

function failure(code: number, message: string): Error {
  return Object.assign(new Error(message), { code })
}

/** A browser wallet (EIP-1193, EIP-6963) whose key stays in the test's process. */
export class TestWallet {
  /** The methods that the wallet's user declines. */
  readonly declined = new Set<string>()
  /** The networks that the page added. */
  readonly added: Network[] = []
  /** The transactions that the wallet sent. */
  readonly sent: { chainId: number; to?: Hex | null; hash: Hex }[] = []
  /** Most browser wallets lack `eth_signTransaction`. */
  signsWithoutSending = false
  chainId: number
  private authorised = false
  private readonly endpoints: Map<number, string>
  private context?: BrowserContext

  constructor(
    readonly info: { name: string; rdns: string; icon?: string },
    readonly account: LocalAccount,
    l1: { chainId: number; url: string },
  ) {
    this.chainId = l1.chainId
    this.endpoints = new Map([[l1.chainId, l1.url]])
  }

  /** Announces the wallet in every page of the context. */
  async install(context: BrowserContext): Promise<void> {
    this.context = context
    await context.exposeFunction(this.info.rdns, (request: Request) =>
      this.handle(request).then(
        (result): Response => ({ result }),
        (error): Response => ({
          error: { code: error.code ?? -32603, message: error.details ?? error.message },
        }),
      ),
    )
    await context.addInitScript(
      (info) => {
        const send = Reflect.get(window, info.rdns) as (request: Request) => Promise<Response>
        const provider = {
          async request({ method, params }: Request) {
            const { result, error } = await send({ method, params })
            if (error) throw error
            return result
          },
          on: (event: string, listener: () => void) =>
            addEventListener(info.rdns + event, listener),
          removeListener: (event: string, listener: () => void) =>
            removeEventListener(info.rdns + event, listener),
        }
        const detail = { info, provider }
        const announce = () =>
          dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail }))
        addEventListener('eip6963:requestProvider', announce)
      },
      { ...this.info, uuid: crypto.randomUUID() },
    )
  }

  /** Selects a network, as the user can do inside the wallet. */
  async select(chainId: number): Promise<void> {
    this.chainId = chainId
    for (const page of this.context?.pages() ?? []) {
      await page.evaluate((name) => dispatchEvent(new Event(name)), `${this.info.rdns}chainChanged`)
    }
  }

  private async handle({ method, params = [] }: Request): Promise<unknown> {
    if (this.declined.has(method)) throw failure(4001, 'User rejected the request.')
    switch (method) {
      case 'eth_requestAccounts':
        this.authorised = true
        return [this.account.address]
      case 'eth_accounts':
        return this.authorised ? [this.account.address] : []
      case 'eth_chainId':
        return toHex(this.chainId)
      case 'wallet_addEthereumChain': {
        const network = params[0] as Network
        this.added.push(network)
        this.endpoints.set(Number(network.chainId), network.rpcUrls[0])
        return null
      }
      case 'wallet_switchEthereumChain': {
        const chainId = Number((params[0] as Network).chainId)
        if (!this.endpoints.has(chainId)) throw failure(4902, 'Unrecognized chain ID.')
        await this.select(chainId)
        return null
      }
      case 'eth_signTransaction':
        if (!this.signsWithoutSending) throw failure(4200, 'The method is not supported.')
        return this.sign(params[0] as RpcTransactionRequest)
      case 'eth_sendTransaction': {
        const request = params[0] as RpcTransactionRequest
        const serializedTransaction = await this.sign(request)
        const hash = await this.client().sendRawTransaction({ serializedTransaction })
        this.sent.push({ chainId: this.chainId, to: request.to, hash })
        return hash
      }
      default:
        return this.client().request({ method, params } as never)
    }
  }

  private client() {
    const url = this.endpoints.get(this.chainId)
    if (!url) throw failure(4901, 'The wallet is not connected to this chain.')
    return createWalletClient({ account: this.account, transport: http(url, { timeout: 60_000 }) })
  }

  private async sign({ to, data, value, gas }: RpcTransactionRequest): Promise<Hex> {
    const request = await this.client().prepareTransactionRequest({
      chain: null,
      type: 'eip1559',
      to,
      data,
      value: value && BigInt(value),
      gas: gas && BigInt(gas),
    })
    return this.account.signTransaction(request)
  }
}
