// Runs the bridge's reads against scripted contracts, for the releases and the accounts that the
// devnet does not have.
import * as sdk from '@ande/sdk'
import { concat, createClient, custom, decodeFunctionData, encodeFunctionData } from 'viem'
import { encodeFunctionResult, getAddress, keccak256, toFunctionSelector } from 'viem'
import { encodeAbiParameters, toHex, zeroAddress, zeroHash } from 'viem'
import type { Abi, AbiFunction, Address, Hex } from 'viem'
import { describe, expect, test } from 'vitest'
import { expectFailure, present } from './support.js'

const DAY = 86_400
const NOW = 100 * DAY
const WETH = '0x4200000000000000000000000000000000000006'
const addressOf = (number: number) => getAddress(toHex(number, { size: 20 }))
const [BRIDGE, CONSENSUS, ADMIN, EXIT] = [addressOf(1), addressOf(2), addressOf(3), addressOf(4)]
const [HOLDER, RECIPIENT] = [addressOf(5), addressOf(6)]
const STATE_NODE = '0x01'

const targetChain = sdk.defineAndeChain({
  id: 901,
  blockTime: 1_000,
  rpcUrl: 'http://127.0.0.1:1',
  l1: { chainId: 900, contracts: { consensus: CONSENSUS, bridge: BRIDGE } },
})

/** The results of a contract's functions. Any other function reverts, and is not in its code. */
type Script = Record<string, unknown>
type Methods = Record<string, (...params: never[]) => unknown>

const abi: Abi = [
  ...sdk.bridgeAbi,
  ...sdk.limitedBridgeAbi,
  ...sdk.adminAbi,
  ...sdk.exitAbi,
  ...sdk.consensusAbi.filter(
    (item) => item.type === 'function' && /^(launched|paused)$/.test(item.name),
  ),
]

function transportOf(contracts: Record<Address, Script>, more: Methods = {}) {
  const functionsOf = (address: Address) =>
    abi.filter((it): it is AbiFunction => 'name' in it && it.name in (contracts[address] ?? {}))
  const methods: Methods = {
    eth_chainId: () => toHex(900),
    eth_blockNumber: () => '0x1',
    eth_getLogs: () => [],
    eth_getBalance: () => toHex(500),
    eth_getBlockByNumber: () => ({ timestamp: toHex(NOW) }),
    eth_getCode: (address: Address) =>
      concat(['0x', ...functionsOf(address).map((it) => concat(['0x63', toFunctionSelector(it)]))]),
    eth_call({ to, data }: { to: Address; data: Hex }) {
      const item = functionsOf(to).find((it) => data.startsWith(toFunctionSelector(it)))
      if (!item) throw { code: 3, message: 'execution reverted' }
      return encodeFunctionResult({ abi: [item], result: contracts[to]?.[item.name] } as never)
    },
    ...more,
  }
  const request = async ({ method, params = [] }: { method: string; params?: never[] }) =>
    present(methods[method])(...params)
  return custom({ request }, { retryCount: 0 })
}

const l1Of = (bridge: Script, others: Record<Address, Script> = {}) =>
  createClient({
    transport: transportOf({
      [BRIDGE]: bridge,
      [CONSENSUS]: { launched: true, paused: [0, 0n] },
      [ADMIN]: { openProposal: [proposal, BigInt(NOW + 13 * DAY), BigInt(NOW + 29 * DAY)] },
      [EXIT]: { exited: false, exitedWrapped: false, recipientOf: zeroAddress },
      ...others,
    }),
  })
const l2Of = (methods: Methods) =>
  createClient({ chain: targetChain, transport: transportOf({}, methods) })

