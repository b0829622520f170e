import { decodeAbiParameters, erc20Abi, hexToString, isAddressEqual, size } from 'viem'
import { maxUint256, toFunctionSelector, zeroAddress } from 'viem'
import type { Address, Client, Hash, Hex } from 'viem'
import { getCode } from 'viem/actions'
import type { AndeChain, L1Client, L2Client } from '../chain.js'
import { readCapabilities } from '../compat/bridge.js'
import { AndeError, explainError } from '../errors.js'
import { tokenFactoryAbi } from '../generated/abis.js'
import { contractAt, ethCall, unlessReverted } from '../utils/contract.js'
import { withRollupSender, withSender } from '../utils/sender.js'
import type { AccountParameter, SendingClient } from '../utils/sender.js'
import { printable } from '../utils/text.js'
import { validAddress, validInteger } from '../utils/validate.js'
import { bridgeOf, type TargetChainParameter } from './state.js'

/** The most pairs in one listing. Anyone can create pairs, and each costs several requests. */
const MAX_LISTED = 50
/** The most pairs that a search covers unless the caller names the tokens. */
const MAX_SEARCHED = 200

export type PairAddresses = {
  /** The token on L1. */
  l1Token: Address
  /** The contract that locks the token on L1. */
  tokenBridge: Address
  /** The token on the rollup. */
  l2Token: Address
}

/** Anyone can choose a name or symbol, so show the address too, and never render them as HTML. */
export type TokenMetadata = { name: string; symbol: string; decimals: number | null }

export type TokenPair = PairAddresses &
  TokenMetadata & {
    /** Whether `l2Token` exists yet. */
    isDeployed: boolean
  }

/** Reads any ERC-20 token's metadata, without control characters and cut to 64 characters. */
export async function getTokenMetadata(
  client: Client,
  { token }: { token: Address },
): Promise<TokenMetadata> {
  const to = validAddress('token', token)
  const text = async (signature: string) =>
    decodeText(await unlessReverted(ethCall(client, { to, data: toFunctionSelector(signature) })))
  const [name, symbol, decimals] = await Promise.all([
    text('name()'),
    text('symbol()'),
    unlessReverted(contractAt(client, erc20Abi, to).read('decimals')),
  ])
  return { name, symbol, decimals: decimals !== null && decimals <= 255 ? decimals : null }
}

function decodeText(data: Hex | null): string {
  if (!data) return ''
  // Some old tokens return bytes32.
  if (size(data) === 32) return printable(hexToString(data).split('\0')[0] ?? '')
  try {
    return printable(decodeAbiParameters([{ type: 'string' }], data)[0])
  } catch {
    return ''
  }
}

async function findFactory(client: L1Client, chain: AndeChain) {
  const bridge = bridgeOf(client, chain)
  if (!(await readCapabilities(client, bridge.address)).hasTokenFactory) return null
  const factory = contractAt(client, tokenFactoryAbi, await bridge.read('tokenFactory'))
  // The bridge names its factory before that is deployed.
  const owner = await unlessReverted(factory.read('bridge'))
  return owner && isAddressEqual(owner, bridge.address) ? factory : null
}

async function factoryOf(client: L1Client, chain: AndeChain) {
  const factory = await findFactory(client, chain)
  if (factory) return factory
  const message = "The bridge has no token factory of its own. Ask the chain's owner to deploy it."
  throw new AndeError('missing-contract', message)
}

type Factory = Awaited<ReturnType<typeof factoryOf>>

async function addressesOf(factory: Factory, token: Address): Promise<PairAddresses | null> {
  const l1Token = validAddress('token', token)
  const [tokenBridge, l2Token] = await factory.read('pairOf', l1Token)
  return tokenBridge === zeroAddress ? null : { l1Token, tokenBridge, l2Token }
}

async function describePair(
  client: L1Client,
  l2Client: L2Client,
  pair: PairAddresses,
): Promise<TokenPair> {
  const isDeployed = Boolean(await getCode(l2Client, { address: pair.l2Token }))
  const onL1 = await getTokenMetadata(client, { token: pair.l1Token }).catch((error: unknown) => {
    // A hostile token can fail in any way, and must not break the listing of the others.
    if (explainError(error).kind === 'unreachable') throw error
    return { name: '', symbol: '', decimals: null }
  })
  if (!isDeployed) return { ...pair, ...onL1, isDeployed }
  // The L1 token can change its metadata, and the rollup's contract cannot. But a node that
  // overstates the decimals would multiply the user's amounts, so L1 must not contradict it.
  const onL2 = await getTokenMetadata(l2Client, { token: pair.l2Token })
  const isDisputed = onL1.decimals !== null && onL1.decimals !== onL2.decimals
  return { ...pair, ...onL2, decimals: isDisputed ? null : onL2.decimals, isDeployed }
}

export type GetTokenPairParameters = {
  l2Client: L2Client
  /** The token's address on L1. */
  token: Address
}

/** Returns the canonical pair of an L1 token, or `null` if nobody has created it. */
export async function getTokenPair(
  client: L1Client,
  { l2Client, token }: GetTokenPairParameters,
): Promise<TokenPair | null> {
  const pair = await addressesOf(await factoryOf(client, l2Client.chain), token)
  return pair && describePair(client, l2Client, pair)
}

