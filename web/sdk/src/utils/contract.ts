import { decodeFunctionResult, encodeFunctionData, toHex } from 'viem'
import type {
  Abi,
  Address,
  Client,
  ContractFunctionArgs,
  ContractFunctionName,
  ContractFunctionReturnType,
  Hex,
} from 'viem'
import { getBlock } from 'viem/actions'
import { getL1Contract, type AndeChain, type L1Client } from '../chain.js'
import { AndeError, explainError, isRevert } from '../errors.js'

export type Call = { to: Address; data?: Hex; value?: bigint; gas?: bigint }

type View = 'view' | 'pure'
type Write = 'nonpayable' | 'payable'

/** A contract on one chain, with typed reads and typed calldata. */
export type Contract<abi extends Abi> = {
  address: Address
  read<name extends ContractFunctionName<abi, View>>(
    name: name,
    ...args: Extract<ContractFunctionArgs<abi, View, name>, readonly unknown[]>
  ): Promise<ContractFunctionReturnType<abi, View, name>>
  encode<name extends ContractFunctionName<abi, Write>>(
    name: name,
    ...args: Extract<ContractFunctionArgs<abi, Write, name>, readonly unknown[]>
  ): { to: Address; data: Hex }
}

/**
 * Sends `eth_call`. Unlike viem's `call`, it never follows a CCIP-Read request, with which any token
 * could make the user's machine fetch a URL.
 */
export function ethCall(
  client: Client,
  { from, to, data, value }: Call & { from?: Address },
  blockNumber?: bigint,
): Promise<Hex> {
  const call = { from, to, data, value: value === undefined ? undefined : toHex(value) }
  const block = blockNumber === undefined ? 'latest' : toHex(blockNumber)
  return client.request({ method: 'eth_call', params: [call, block] })
}

/** Binds a contract. Reads use the latest block unless `blockNumber` is given. */
export function contractAt<const abi extends Abi>(
  client: Client,
  abi: abi,
  address: Address,
  blockNumber?: bigint,
): Contract<abi> {
  const encode = (functionName: string, ...args: readonly unknown[]) => ({
    to: address,
    data: encodeFunctionData({ abi: abi as Abi, functionName, args }),
  })
  const read = async (functionName: string, ...args: readonly unknown[]) => {
    const data = await ethCall(client, encode(functionName, ...args), blockNumber).catch((error) =>
      Promise.reject(explainError(error)),
    )
    try {
      return decodeFunctionResult({ abi: abi as Abi, functionName, args, data })
    } catch (cause) {
      const message =
        `${address} does not implement ${functionName}(). Check the address, and that the ` +
        'client is connected to the right chain.'
      throw new AndeError('missing-contract', message, { cause })
    }
  }
  return { address, read, encode } as Contract<abi>
}

/** Binds one of a rollup's L1 contracts by its name in `network.json`. */
export function l1Contract<const abi extends Abi>(
  client: L1Client,
  abi: abi,
  chain: AndeChain,
  name: string,
): Contract<abi> {
  const { address } = getL1Contract(chain, name)
  if (client.chain && client.chain.id !== chain.sourceId) {
    throw new AndeError(
      'wrong-chain',
      `${chain.name} settles on chain ${chain.sourceId}, but the L1 client is for chain ` +
        `${client.chain.id}. Pass a client of chain ${chain.sourceId}.`,
    )
  }
  return contractAt(client, abi, address)
}

/** Returns `null` if the contract rejects a call or lacks the function. An outage stays an error. */
export async function unlessReverted<result>(call: Promise<result>): Promise<result | null> {
  try {
    return await call
  } catch (error) {
    if (isRevert(error) || explainError(error).kind === 'missing-contract') return null
    throw error
  }
}

/** Returns the timestamp of the latest block, which the contracts compare their deadlines with. */
export async function chainTime(client: Client): Promise<number> {
  return Number((await getBlock(client)).timestamp)
}