const proposal = {
  id: 4n,
  proposedAt: BigInt(NOW - DAY),
  validatorsApproved: false,
  attestersApproved: true,
  notice: 0,
  calls: [{ target: BRIDGE, data: '0x01' }],
}
const common = {
  cap: 900n,
  fee: 1n,
  sent: 0n,
  records: [{ root: zeroHash, batchIndex: 1, previous: 0, height: 70n, era: 0, readyAt: 1n }],
}
const limits = {
  state: [CONSENSUS, 60n, BigInt(NOW + 5), 1n],
  leftToday: 3n,
  owed: 5n,
  successor: RECIPIENT,
  movesAt: 7n,
  hasMoved: false,
}
const exitable = {
  verifier: ADMIN,
  exit: EXIT,
  hasEnded: false,
  claimedLeaf: true,
  exitState: [70n, keccak256(STATE_NODE)],
}
const unpaused = { state: [CONSENSUS, 60n, 0n, 1n] }
const v02 = { ...common, ...limits, claimed: true }
const v03 = {
  ...common,
  ...limits,
  ...exitable,
  collectable: 2n,
  pendingVerifier: [zeroAddress, 0n],
  endsAt: BigInt(NOW + 9 * DAY - 1),
}
const current = {
  ...common,
  ...exitable,
  state: [CONSENSUS, 60n, BigInt(NOW - 5), 1n],
  admin: ADMIN,
  endsAt: BigInt(NOW + 69 * DAY),
}

describe('the state', () => {
  const stateOf = (...scripts: Parameters<typeof l1Of>) =>
    sdk.getBridgeState(l1Of(...scripts), { targetChain })
  const limited = {
    struckAt: null,
    proposal: null,
    leftToday: 3n,
    pausedUntil: NOW + 5,
    successor: { address: RECIPIENT, effectiveAt: 7 },
  }

  test('of the current bridge has a strike and a proposal, and no limit', async () => {
    expect(await stateOf(current)).toMatchObject({
      capabilities: { hasAdmin: true },
      cap: 900n,
      struckAt: NOW - 5,
      proposal: { id: 4n, earliestAt: NOW + DAY, dueAt: NOW + 13 * DAY, lapsesAt: NOW + 29 * DAY },
      exitBlock: 70n,
      recordsOverdueSince: null,
      leftToday: 500n,
      pausedUntil: null,
      successor: null,
      hasMoved: false,
    })
    const later = await stateOf({ ...current, endsAt: current.endsAt - 1n })
    expect(later.recordsOverdueSince).toBe(NOW - 21 * DAY - 1)
    const stopped = await stateOf(current, { [CONSENSUS]: { launched: false, paused: [2, 9n] } })
    expect(stopped).toMatchObject({ cap: null, batchesPausedUntil: 9 })
  })

  test('of v0.3.0 has a pause, a limit and an end after 30 days', async () => {
    expect(await stateOf(v03)).toMatchObject({
      ...limited,
      capabilities: { hasAdmin: false, hasExit: true },
      exitBlock: 70n,
      recordsOverdueSince: NOW - 21 * DAY - 1,
    })
  })

  test('of v0.2.0 has no end and no exit', async () => {
    expect(await stateOf(v02)).toMatchObject({ ...limited, endsAt: null, exitBlock: null })
    expect((await sdk.getExitStatus(l1Of(v02), { targetChain })).status).toBe('no-exit')
    const items = sdk.getExitItems(l1Of(v02), { l2Client: l2Of({}), address: HOLDER })
    await expectFailure(items, 'not-possible', /no exit/)
  })

  test('needs a contract at the address of the bridge', async () => {
    await expectFailure(stateOf({}), 'missing-contract', /is not a contract/)
  })
})

describe('a transfer', () => {
  const message = { number: 0, from: HOLDER, to: HOLDER, amount: '0x9', payload: '0x' } as const
  const args = [{ ...message, number: 0n, amount: 9n }, 1n, []] as const
  const claim = encodeFunctionData({ abi: sdk.bridgeAbi, functionName: 'claim', args })
  const l2Client = l2Of({ ande_getMessageProof: () => ({ message, state: 'ready', claim }) })

  test.each([
    [current, { status: 'claimed' }],
    [{ ...current, claimedLeaf: false }, { status: 'ready-to-claim' }],
    [{ ...v03, claimedLeaf: false }, { status: 'waiting-for-unpause' }],
    [
      { ...v03, ...unpaused },
      { status: 'ready-to-collect', debt: { owed: 5n, collectable: 2n } },
    ],
    [
      { ...v02, ...unpaused },
      { status: 'ready-to-collect', debt: { owed: 5n, collectable: 3n } },
    ],
    [{ ...v02, ...unpaused, claimed: false }, { status: 'ready-to-claim' }],
  ])('to L1 follows the rules of its bridge: %#', async (bridge, status) => {
    const found = await sdk.getWithdrawalStatus(l1Of(bridge), { l2Client, number: 0n })
    expect(found).toMatchObject(status)
  })

  test.each([
    [
      { delivered: false, returnedAs: '0x0' },
      { status: 'returned', withdrawal: 0n },
    ],
    [
      { delivered: false, returnedAs: '0x1f' },
      { status: 'returned', withdrawal: 31n },
    ],
    [{ delivered: false }, { status: 'rejected' }],
    [{ delivered: true }, { status: 'delivered' }],
  ])('to the rollup with %j has its status', async (fields, status) => {
    const l2Client = l2Of({ ande_getDeposit: () => ({ message, blockNumber: 1, ...fields }) })
    const l1 = l1Of({ ...current, sent: 1n })
    expect(await sdk.getDepositStatus(l1, { l2Client, number: 0n })).toMatchObject(status)
  })
})

