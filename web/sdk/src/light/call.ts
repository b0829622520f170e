/** Executes `eth_call` in a local EVM on proven state. This module is loaded at the first call. */
import { Mainnet, createCustomCommon } from '@ethereumjs/common'
import { createEVM } from '@ethereumjs/evm'
import { SimpleStateManager } from '@ethereumjs/statemanager'
import {
  Account,
  type Address as EvmAddress,
  bigIntToUnpaddedBytes,
  createAddressFromString,
} from '@ethereumjs/util'
import { type Hash, type Hex, RpcRequestError, bytesToHex, hexToBytes, zeroAddress } from 'viem'
import { Cache } from './cache.js'
import { UnverifiableRequestError } from './errors.js'
import type { CallParams, Fork } from './params.js'
import type { Account as ProvenAccount, State } from './state.js'

/** The default of a node's `rpc.call_gas`. */
const CALL_GAS = 50_000_000n
/** Maximum number of accounts, codes, slots and block hashes that one call may load. */
const MAX_LOADS = 1024
/** JSON-RPC error codes of a revert and of any other failure of the EVM, as nodes return them. */
const REVERTED = 3
const FAILED = -32000

export interface CallEnvironment {
  state: State
  chainId: bigint
  /** The fork of the block if it is Prague or later, or nothing if that is unknown. */
  fork(): Promise<Fork | undefined>
  blockHash(height: bigint): Promise<Hash>
}

/**
 * Loads proven data once. The EVM turns some errors of its state into a failed inner call, which
 * would let an RPC change the result by withholding a proof. So the first error is kept.
 */
class Loader {
  readonly #cache = new Cache<unknown>(MAX_LOADS)
  #count = 0
  #failure: { error: unknown } | undefined

  load<T>(key: string, fetch: () => Promise<T>): Promise<T> {
    return this.#cache.get(key, async () => {
      try {
        this.throwIfFailed()
        if (++this.#count > MAX_LOADS) {
          throw new UnverifiableRequestError(
            'eth_call',
            `a call that needs more than ${MAX_LOADS} proofs`,
          )
        }
        return await fetch()
      } catch (error) {
        this.#failure ??= { error }
        throw error
      }
    }) as Promise<T>
  }

  throwIfFailed(): void {
    if (this.#failure) throw this.#failure.error
  }
}

/** Keeps the call's writes in memory, on top of the proven state. */
class ProvenStateManager extends SimpleStateManager {
  readonly #state: State
  readonly #loader: Loader

  constructor(state: State, loader: Loader) {
    super()
    this.#state = state
    this.#loader = loader
  }

  override async getAccount(address: EvmAddress): Promise<Account | undefined> {
    if (this.topAccountStack().has(address.toString())) return super.getAccount(address)
    const { nonce, balance, storageRoot, codeHash } = await this.#account(address)
    const account = new Account(nonce, balance, hexToBytes(storageRoot), hexToBytes(codeHash))
    return account.isEmpty() ? undefined : account
  }

  override async getCode(address: EvmAddress): Promise<Uint8Array> {
    if (this.topCodeStack().has(address.toString())) return super.getCode(address)
    const account = await this.#account(address)
    return this.#loader.load(account.codeHash, async () =>
      hexToBytes(await this.#state.code(address.toString(), account)),
    )
  }

  override async getStorage(address: EvmAddress, slot: Uint8Array): Promise<Uint8Array> {
    const key = `${address.toString()}_${bytesToHex(slot)}`
    if (this.topStorageStack().has(key)) return super.getStorage(address, slot)
    const fetch = () => this.#state.storage(address.toString(), bytesToHex(slot))
    return bigIntToUnpaddedBytes(await this.#loader.load(key, fetch))
  }

  #account(address: EvmAddress): Promise<ProvenAccount> {
    return this.#loader.load(address.toString(), () => this.#state.account(address.toString()))
  }
}

/** Returns the call's output, or the error with which a node reports that the EVM has failed it. */
export async function executeCall(
  call: CallParams,
  environment: CallEnvironment,
): Promise<Hex | RpcRequestError> {
  const { state } = environment
  const loader = new Loader()
  const under = (hardfork: Fork | 'cancun') => run(call, environment, hardfork, loader)
  // Only headers from Prague on have a `requestsHash`. No header tells Osaka from Prague.
  const hardfork = state.header.requestsHash ? await environment.fork() : 'cancun'
  const { data, failure } = await under(hardfork ?? 'osaka')
  if (!hardfork) {
    const prague = await under('prague')
    if (prague.data !== data || prague.failure !== failure) {
      throw new UnverifiableRequestError(
        'eth_call',
        'a call whose result differs between Prague and Osaka, unless the option network or fork is set',
      )
    }
  }
  if (failure === undefined) return data
  const error =
    failure === 'revert'
      ? { code: REVERTED, message: 'execution reverted', data }
      : { code: FAILED, message: failure }
  return new RpcRequestError({ body: { method: 'eth_call' }, error, url: 'light-client' })
}

async function run(
  call: CallParams,
  environment: CallEnvironment,
  hardfork: Fork | 'cancun',
  loader: Loader,
): Promise<{ data: Hex; failure: string | undefined }> {
  const { state, chainId } = environment
  const { header } = state
  const blockchain = {
    async getBlock(height: number) {
      const hash = await loader.load(`${height}`, () => environment.blockHash(BigInt(height)))
      return { hash: () => hexToBytes(hash) }
    },
    putBlock: async () => {},
    shallowCopy: () => blockchain,
  }
  const evm = await createEVM({
    common: createCustomCommon({ chainId: Number(chainId) }, Mainnet, { hardfork }),
    stateManager: new ProvenStateManager(state, loader),
    blockchain,
  })
  const { execResult } = await evm
    .runCall({
      caller: createAddressFromString(call.from ?? zeroAddress),
      to: call.to && createAddressFromString(call.to),
      data: hexToBytes(call.data),
      value: call.value,
      gasLimit: CALL_GAS,
      block: {
        header: {
          number: BigInt(header.number),
          coinbase: createAddressFromString(header.miner),
          timestamp: BigInt(header.timestamp),
          difficulty: 0n,
          prevRandao: hexToBytes(header.mixHash),
          gasLimit: BigInt(header.gasLimit),
          // Nodes run a call without a gas price at a base fee of zero.
          baseFeePerGas: 0n,
          getBlobGasPrice: () => 1n,
        },
      },
    })
    .catch((error: Error) => {
      loader.throwIfFailed()
      throw new UnverifiableRequestError(
        'eth_call',
        `a call that its EVM cannot run (${error.message})`,
      )
    })
  loader.throwIfFailed()
  return { data: bytesToHex(execResult.returnValue), failure: execResult.exceptionError?.error }
}
