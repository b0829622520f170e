import { createClient, http } from 'viem'
import type { Account, Address, Chain, ChainContract, ChainFees, Client, Transport } from 'viem'
import { estimateMaxPriorityFeePerGas, getBlock } from 'viem/actions'
import { AndeError, explainError } from './errors.js'
import { getNodeStatus } from './node.js'
import { verifyHash } from './signatures.js'
import { invalid, validAddress, validInteger, validObject, validUrl } from './utils/validate.js'

/** The address of `AndeGate`, the bridge's contract on the rollup. */
export const gateAddress = '0x000000000000000000000000000000000000a4de'

const MULTICALL3 = '0xcA11bde05977b3631167028862bE2a173976CA11'
/** The format of `network.json` that this release reads. */
const NETWORK_FORMAT = 1
/** The default of `ande devnet --block-time`, in milliseconds. */
const DEVNET_BLOCK_TIME = 1_000

/**
 * A viem chain with its block time. `contracts` has the L1 contracts under their names in
 * `network.json`, and then under `sourceId`, as in `viem/op-stack`.
 */
export type AndeChain = Chain<undefined> & { blockTime: number }

/** A client of the rollup. */
export type L2Client = Client<Transport, AndeChain, Account | undefined>
/** A client of L1. */
export type L1Client = Client<Transport, Chain | undefined, Account | undefined>

/** Addresses by their names in `network.json`, such as `consensus` or `stake_token`. */
type L1Contracts = Readonly<Record<string, Address | undefined>>

export type AndeChainConfig = {
  id: number
  name?: string
  /** Milliseconds between blocks under load. It only paces polling and estimates of waiting times. */
  blockTime: number
  rpcUrl: string
  webSocketUrl?: string
  /** Whether the chain has Multicall3 at its usual address, which viem's `multicall` needs. */
  hasMulticall3?: boolean
  /** Omit this for a chain that does not settle on L1. */
  l1?: {
    chainId: number
    contracts: L1Contracts
    /** Log searches on L1 stop at this block. */
    deploymentBlock?: number
  }
}

// The node's suggested tip covers the floor. A base fee that outgrows the maximum fee would push the
// effective tip below the floor, and viem's margin of 20 % lasts for less than two full blocks.
const fees: ChainFees<undefined> = {
  async estimateFeesPerGas({ block, client, request, type }) {
    if (type !== 'eip1559') return null
    const maxPriorityFeePerGas =
      request?.maxPriorityFeePerGas ?? (await estimateMaxPriorityFeePerGas(client))
    // Despite its type, the block is missing when an application calls `estimateFeesPerGas`.
    const { baseFeePerGas } = block ?? (await getBlock(client))
    const maxFeePerGas = request?.maxFeePerGas ?? 2n * (baseFeePerGas ?? 0n) + maxPriorityFeePerGas
    return { maxFeePerGas, maxPriorityFeePerGas }
  },
}

/** Defines a chain from explicit values. */
export function defineAndeChain(config: AndeChainConfig): AndeChain {
  const { l1, webSocketUrl } = config
  const id = validInteger('The chain ID', config.id, 1)
  const name = config.name ?? `ANDE ${id}`
  if (typeof name !== 'string' || !name) throw invalid('The name', 'a nonempty string', name)
  const settlement = l1 && settlementOf(l1)
  return {
    id,
    name,
    nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 },
    blockTime: validInteger('The block time in milliseconds', config.blockTime, 1),
    rpcUrls: {
      default: {
        http: [validUrl('rpcUrl', config.rpcUrl, 'http')],
        ...(webSocketUrl ? { webSocket: [validUrl('webSocketUrl', webSocketUrl, 'ws')] } : {}),
      },
    },
    fees,
    verifyHash,
    ...settlement,
    ...(config.hasMulticall3 && {
      contracts: { ...settlement?.contracts, multicall3: { address: MULTICALL3 } },
    }),
  }
}

function settlementOf(l1: NonNullable<AndeChainConfig['l1']>): Partial<AndeChain> {
  const sourceId = validInteger('The L1 chain ID', l1.chainId, 1)
  const blockCreated = validInteger('The L1 deployment block', l1.deploymentBlock ?? 0, 0)
  const listed = validObject('The list of contracts', l1.contracts)
  validAddress('The contract consensus', listed.consensus)
  const contracts = Object.entries(listed)
    .filter(([, address]) => address !== undefined && address !== null)
    .map(([name, address]) => [
      name,
      { [sourceId]: { address: validAddress(`The contract ${name}`, address), blockCreated } },
    ])
  if (listed.bridge) contracts.push(['gate', { address: gateAddress }] as never)
  return { sourceId, contracts: Object.fromEntries(contracts) }
}

