import type { BrowserContext } from 'playwright-core'
import {
  type Hex,
  type LocalAccount,
  type RpcTransactionRequest,
  type TransactionSerializableEIP1559,
  createWalletClient,
  http,
  toHex,
} from 'viem'

type Request = { method: string; params?: unknown[] }
type Network = { chainId: Hex; chainName: string; rpcUrls: [string] }
type Response = { result?: unknown; error?: { code: number; message: string } }

type Sent = { chainId: number; to?: Hex | null; hash: Hex }
type Prepared = TransactionSerializableEIP1559 & { nonce: number }

/** MetaMask's rule for the endpoint of a network that a page adds. */
const ALLOWED_URL = /^(https:|http:\/\/(localhost|127\.0\.0\.1)[:/])/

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
  readonly sent: Sent[] = []
  /** Most browser wallets lack `eth_signTransaction`. */
  signsWithoutSending = false
  /** Keeps the next transaction pending until `release`, by leaving out the nonce before it. */
  holdsNext = false
  /** A gas limit that the wallet's user has entered. */
  gas?: bigint
  chainId: number
  private held?: Prepared
  private authorised = false
  private readonly endpoints: Map<number, string>
  private context?: BrowserContext

  constructor(
    readonly info: { name: string; rdns: string; icon?: string },
    private account: LocalAccount,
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
    await this.emit('chainChanged')
  }

  /** Selects another account. */
  async use(account: LocalAccount): Promise<void> {
    this.account = account
    await this.emit('accountsChanged')
  }

  /** Lets the held transaction into a block, after replacing it as MetaMask's two buttons do. */
  async release(replacement?: 'speed up' | 'cancel'): Promise<void> {
    const held = this.held
    if (!held) throw new Error('The wallet holds no transaction.')
    this.held = undefined
    const nothing = { to: this.account.address, data: undefined, value: 0n }
    const fees = {
      maxFeePerGas: 2n * (held.maxFeePerGas ?? 0n),
      maxPriorityFeePerGas: 2n * (held.maxPriorityFeePerGas ?? 0n),
    }
    if (replacement) await this.send({ ...held, ...fees, ...(replacement === 'cancel' && nothing) })
    await this.send({ ...held, ...nothing, nonce: held.nonce - 1 })
  }

  private async emit(event: string): Promise<void> {
    for (const page of this.context?.pages() ?? []) {
      await page.evaluate((name) => dispatchEvent(new Event(name)), this.info.rdns + event)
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
        if (!ALLOWED_URL.test(network.rpcUrls[0])) {
          throw failure(-32602, 'Expected an array with at least one valid string HTTPS url')
        }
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
        return this.account.signTransaction(await this.prepare(params[0] as RpcTransactionRequest))
      case 'eth_sendTransaction': {
        const transaction = await this.prepare(params[0] as RpcTransactionRequest)
        if (this.holdsNext) {
          transaction.nonce++
          ;[this.held, this.holdsNext] = [transaction, false]
        }
        const hash = await this.send(transaction)
        this.sent.push({ chainId: this.chainId, to: transaction.to, hash })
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

  private async prepare({ to, data, value, gas }: RpcTransactionRequest): Promise<Prepared> {
    return this.client().prepareTransactionRequest({
      chain: null,
      type: 'eip1559',
      to,
      data,
      value: value && BigInt(value),
      gas: this.gas ?? (gas && BigInt(gas)),
    })
  }

  private async send(transaction: Prepared): Promise<Hex> {
    const serializedTransaction = await this.account.signTransaction(transaction)
    return this.client().sendRawTransaction({ serializedTransaction })
  }
}
