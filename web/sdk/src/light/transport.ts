import {
  type Address,
  type Client,
  type EIP1193RequestFn,
  type Transport,
  isAddress,
  withRetry,
} from 'viem'
import { CertifiedChain, type MaxHeadAge } from './chain.js'
import { LightClientConfigError, UnverifiableRequestError, VerificationError } from './errors.js'
import { type L1Finality, L1Reader } from './l1.js'
import { type Retry, verifiedMethods } from './methods.js'
import type { Fork } from './params.js'
import type { Rpc } from './parse.js'
import { Schedule, parseLaunch } from './schedule.js'

/** An idle chain's head is up to one heartbeat old. The rest allows for skipped proposers and clocks. */
const HEARTBEATS_OF_HEAD_AGE = 3
const LAG_RETRIES = 2
const LAG_DELAY_MS = 150

export interface LightClientOptions {
  /** A client for L1. The light client trusts every response of it. */
  l1: Client
  /** The address of `AndeConsensus` on L1. */
  consensus: Address
  /** The rollup's chain id. */
  chainId: number
  /**
   * The parsed `network.json`. With it, the client follows the hard forks and the changes of the
   * heartbeat that the genesis and L1 schedule.
   */
  network?: unknown
  /** The longest time between two blocks at the launch. The default is that of `network`, or 10,000. */
  heartbeatMs?: number
  /** The maximum age of the latest block. The default is three heartbeats. */
  maxHeadAgeMs?: number
  /** The L1 block that counts as final. The default is `'finalized'`. */
  l1Finality?: L1Finality
  /**
   * The hard fork of the blocks that `eth_call` reads, unless they are of Cancun. It overrides the
   * schedule of `network`. Without either, a call must have the same result under Prague and Osaka.
   */
  fork?: Fork
  /** Methods whose responses pass through when the light client cannot verify them. */
  allowUnverified?: readonly string[]
}

/**
 * A viem transport that verifies the responses of an untrusted rollup RPC against L1.
 *
 * @example
 * const transport = light(http('https://rpc.example'), { l1, consensus, chainId: 6174 })
 * const balance = await createPublicClient({ transport }).getBalance({ address })
 */
export function light(untrusted: Transport, options: LightClientOptions): Transport<'light'> {
  const {
    chainId,
    network,
    maxHeadAgeMs,
    fork,
    l1Finality = 'finalized',
    allowUnverified,
  } = options
  checkOptions({ ...options, l1Finality })
  const launch = network === undefined ? undefined : parseLaunch(network, chainId)

  // All clients of this transport share one chain, so that none of them sees the head go back.
  const upstream = untrusted({})
  const rpc: Rpc = (method, ...params) => upstream.request({ method, params })
  const deployment = (network as { l1_deployment_block?: number } | undefined)?.l1_deployment_block
  const l1 = new L1Reader(options.l1, options.consensus, l1Finality, deployment ?? 0)
  const schedule = new Schedule(l1, launch, options.heartbeatMs)
  const maxHeadAge: MaxHeadAge = async (view, ...times) => {
    if (maxHeadAgeMs !== undefined) return maxHeadAgeMs
    // The wait for the next block may have begun before a change.
    const heartbeats = await Promise.all(times.map((time) => schedule.heartbeatAt(view, time)))
    return HEARTBEATS_OF_HEAD_AGE * Math.max(...heartbeats)
  }
  const chain = new CertifiedChain(rpc, l1, chainId, maxHeadAge)
  const methods = verifiedMethods(
    rpc,
    chain,
    retryWhileLagging,
    async (view, time) => fork ?? schedule.forkAt(view, time),
  )

  const request = (async ({ method, params = [] }: { method: string; params?: unknown[] }) => {
    try {
      const verified = methods.get(method)
      if (!verified) throw new UnverifiableRequestError(method)
      return await verified(...params)
    } catch (error) {
      if (!(error instanceof UnverifiableRequestError && allowUnverified?.includes(method)))
        throw error
      return rpc(method, ...params)
    }
  }) as EIP1193RequestFn
  // The untrusted transport retries network errors already, so `createTransport` would only add delay.
  return () => ({
    config: { key: 'light', name: 'ANDE light client', type: 'light', request },
    request,
  })
}

/** Behind a load balancer, a request can reach a node that has not yet committed the newest block. */
const retryWhileLagging: Retry = (read) =>
  withRetry(read, {
    retryCount: LAG_RETRIES,
    delay: LAG_DELAY_MS,
    shouldRetry: ({ error }) =>
      error instanceof VerificationError
        ? error.reason === 'behind' || error.reason === 'withheld'
        : 'details' in error && error.details === 'header not found',
  })

function checkOptions(options: LightClientOptions & { l1Finality: L1Finality }): void {
  const { l1, consensus, chainId, heartbeatMs, maxHeadAgeMs, l1Finality, fork } = options
  const isFinality =
    typeof l1Finality === 'string'
      ? ['finalized', 'safe'].includes(l1Finality)
      : Number.isSafeInteger(l1Finality.depth) && l1Finality.depth >= 0
  const faults = [
    typeof l1?.request !== 'function' && 'l1 must be a viem client',
    !isAddress(consensus ?? '') && 'consensus must be the address of AndeConsensus',
    !(Number.isSafeInteger(chainId) && chainId > 0) && 'chainId must be a positive integer',
    !((maxHeadAgeMs ?? heartbeatMs ?? 1) > 0) && 'heartbeatMs and maxHeadAgeMs must be positive',
    !isFinality && 'l1Finality must be "finalized", "safe" or { depth }',
    ![undefined, 'prague', 'osaka'].includes(fork) && 'fork must be "prague" or "osaka"',
  ].filter(Boolean)
  if (faults.length > 0) throw new LightClientConfigError(`Invalid options: ${faults.join('; ')}.`)
}
