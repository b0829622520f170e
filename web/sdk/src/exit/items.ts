import { getAddress, isAddressEqual, maxUint64, toHex, zeroAddress, zeroHash } from 'viem'
import type { Address, Hash, Hex } from 'viem'
import { getCode } from 'viem/actions'
import { getDeposits, getWithdrawals } from '../bridge/history.js'
import { bridgeOf, type TargetChainParameter } from '../bridge/state.js'
import { searchedPairs, type PairAddresses, type TokensParameter } from '../bridge/tokens.js'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { collectCall, isClaimed, readCapabilities, readDebt } from '../compat/bridge.js'
import { AndeError } from '../errors.js'
import { exitAbi, gateAbi, type bridgeAbi } from '../generated/abis.js'
import { contractAt, type Contract } from '../utils/contract.js'
import { allPages } from '../utils/logs.js'
import { withSender, type AccountParameter, type SendingClient } from '../utils/sender.js'
import { validAddress } from '../utils/validate.js'
import { mappingSlot, prove, type ExitSource, type Proven } from './proofs.js'
import { requireExit } from './status.js'

/** Storage slots of `AndeGate`. */
const [ROOT_SLOT, ARRIVED_SLOT, WAITING_SLOT, RECIPIENTS_SLOT] = [1n, 3n, 4n, 7n]
/** Storage slots of the balances in `AndeTokenGate` and in WETH. */
const [BALANCES_SLOT, WETH_BALANCES_SLOT] = [0n, 3n]
const WETH = '0x4200000000000000000000000000000000000006'

/** One L1 transaction of an account's exit. */
export type ExitItem = {
  /**
   * A balance, WETH that is paid as ether, an unclaimed withdrawal, a deposit that never arrived, or
   * an amount that a daily limit withheld. The kind `recipient` pays nothing: it proves the
   * account's exit recipient, and must be claimed before the balances and the WETH.
   */
  kind: 'balance' | 'weth' | 'withdrawal' | 'deposit' | 'debt' | 'recipient'
  /** The token's address on L1, or `null` for ether. */
  token: Address | null
  to: Address
  amount: bigint
  /** The only account that can send the transaction, or `null` if anyone can. */
  sender: Address | null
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

type Search = ExitSource & {
  l2FromBlock: bigint | undefined
  client: L1Client
  address: Address
  pairs: PairAddresses[]
  bridge: Contract<typeof bridgeAbi>
  exit: Contract<typeof exitAbi>
  hasAdmin: boolean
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
  await requireExit(client, bridge.address)
  const [blockNumber, stateRoot] = await bridge.read('exitState')
  const search = {
    l2FromBlock,
    client,
    l2Client,
    address: validAddress('address', address),
    pairs: await searchedPairs(client, l2Client.chain, tokens),
    bridge,
    exit: contractAt(client, exitAbi, await bridge.read('exit')),
    hasAdmin: (await readCapabilities(client, bridge.address)).hasAdmin,
    blockNumber,
    stateRoot,
  }
  // A withdrawal also pays its recipient's debts, so the debts come first.
  const items = []
  for (const find of [debts, withdrawals, deposits, balances]) items.push(...(await find(search)))
  return items
}

async function debts({ client, address, bridge, pairs }: Search): Promise<ExitItem[]> {
  const items: ExitItem[] = []
  for (const { l1Token, tokenBridge } of [
    { l1Token: null, tokenBridge: bridge.address },
    ...pairs,
  ]) {
    const debt = await readDebt(client, bridge.address, { contract: tokenBridge, to: address })
    if (!debt) continue
    const call = collectCall(client, debt)
    items.push({ kind: 'debt', token: l1Token, to: address, amount: debt.owed, sender: null, call })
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
    if (await isClaimed(client, bridge.address, message)) continue
    // In the exit state, this height covers all messages, including those of the last block.
    const proof = await gate.read('prove', message.number, maxUint64)
    const call = exit.encode('exitMessage', message, proof, root.proof)
    items.push({ kind: 'withdrawal', token, to, amount, sender: null, call })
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
    // A depositor with code must ask itself, and the recipient may take the deposit instead (R151).
    const mustAsk = search.hasAdmin && Boolean(await getCode(client, { address: from }))
    if (!isAddressEqual(from, address) && !mustAsk) continue
    const waiting = await prove(search, gateAddress, mappingSlot(number, WAITING_SLOT))
    if ((number < arrived && !waiting.value) || (await exit.read('returned', number))) continue
    const call = exit.encode('exitDeposit', message, counters.proof, waiting.proof)
    items.push({
      kind: 'deposit',
      token,
      to: address,
      amount,
      sender: mustAsk ? address : null,
      call,
    })
  }
  return items
}

async function balances(search: Search): Promise<ExitItem[]> {
  const { address, exit, hasAdmin } = search
  const holder = await prove(search, address)
  const unpaid = await unpaidBalances(search, holder)
  if (unpaid.length === 0) return []
  const slot = mappingSlot(address, RECIPIENTS_SLOT)
  const named = hasAdmin ? await prove(search, gateAddress, slot) : null
  if (!named?.value) {
    // Somebody else may control the L1 address of a contract, or of an unused account (R197).
    const mustAsk = holder.hasCode || (hasAdmin && holder.nonce === 0)
    return unpaid.map((item) => ({ ...item, to: address, sender: mustAsk ? address : null }))
  }
  const to = getAddress(toHex(named.value, { size: 20 }))
  if ((await exit.read('recipientOf', address)) === zeroAddress) {
    const call = exit.encode('proveRecipient', address, named.proof)
    unpaid.unshift({ kind: 'recipient', token: null, amount: 0n, call })
  }
  return unpaid.map((item) => ({ ...item, to, sender: null }))
}

type Unpaid = Omit<ExitItem, 'to' | 'sender'>

async function unpaidBalances(search: Search, holder: Proven): Promise<Unpaid[]> {
  const { address, bridge, exit } = search
  const { account } = holder.proof
  const items: Unpaid[] = []
  if (holder.balance && !(await exit.read('exited', bridge.address, address))) {
    const call = exit.encode('exitEther', address, account)
    items.push({ kind: 'balance', token: null, amount: holder.balance, call })
  }
  if (search.hasAdmin) {
    const { value, proof } = await prove(search, WETH, mappingSlot(address, WETH_BALANCES_SLOT))
    if (value && !(await exit.read('exitedWrapped', address))) {
      const call = exit.encode('exitWrappedEther', address, account, proof)
      items.push({ kind: 'weth', token: null, amount: value, call })
    }
  }
  for (const { l1Token, tokenBridge, l2Token } of search.pairs) {
    const { value, proof } = await prove(search, l2Token, mappingSlot(address, BALANCES_SLOT))
    if (!value || (await exit.read('exited', tokenBridge, address))) continue
    const call = exit.encode('exitTokens', tokenBridge, address, account, proof)
    items.push({ kind: 'balance', token: l1Token, amount: value, call })
  }
  return items
}

export type ClaimExitItemParameters = AccountParameter & TargetChainParameter & { item: ExitItem }

/** Sends the transaction of one item. Anyone may do so, unless the item names a `sender`. */
export function claimExitItem(
  client: SendingClient,
  parameters: ClaimExitItemParameters,
): Promise<Hash> {
  const { call, sender: required } = parameters.item
  return withSender(client, parameters.targetChain.sourceId, parameters, (sender) => {
    if (required && !isAddressEqual(required, sender.address)) {
      const message = `Only ${required} can claim this item. Send it from that account.`
      throw new AndeError('not-possible', message)
    }
    return sender.send({ to: call.to, data: call.data })
  })
}