/** Returns a pair that can carry transfers. */
export async function usablePair(
  client: L1Client,
  parameters: GetTokenPairParameters,
): Promise<TokenPair> {
  const pair = await getTokenPair(client, parameters)
  if (pair?.isDeployed) return pair
  const remedy = pair
    ? 'has no contract on the rollup yet. Call deployL2Token.'
    : "has no pair. Check that this is the token's address on L1, and call createTokenPair."
  throw new AndeError('not-possible', `${parameters.token} ${remedy}`)
}

/** Amounts are in the token's smallest unit. */
export type TokenCap = {
  /** The balance above which deposits are rejected; `null` if the token has no cap. */
  cap: bigint | null
  /** The tokens that the pair holds on L1. */
  balance: bigint
}

export type GetTokenCapParameters = TargetChainParameter & {
  /** The token's address on L1. */
  token: Address
}

/** Returns a token's deposit cap. On a bridge that caps tokens, it is 0 until the owner raises it. */
export async function getTokenCap(
  client: L1Client,
  parameters: GetTokenCapParameters,
): Promise<TokenCap> {
  const token = validAddress('token', parameters.token)
  const bridge = bridgeOf(client, parameters.targetChain)
  const pair = await addressesOf(await factoryOf(client, parameters.targetChain), token)
  const { hasAdmin } = await readCapabilities(client, bridge.address)
  const [cap, balance] = await Promise.all([
    hasAdmin ? bridge.read('tokenCap', token) : maxUint256,
    pair ? contractAt(client, erc20Abi, token).read('balanceOf', pair.tokenBridge) : 0n,
  ])
  return { cap: cap === maxUint256 ? null : cap, balance }
}

async function pairsAt(factory: Factory, start: number, end: number): Promise<PairAddresses[]> {
  const pairs = []
  for (let index = start; index < end; index++) {
    pairs.push(await addressesOf(factory, await factory.read('tokens', BigInt(index))))
  }
  return pairs.filter((pair) => pair !== null)
}

export type GetTokenPairsParameters = { l2Client: L2Client; offset?: number; count?: number }

/** Lists up to 50 pairs in the order of their creation. The factory vouches for none of them. */
export async function getTokenPairs(
  client: L1Client,
  { l2Client, offset = 0, count = MAX_LISTED }: GetTokenPairsParameters,
): Promise<{ items: TokenPair[]; total: number }> {
  const end = validInteger('offset', offset, 0) + validInteger('count', count, 1, MAX_LISTED)
  const factory = await findFactory(client, l2Client.chain)
  if (!factory) return { items: [], total: 0 }
  const total = Number(await factory.read('tokenCount'))
  const pairs = await pairsAt(factory, offset, Math.min(end, total))
  return { items: await Promise.all(pairs.map((it) => describePair(client, l2Client, it))), total }
}

export type TokensParameter = {
  /** The L1 tokens to cover. Defaults to all tokens with a pair, if there are at most 200. */
  tokens?: readonly Address[]
}

/** Returns the pairs that a search covers. */
export async function searchedPairs(
  client: L1Client,
  chain: AndeChain,
  tokens: readonly Address[] | undefined,
): Promise<PairAddresses[]> {
  const factory = tokens?.length === 0 ? null : await findFactory(client, chain)
  if (!factory) return []
  const count = tokens?.length ?? Number(await factory.read('tokenCount'))
  if (count > MAX_SEARCHED) {
    const message = `${count} tokens are too many to search. Name at most ${MAX_SEARCHED} in tokens.`
    throw new AndeError('invalid-input', message)
  }
  if (!tokens) return pairsAt(factory, 0, count)
  const unique = new Set(tokens.map((token) => validAddress('token', token)))
  const pairs = await Promise.all([...unique].map((token) => addressesOf(factory, token)))
  return pairs.filter((pair) => pair !== null)
}

export type CreateTokenPairParameters = AccountParameter & TargetChainParameter & { token: Address }

/** Creates the pair of an L1 token, once per token. {@link deployL2Token} completes it. */
export function createTokenPair(
  client: SendingClient,
  parameters: CreateTokenPairParameters,
): Promise<Hash> {
  const { targetChain, token } = parameters
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const erc20 = contractAt(client, erc20Abi, validAddress('token', token))
    if ((await unlessReverted(erc20.read('totalSupply'))) === null) {
      throw new AndeError('invalid-input', `${token} is not an ERC-20 token on L1. Check it.`)
    }
    return sender.send((await factoryOf(client, targetChain)).encode('createPair', token))
  })
}

export type DeployL2TokenParameters = AccountParameter & { l1Client: L1Client; token: Address }

/** Deploys a pair's contract on the rollup. `token` is the address on L1. */
export function deployL2Token(
  client: L2Client,
  parameters: DeployL2TokenParameters,
): Promise<Hash> {
  const { l1Client, token } = parameters
  return withRollupSender(client, client.chain.id, parameters, async (sender) => {
    const pair = await getTokenPair(l1Client, { l2Client: client, token })
    if (!pair || pair.isDeployed) {
      const reason = pair ? 'is already deployed' : 'has no pair. Call createTokenPair first'
      throw new AndeError('not-possible', `${token} ${reason}.`)
    }
    const [to, data] = await (await factoryOf(l1Client, client.chain)).read('gateDeployment', token)
    if (!(await getCode(client, { address: to }))) {
      const message = `The rollup lacks the deterministic deployer ${to}. Ask the chain's owner.`
      throw new AndeError('missing-contract', message)
    }
    return sender.send({ to, data })
  })
}
