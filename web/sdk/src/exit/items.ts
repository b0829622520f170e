import { encodeAbiParameters, isAddressEqual, keccak256, maxUint64, toHex, zeroHash } from 'viem'
import type { Address, Hash, Hex } from 'viem'
import { getProof } from 'viem/actions'
import { readDebt } from '../bridge/claim.js'
import { getDeposits, getWithdrawals } from '../bridge/history.js'
import { messageLeaf } from '../bridge/message.js'
import { bridgeOf, type TargetChainParameter } from '../bridge/state.js'
import { searchedPairs, type PairAddresses, type TokensParameter } from '../bridge/tokens.js'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { AndeError, explainError } from '../errors.js'
import { exitAbi, gateAbi, tokenBridgeAbi, type bridgeAbi } from '../generated/abis.js'
import { contractAt, type Contract } from '../utils/contract.js'
import { allPages } from '../utils/logs.js'
import { withSender, type AccountParameter, type SendingClient } from '../utils/sender.js'
import { validAddress } from '../utils/validate.js'

/** Storage slots of `AndeGate`, and of the balances in `AndeTokenGate`. */
const [ROOT_SLOT, ARRIVED_SLOT, WAITING_SLOT, BALANCES_SLOT] = [1n, 3n, 4n, 0n]

const REBUILD =
  'Use a node that keeps that block, or rebuild the chain with `ande bridge exit --from-l1`.'

/** Funds that one L1 transaction pays to their holder. */
export type ExitItem = {
  /** A balance, an unclaimed withdrawal, a deposit that never arrived, or a withheld amount. */
  kind: 'balance' | 'withdrawal' | 'deposit' | 'debt'
  /** The token's address on L1, or `null` for ether. */
  token: Address | null
  to: Address
  amount: bigint
  /** The transaction, with its proofs. It stays valid, so it can be stored. */
  call: { to: Address; data: Hex }
}

export type GetExitItemsParameters = TokensParameter & {
  /** A node that still has the exit block. It need not produce blocks. */
  l2Client: L2Client
  address: Address
  /** The rollup block from which to look for withdrawals, if the node has pruned older logs. */
  l2FromBlock?: bigint
}

type Search = {
  l2FromBlock: bigint | undefined
  client: L1Client
  l2Client: L2Client
  address: Address
  pairs: PairAddresses[]
  bridge: Contract<typeof bridgeAbi>
  exit: Contract<typeof exitAbi>
  blockNumber: bigint
  stateRoot: Hash
}

/**
 * Lists what the exit still owes an account, in the order in which to claim it. Before the bridge
 * has ended, the result shows what an exit would pay now.
 */
export async function getExitItems(
  client: L1Client,
  { l2Client, address, tokens, l2FromBlock }: GetExitItemsParameters,
): Promise<ExitItem[]> {
  const bridge = bridgeOf(client, l2Client.chain)
  const [blockNumber, stateRoot] = await bridge.read('exitState')
  const search = {
    l2FromBlock,
    client,
    l2Client,
    address: validAddress('address', address),
    pairs: await searchedPairs(client, l2Client.chain, tokens),
    bridge,
    exit: contractAt(client, exitAbi, await bridge.read('exit')),
    blockNumber,
    stateRoot,
  }
  // A withdrawal also pays its recipient's debts, so the debts come first.
  const items = []
  for (const find of [debts, withdrawals, deposits, balances]) items.push(...(await find(search)))
  return items
}

function mappingSlot(key: bigint | Address, slot: bigint): bigint {
  const words = [{ type: 'uint256' }, { type: 'uint256' }] as const
  return BigInt(keccak256(encodeAbiParameters(words, [BigInt(key), slot])))
}

/** Proves an account, and optionally a slot, in the exit state. */
async function prove({ l2Client, blockNumber, stateRoot }: Search, address: Address, key?: bigint) {
  // Without a ready record, the contract treats the state as empty.
  if (stateRoot === zeroHash) return { balance: 0n, value: 0n, proof: { account: [], slot: [] } }
  const storageKeys = key === undefined ? [] : [toHex(key, { size: 32 })]
  const { accountProof, balance, storageProof } = await getProof(l2Client, {
    address,
    storageKeys,
    blockNumber,
  }).catch((cause: unknown) => {
    if (explainError(cause).kind === 'unreachable') throw explainError(cause)
    const message = `The node cannot prove block ${blockNumber}. ${REBUILD}`
    throw new AndeError('not-possible', message, { cause })
  })
  if (keccak256(accountProof[0] ?? '0x') !== stateRoot) {
    const message = `The node's block ${blockNumber} is not the bridge's exit block. ${REBUILD}`
    throw new AndeError('not-possible', message)
  }
  const { value = 0n, proof: slot = [] } = storageProof[0] ?? {}
  return { balance, value, proof: { account: accountProof, slot } }
}

