/** A lying RPC, and forgeries with the devnet's real validator keys. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { sequencerCoordinatorAbi } from '@ande/sdk'
import { VerificationError, light } from '@ande/sdk/light'
import type { LightClientOptions } from '@ande/sdk/light'
import {
  BaseError,
  concat,
  createClient,
  createPublicClient,
  custom,
  encodeFunctionData,
  fromRlp,
  keccak256,
  size,
  slice,
  toHex,
  toRlp,
} from 'viem'
import type {
  Address,
  Client,
  Hex,
  PrivateKeyAccount,
  PublicClient,
  TypedDataDefinition,
} from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import type { Devnet, User } from '../../../test-support/devnet.js'
import { repository } from '../../../test-support/process.mjs'

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- tests edit arbitrary JSON
export type Json = any

/** For each method, a function that turns the node's response into the proxy's. */
export type Lies = Record<string, (response: Json, params: Json[]) => Json>

export function raw(
  client: { request: unknown },
  method: string,
  ...params: unknown[]
): Promise<Json> {
  return (client.request as (args: unknown) => Promise<Json>)({ method, params })
}

/** A new light client behind a proxy. The proxy reads `lies` at each request. */
export function lightClient(
  devnet: Devnet,
  lies: Lies = {},
  options: Partial<LightClientOptions> = {},
): PublicClient {
  const request = async ({ method, params }: { method: string; params: unknown[] }) => {
    const response = await raw(devnet.l2, method, ...params)
    const lie = lies[method]
    return lie ? lie(response, params) : response
  }
  const transport = light(custom({ request }, { retryCount: 0 }), {
    l1: devnet.l1,
    consensus: devnet.manifest.consensus,
    chainId: devnet.chain.id,
    ...options,
  })
  return createPublicClient({ chain: devnet.chain, transport, cacheTime: 0 }) as PublicClient
}

/** The devnet's L1 as it was before the first batch, so that only signatures prove a block. */
export function l1WithoutBatches({ l1 }: Devnet): Client {
  const tip = encodeFunctionData({ abi: sequencerCoordinatorAbi, functionName: 'tip' })
  const request = async ({ method, params = [] }: { method: string; params?: Json[] }) => {
    const response = await raw(l1, method, ...params)
    const isTip = method === 'eth_call' && params[0].data === tip
    return isTip ? toHex(0, { size: size(response) }) : response
  }
  return createClient({ transport: custom({ request }), pollingInterval: l1.pollingInterval })
}

/** Returns `reason: message` of the verification error, or `accepted`. */
export async function outcome(request: Promise<unknown>): Promise<string> {
  try {
    await request
    return 'accepted'
  } catch (error) {
    const cause =
      error instanceof BaseError && error.walk((link) => link instanceof VerificationError)
    if (!(cause instanceof VerificationError)) throw error
    return `${cause.reason}: ${cause.fault}`
  }
}

/** The validators' keys, in ascending order of address. */
export function validatorKeys({ manifest }: Devnet): PrivateKeyAccount[] {
  const read = (dir: string) => readFileSync(join(dir, 'validator.key'), 'utf8').trim()
  return ascending(manifest.validators.map(({ dir }) => privateKeyToAccount(`0x${read(dir)}`)))
}

export function ascending(keys: PrivateKeyAccount[]): PrivateKeyAccount[] {
  return keys.toSorted((a, b) => (BigInt(a.address) < BigInt(b.address) ? -1 : 1))
}

const HEADER_POSITIONS = { l2ChainId: 0, era: 1, epoch: 2, height: 3, proposer: 6, timestampMs: 7 }
type HeaderChanges = Partial<Record<keyof typeof HEADER_POSITIONS, number | Address>>

/** Changes the header in a response of `ande_getCertificate`, and has `keys` sign the result. */
export async function resign(
  certificate: Json,
  keys: PrivateKeyAccount[],
  changes: HeaderChanges = {},
  vote: Json = {},
): Promise<Json> {
  const fields = fromRlp(slice(certificate.headerBytes, 1)) as Hex[]
  for (const [name, value] of Object.entries(changes)) {
    const digits =
      typeof value === 'string' ? value.slice(2) : value.toString(16).replace(/^0$/, '')
    fields[HEADER_POSITIONS[name as keyof HeaderChanges]] =
      `0x${digits.length % 2 ? '0' : ''}${digits}`
  }
  const headerBytes = concat(['0x01', toRlp(fields)])
  const message = {
    ...certificate.typedData.message,
    ...changes,
    blockHash: keccak256(headerBytes),
    ...vote,
  }
  const typedData: TypedDataDefinition = { ...certificate.typedData, message }
  const signatures = keys.map(async (key) => ({
    signer: key.address,
    signature: await key.signTypedData(typedData),
  }))
  return { ...certificate, headerBytes, signatures: await Promise.all(signatures) }
}

/** Makes the idle chain produce a block, and returns the block's height. */
export async function makeBlock({ l2Wallet, address }: User): Promise<bigint> {
  const receipt = await l2Wallet.sendTransactionSync({ to: address, gas: 21_000n, timeout: 60_000 })
  return receipt.blockNumber
}

/** Starts a private fork of the devnet's L1, whose clock and era a test may change. */
export async function forkL1({
  manifest,
  l1,
}: Devnet): Promise<{ url: string; stop(): Promise<void> }> {
  const { number } = await l1.getBlock({ blockTag: 'finalized' })
  const flags = [
    '--fork-url',
    manifest.l1_rpc,
    '--fork-block-number',
    `${number}`,
    '--no-storage-caching',
  ]
  const anvil = spawn(join(repository, 'node_modules/.bin/anvil'), [...flags, '--port', '0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(anvil, 'exit')
  const stop = async () => void (anvil.kill(), await ended)
  return new Promise((resolve, reject) => {
    createInterface({ input: anvil.stdout }).on('line', (line) => {
      const address = /^Listening on (\S+)/.exec(line)?.[1]
      if (address) resolve({ url: `http://${address}`, stop })
    })
    ended.then(() => reject(new Error('anvil ended before it listened')), reject)
  })
}