/** Defines a chain from the parsed `network.json`, which does not name an RPC endpoint. */
export function chainFromNetwork(
  network: unknown,
  urls: Pick<AndeChainConfig, 'rpcUrl' | 'webSocketUrl'>,
): AndeChain {
  const file = validObject('The parsed network.json', network)
  if (typeof file.format === 'number' && file.format > NETWORK_FORMAT) {
    throw new AndeError('invalid-input', `network.json has format ${file.format}. Upgrade the SDK.`)
  }
  if (file.format !== NETWORK_FORMAT) throw invalid('format in network.json', '1', file.format)
  const accounts = Object.keys((file.genesis as { alloc?: object } | undefined)?.alloc ?? {})
  return defineAndeChain({
    ...urls,
    id: file.l2_chain_id,
    name: file.name,
    blockTime: validObject('settings in network.json', file.settings).block_time_ms,
    hasMulticall3: accounts.some((it) => it.toLowerCase() === MULTICALL3.toLowerCase()),
    l1: {
      chainId: file.l1_chain_id,
      contracts: file.contracts,
      deploymentBlock: file.l1_deployment_block,
    },
  } as AndeChainConfig)
}

/** Defines a chain from the parsed `devnet.json`. Pass the devnet's `--block-time`, if any. */
export function chainFromDevnet(devnet: unknown, options: { blockTime?: number } = {}): AndeChain {
  const file = validObject('The parsed devnet.json', devnet)
  const node = validObject('validators[0] in devnet.json', (file.validators as unknown[])?.[0])
  const { consensus, coordinator, bridge, rewards, token_factory, surplus, sponsor } = file
  const contracts = { consensus, coordinator, bridge, rewards, token_factory, surplus, sponsor }
  return defineAndeChain({
    id: file.l2_chain_id,
    name: 'ANDE devnet',
    blockTime: options.blockTime ?? DEVNET_BLOCK_TIME,
    rpcUrl: file.lb_rpc ?? node.rpc,
    webSocketUrl: file.lb_ws ?? node.ws,
    hasMulticall3: true,
    l1: file.l1_chain_id && {
      chainId: file.l1_chain_id,
      contracts: { ...contracts, stake_token: file.token },
    },
  } as AndeChainConfig)
}

/**
 * Asks a node for the chain IDs and the block time. The L1 contracts receive money, so they never
 * come from the node: without `contracts`, the definition has no L1.
 */
export async function chainFromNode(
  rpcUrl: string,
  options: { name?: string; contracts?: L1Contracts; deploymentBlock?: number } = {},
): Promise<AndeChain> {
  const { name, contracts, deploymentBlock } = options
  const client = createClient({ transport: http(validUrl('rpcUrl', rpcUrl, 'http')) })
  try {
    const { chain, l1 } = await getNodeStatus(client)
    return defineAndeChain({
      name,
      id: chain.l2_chain_id,
      blockTime: chain.block_time_ms,
      rpcUrl,
      l1: l1 && contracts ? { chainId: l1.chain_id, contracts, deploymentBlock } : undefined,
    })
  } catch (error) {
    const explained = explainError(error)
    if (explained.kind !== 'unknown') throw explained
    const message = 'The endpoint does not serve ande_status. Define the chain from network.json.'
    throw new AndeError('not-possible', message, { cause: error })
  }
}

export function findL1Contract(chain: AndeChain, name: string): ChainContract | undefined {
  const bySource = chain.contracts?.[name] as Record<number, ChainContract> | undefined
  return chain.sourceId === undefined ? undefined : bySource?.[chain.sourceId]
}

/** Returns one of the chain's L1 contracts by its name in `network.json`. */
export function getL1Contract(chain: AndeChain, name: string): ChainContract {
  if (!chain)
    throw invalid('The rollup chain', 'a definition such as chainFromNetwork returns', chain)
  const contract = findL1Contract(chain, name)
  if (contract) return contract
  throw new AndeError(
    'missing-contract',
    `The definition of ${chain.name} has no L1 contract "${name}". If the chain has one, define ` +
      'the chain from network.json.',
  )
}