async function debts({ client, address, bridge, pairs }: Search): Promise<ExitItem[]> {
  const items: ExitItem[] = []
  for (const { l1Token, tokenBridge } of [
    { l1Token: null, tokenBridge: bridge.address },
    ...pairs,
  ]) {
    const debt = await readDebt(client, tokenBridge, address)
    if (!debt) continue
    const call = contractAt(client, tokenBridgeAbi, tokenBridge).encode('collect', address)
    items.push({ kind: 'debt', token: l1Token, to: address, amount: debt.owed, call })
  }
  return items
}

async function withdrawals(search: Search): Promise<ExitItem[]> {
  const { client, l2Client, address, bridge, exit, blockNumber } = search
  if (search.stateRoot === zeroHash) return []
  const root = await prove(search, gateAddress, ROOT_SLOT)
  const gate = contractAt(l2Client, gateAbi, gateAddress, blockNumber)
  const query = { l2Client, address, tokens: search.pairs.map((it) => it.l1Token) }
  const items: ExitItem[] = []
  for (const { message, token, to, amount } of await allPages((next) =>
    getWithdrawals(client, {
      ...query,
      fromBlock: search.l2FromBlock,
      toBlock: blockNumber,
      ...next,
    }),
  )) {
    if (await bridge.read('claimedLeaf', messageLeaf(message))) continue
    // In the exit state, this height covers all messages, including those of the last block.
    const proof = await gate.read('prove', message.number, maxUint64)
    const call = exit.encode('exitMessage', message, proof, root.proof)
    items.push({ kind: 'withdrawal', token, to, amount, call })
  }
  return items
}

async function deposits(search: Search): Promise<ExitItem[]> {
  const { client, l2Client, address, exit } = search
  const counters = await prove(search, gateAddress, ARRIVED_SLOT)
  const [arrived, undelivered] = [counters.value & maxUint64, (counters.value >> 64n) & maxUint64]
  if (!undelivered && arrived === (await search.bridge.read('sent'))) return []
  const query = {
    targetChain: l2Client.chain,
    address,
    tokens: search.pairs.map((it) => it.l1Token),
  }
  const items: ExitItem[] = []
  for (const { number, message, token, from, amount } of await allPages((next) =>
    getDeposits(client, { ...query, ...next }),
  )) {
    if (!isAddressEqual(from, address) || (await exit.read('returned', number))) continue
    const waiting = await prove(search, gateAddress, mappingSlot(number, WAITING_SLOT))
    if (number < arrived && !waiting.value) continue
    const call = exit.encode('exitDeposit', message, counters.proof, waiting.proof)
    items.push({ kind: 'deposit', token, to: address, amount, call })
  }
  return items
}

async function balances(search: Search): Promise<ExitItem[]> {
  const { address: to, bridge, exit } = search
  const { balance, proof: holder } = await prove(search, to)
  const items: ExitItem[] = []
  if (balance && !(await exit.read('exited', bridge.address, to))) {
    const call = exit.encode('exitEther', to, holder.account)
    items.push({ kind: 'balance', token: null, to, amount: balance, call })
  }
  for (const { l1Token, tokenBridge, l2Token } of search.pairs) {
    const { value, proof } = await prove(search, l2Token, mappingSlot(to, BALANCES_SLOT))
    if (!value || (await exit.read('exited', tokenBridge, to))) continue
    const call = exit.encode('exitTokens', tokenBridge, to, holder.account, proof)
    items.push({ kind: 'balance', token: l1Token, to, amount: value, call })
  }
  return items
}

export type ClaimExitItemParameters = AccountParameter & TargetChainParameter & { item: ExitItem }

/** Pays one item to its holder. Anyone may send it, unless the holder has code on the rollup. */
export function claimExitItem(
  client: SendingClient,
  parameters: ClaimExitItemParameters,
): Promise<Hash> {
  const { to, data } = parameters.item.call
  return withSender(client, parameters.targetChain.sourceId, parameters, (sender) =>
    sender.send({ to, data }),
  )
}
