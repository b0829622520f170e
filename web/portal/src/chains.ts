import {
  chainFromNode,
  consensusAbi,
  defineAndeChain,
  explainError,
  getL1Contract,
} from '@ande/sdk'
import type { AndeChain } from '@ande/sdk'
import { type Address, type Chain, createClient } from 'viem'
import { getChainId, readContract } from 'viem/actions'
import type { Config } from './config.ts'
import { L1_ENDPOINT, NODE, endpoint, transportOf, unreachable } from './transports.ts'

const L1_NAMES: Record<number, string> = { 1: 'Ethereum', 560048: 'Hoodi', 11155111: 'Sepolia' }
/** Only a node knows the block time. Without one, the default of `network.toml` stands in. */
const DEFAULT_BLOCK_TIME = 250
/** The interval at which the portal asks L1 for a receipt is derived from this. */
const L1_BLOCK_TIME = 4_000

export function contractOf(chain: AndeChain, name: string): Address | undefined {
  return chain.contracts?.[name] && getL1Contract(chain, name).address
}

/** Defines the rollup as its node reports it. Only `portal.json` names contracts. */
function fromNode({ name, rpc, contracts, deploymentBlock }: Config): Promise<AndeChain> {
  return chainFromNode(rpc, { name, deploymentBlock, contracts: contracts.consensus && contracts })
}

/** Defines the rollup without its node, because forcing and staking need only L1. */
async function fromL1(config: Config): Promise<AndeChain | undefined> {
  const { name, rpc, l1Rpc, contracts, deploymentBlock } = config
  if (!l1Rpc || !contracts.consensus) return undefined
  const transport = transportOf(endpoint(L1_ENDPOINT, l1Rpc))
  const client = createClient({ transport, ccipRead: false })
  const consensus = { address: contracts.consensus, abi: consensusAbi }
  const id = Number(
    (await readContract(client, { ...consensus, functionName: 'config' })).l2ChainId,
  )
  const l1 = { chainId: await getChainId(client), contracts, deploymentBlock }
  return defineAndeChain({ id, blockTime: DEFAULT_BLOCK_TIME, name, rpcUrl: rpc, l1 })
}

export async function defineRollup(config: Config): Promise<AndeChain> {
  try {
    return await fromNode(config)
  } catch (error) {
    if (explainError(error).kind !== 'unreachable') throw error
    const chain = await fromL1(config).catch(() => undefined)
    if (!chain) throw unreachable(NODE, config.rpc, error)
    return chain
  }
}

/** Defines the L1 chain. Its ID is 0 if the rollup has none. */
export function defineL1(rollup: AndeChain, { l1Rpc }: Config): Chain {
  const id = rollup.sourceId ?? 0
  return {
    id,
    name: L1_NAMES[id] ?? 'L1',
    blockTime: L1_BLOCK_TIME,
    nativeCurrency: rollup.nativeCurrency,
    rpcUrls: { default: { http: l1Rpc ? [l1Rpc] : [] } },
  }
}
