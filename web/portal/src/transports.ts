import { isRateLimit, retryRateLimited } from '@ande/sdk'
import { HttpRequestError, TimeoutError, custom, http } from 'viem'
import type { Chain, EIP1193Provider, EIP1193RequestFn, Transport } from 'viem'
import { Problem } from './problem.ts'

export type Request = (call: { method: string; params?: unknown }) => Promise<unknown>

export const NODE = 'The node'
export const L1_ENDPOINT = 'The L1 endpoint'
const TIMEOUT_MS = 20_000

/** Makes a transport without viem's retries, which would open a wallet's prompt again. */
export function transportOf(request: Request): Transport {
  return (options) => ({ ...custom({ request })(options), request: request as EIP1193RequestFn })
}

export function unreachable(name: string, url: string, cause: unknown): Problem {
  const remedy =
    `The portal cannot reach ${new URL(url).host}. Check your connection and try again. ` +
    'If this continues, tell the operator of this site.'
  return new Problem(`${name} is not responding`, remedy, { cause })
}

/** Sends requests over HTTP, and waits while a rate limit lasts. Connection failures name the endpoint. */
export function endpoint(name: string, url: string): Request {
  const request = http(url, { retryCount: 0, timeout: TIMEOUT_MS })({}).request as Request
  return (call) =>
    retryRateLimited(() => request(call)).catch((cause: unknown) => {
      if (isRateLimit(cause)) {
        const remedy = 'It has received too many requests. Wait a minute and try again.'
        throw new Problem(`${name} is busy`, remedy, { cause })
      }
      const isOutage = cause instanceof HttpRequestError || cause instanceof TimeoutError
      throw isOutage ? unreachable(name, url, cause) : cause
    })
}

/** Sends requests to the operator's L1 endpoint, once that has proved to serve `chain`. */
export function l1Endpoint(chain: Chain, url: string): Request {
  const request = endpoint(L1_ENDPOINT, url)
  let verified = false
  return async (call) => {
    const served = verified ? chain.id : Number(await request({ method: 'eth_chainId' }))
    verified = served === chain.id
    if (verified) return request(call)
    throw new Problem(
      'The portal is misconfigured',
      `Its L1 endpoint serves chain ${served} instead of ${chain.id}. Tell the operator of this site.`,
    )
  }
}

export function walletRequest(provider: EIP1193Provider): Request {
  return custom(provider, { retryCount: 0 })({}).request as Request
}

/** Reads a chain through the wallet, and fails while the wallet is on another network. */
export function throughWallet(chain: Chain, provider?: EIP1193Provider): Request {
  const reason = `This portal reads ${chain.name} through your wallet.`
  return async (call) => {
    if (!provider) throw new Problem('Connect a wallet', `${reason} Connect one to continue.`)
    const request = walletRequest(provider)
    const check = async () => {
      if (Number(await request({ method: 'eth_chainId' })) === chain.id) return
      throw new Problem('Your wallet is on another network', `${reason} Switch back to continue.`)
    }
    await check()
    // The user can switch networks while a request is under way.
    return retryRateLimited(() => request(call)).finally(check)
  }
}