describe('the exit', () => {
  const slotOf = (slot: bigint) =>
    keccak256(encodeAbiParameters([{ type: 'address' }, { type: 'uint256' }], [HOLDER, slot]))
  type Holder = { nonce?: number; code?: Hex; recipient?: Address }

  /** Lists the items of a holder that has 8 wei and 6 wei of WETH. */
  function itemsOf(l1: ReturnType<typeof l1Of>, { nonce = 1, code = '0x', recipient }: Holder) {
    const storage: Record<string, Hex | undefined> = {
      [WETH + slotOf(3n)]: '0x6',
      [sdk.gateAddress + slotOf(7n)]: recipient,
    }
    const l2Client = l2Of({
      eth_getProof: (address: Address, keys: Hex[]) => ({
        accountProof: [STATE_NODE],
        balance: '0x8',
        nonce: toHex(nonce),
        codeHash: keccak256(code),
        storageProof: keys.map((key) => ({ value: storage[address + key] ?? '0x0', proof: [] })),
      }),
    })
    return sdk.getExitItems(l1, { l2Client, address: HOLDER, tokens: [] })
  }
  const called = ({ call }: sdk.ExitItem) =>
    decodeFunctionData({ abi, data: call.data }).functionName

  test.each<[string, Holder, Address | null]>([
    ['a used account', {}, null],
    ['an unused account', { nonce: 0 }, HOLDER],
    ['an account with code', { code: '0xef0100' }, HOLDER],
  ])('pays the ether and WETH of %s to its own address', async (_, holder, sender) => {
    const items = await itemsOf(l1Of(current), holder)
    expect(items).toMatchObject([
      { kind: 'balance', to: HOLDER, amount: 8n, sender },
      { kind: 'weth', to: HOLDER, amount: 6n, sender },
    ])
    expect(items.map(called)).toEqual(['exitEther', 'exitWrappedEther'])
  })

  test("proves a contract's recipient once, and then lets anyone pay it", async () => {
    const holder = { code: '0x00', recipient: RECIPIENT } as const
    const items = await itemsOf(l1Of(current), holder)
    expect(items.map(called)).toEqual(['proveRecipient', 'exitEther', 'exitWrappedEther'])
    for (const item of items) expect(item).toMatchObject({ to: RECIPIENT, sender: null })
    const proven = { [EXIT]: { exited: true, exitedWrapped: false, recipientOf: RECIPIENT } }
    expect(await itemsOf(l1Of(current, proven), holder)).toEqual(items.slice(2))
  })

  test('of v0.3.0 pays debts, and neither WETH nor a recipient', async () => {
    const items = await itemsOf(l1Of(v03), { nonce: 0, recipient: RECIPIENT })
    expect(items.map(called)).toEqual(['collect', 'exitEther'])
    for (const item of items) expect(item).toMatchObject({ to: HOLDER, sender: null })
  })

  test('rejects a claim by another account than the one that an item names', async () => {
    const [item] = await itemsOf(l1Of(current), { nonce: 0 })
    const chain = { ...targetChain, id: 900 }
    const wallet = createClient({ account: RECIPIENT, chain, transport: transportOf({}) })
    const claim = sdk.claimExitItem(wallet, { targetChain, item: present(item) })
    await expectFailure(claim, 'not-possible', new RegExp(`Only ${HOLDER}`))
  })
})
