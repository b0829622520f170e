import { getAbiItem, getAddress, isAddressEqual, slice } from 'viem'
import type { Address, Client, Hash } from 'viem'
import { getLogs } from 'viem/actions'
import { gateAddress, getL1Contract, type L1Client, type L2Client } from '../chain.js'
import { bridgeAbi, gateAbi, tokenBridgeAbi } from '../generated/abis.js'
import { searchLogs, type BlockRange, type Page, type SearchParameters } from '../utils/logs.js'
import { validAddress } from '../utils/validate.js'
import { tokenPayload, type Message } from './message.js'
import { bridgeOf, type TargetChainParameter } from './state.js'
import { searchedPairs, type TokensParameter } from './tokens.js'

/** A deposit or withdrawal, as the logs of the sending chain show it. */
export type Transfer = {
  /** Pass this to `getDepositStatus` or `getWithdrawalStatus`. */
  number: bigint
  /** The transaction on the sending chain. */
  hash: Hash
  blockNumber: bigint
  from: Address
  to: Address
  amount: bigint
  /** The token's address on L1, or `null` for ether. */
  token: Address | null
  /** The message that carries the transfer. For a token it runs between the pair's contracts. */
  message: Message
}

/** The contracts that send transfers in one direction. */
type Direction = {
  client: Client
  chainId: number
  gateway: Address
  abi: typeof bridgeAbi | typeof gateAbi
  routes: { token: Address; sender: Address; receiver: Address }[]
}

async function etherTransfers(
  { client, gateway, abi }: Direction,
  args: { from: Address } | { to: Address },
  range: BlockRange,
): Promise<Transfer[]> {
  // The two events differ only in their last field, which is not needed.
  const event = getAbiItem({ abi: abi as typeof gateAbi, name: 'Sent' })
  const logs = await getLogs(client, { address: gateway, event, args, strict: true, ...range })
  return logs
    .filter(({ args }) => args.amount > 0n)
    .map(({ args: { number, from, to, amount }, transactionHash: hash, blockNumber }) => {
      const message = { number, from, to, amount, payload: '0x' } as const
      return { number, hash, blockNumber, from, to, amount, token: null, message }
    })
}

async function tokenTransfers(
  { client, chainId, routes }: Direction,
  from: Address,
  range: BlockRange,
): Promise<Transfer[]> {
  if (routes.length === 0) return []
  const logs = await getLogs(client, {
    address: routes.map(({ sender }) => sender),
    event: getAbiItem({ abi: tokenBridgeAbi, name: 'CrosschainFungibleTransferSent' }),
    args: { from },
    strict: true,
    ...range,
  })
  return logs.flatMap(({ address, args, transactionHash: hash, blockNumber }) => {
    const route = routes.find(({ sender }) => isAddressEqual(sender, address))
    if (!route) return []
    // The ID is the message's number plus one, and an ERC-7930 address ends with the account.
    const [number, to] = [BigInt(args.sendId) - 1n, getAddress(slice(args.to, -20))]
    const payload = tokenPayload(chainId, from, to, args.amount)
    const message = { number, from: route.sender, to: route.receiver, amount: 0n, payload }
    return { number, hash, blockNumber, from, to, amount: args.amount, token: route.token, message }
  })
}

function searchTransfers(
  direction: Direction,
  parameters: SearchParameters & { address: Address; fromBlock: bigint },
): Promise<Page<Transfer>> {
  const address = validAddress('address', parameters.address)
  return searchLogs(direction.client, parameters, async (range) => {
    const found = await Promise.all([
      etherTransfers(direction, { from: address }, range),
      etherTransfers(direction, { to: address }, range),
      tokenTransfers(direction, address, range),
    ])
    const unique = new Map(found.flat().map((transfer) => [transfer.number, transfer]))
    return [...unique.values()].sort((a, b) => Number(b.number - a.number))
  })
}

type HistoryParameters = SearchParameters & TokensParameter & { address: Address }

export type GetDepositsParameters = HistoryParameters & TargetChainParameter

/** Finds the deposits that an account has sent, and those of ether to it, in the logs of L1. */
export async function getDeposits(
  client: L1Client,
  parameters: GetDepositsParameters,
): Promise<Page<Transfer>> {
  const { targetChain, tokens } = parameters
  const gateway = bridgeOf(client, targetChain).address
  const routes = (await searchedPairs(client, targetChain, tokens)).map((pair) => ({
    token: pair.l1Token,
    sender: pair.tokenBridge,
    receiver: pair.l2Token,
  }))
  const { blockCreated = 0 } = getL1Contract(targetChain, 'bridge')
  return searchTransfers(
    { client, chainId: Number(targetChain.sourceId), gateway, abi: bridgeAbi, routes },
    { ...parameters, fromBlock: parameters.fromBlock ?? BigInt(blockCreated) },
  )
}

export type GetWithdrawalsParameters = HistoryParameters & { l2Client: L2Client }

/** Finds the withdrawals that an account has sent, and those of ether to it, in the rollup's logs. */
export async function getWithdrawals(
  client: L1Client,
  parameters: GetWithdrawalsParameters,
): Promise<Page<Transfer>> {
  const { l2Client, tokens } = parameters
  const routes = (await searchedPairs(client, l2Client.chain, tokens)).map((pair) => ({
    token: pair.l1Token,
    sender: pair.l2Token,
    receiver: pair.tokenBridge,
  }))
  return searchTransfers(
    { client: l2Client, chainId: l2Client.chain.id, gateway: gateAddress, abi: gateAbi, routes },
    { ...parameters, fromBlock: parameters.fromBlock ?? 0n },
  )
}
