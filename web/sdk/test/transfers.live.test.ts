// Wallets replace transactions and L1 reorgs at random, so these tests have their own devnet.
import * as sdk from '@ande/sdk'
import { encodeFunctionData, keccak256, parseEther, parseGwei } from 'viem'
import type { Address, Hash, Hex } from 'viem'
import { generatePrivateKey, mnemonicToAccount, privateKeyToAccount } from 'viem/accounts'
import { afterAll, expect, test } from 'vitest'
import { attachDevnet, type User } from '../../test-support/devnet.js'
import { startDevnet } from '../../test-support/process.mjs'
import { expectFailure, present } from './support.js'

const SEED = Number(process.env.TRANSFER_SEED ?? 1)
const [TRANSFERS, STEPS, MAX_REORG, FINAL_AFTER] = [16, 70, 5, 12]
const VALUE = parseEther('0.1')

const { dir, stop } = await startDevnet({ validators: 1, l1FinalAfter: FINAL_AFTER })
const devnet = attachDevnet(dir)
const { anvil, l1, l2: l2Client, chain, manifest } = devnet
afterAll(stop)

const newAddress = () => privateKeyToAccount(generatePrivateKey()).address
/** The devnet's genesis funds these accounts. */
const funded = (addressIndex: number) =>
  mnemonicToAccount(`${'test '.repeat(11)}junk`, { addressIndex })

/** Returns a seeded function that draws an integer below its argument. */
function generator(seed: number): (below: number) => number {
  let state = keccak256(new Uint8Array(new Float64Array([seed]).buffer))
  return (below) => Number(BigInt((state = keccak256(state))) % BigInt(below))
}

/** A starved version has the same call as a normal one, and too little gas. */
type Version = 'normal' | 'starved' | 'cancel'

type Transfer = {
  isDeposit: boolean
  user: User
  recipient: Address
  call: { to: Address; data: Hex; value: bigint }
  /** All versions that the wallet has sent with nonce 0. The application knows only the first. */
  versions: Map<Hash, Version>
  origin?: sdk.Origin | null
}

async function newTransfer(index: number): Promise<Transfer> {
  const [user, recipient, isDeposit] = [await devnet.newUser(), newAddress(), index % 2 === 0]
  const common = { isDeposit, user, recipient, versions: new Map() }
  if (isDeposit) {
    const data = encodeFunctionData({
      abi: sdk.bridgeAbi,
      functionName: 'deposit',
      args: [recipient],
    })
    return { ...common, call: { to: manifest.bridge, data, value: VALUE } }
  }
  const payment = { to: recipient, value: 1n, gas: 21_000n, nonce: 0, chainId: chain.id }
  const raw = await funded(2 + (index >> 1)).signTransaction({
    ...payment,
    maxFeePerGas: parseGwei('10'),
  })
  const data = encodeFunctionData({
    abi: sdk.sequencerCoordinatorAbi,
    functionName: 'enqueueForced',
    args: [raw],
  })
  return { ...common, call: { to: manifest.coordinator, data, value: VALUE } }
}

/** Sends a further version, which outbids all earlier ones. */
async function send({ user, call, versions }: Transfer, version: Version): Promise<Hash> {
  const fee = parseGwei('10') * 2n ** BigInt(versions.size)
  const hash = await user.l1Wallet.sendTransaction({
    ...(version === 'cancel' ? { to: user.address } : call),
    gas: version === 'starved' ? 40_000n : 1_000_000n,
    nonce: 0,
    maxFeePerGas: fee,
    maxPriorityFeePerGas: fee,
  })
  versions.set(hash, version)
  return hash
}

/** The events that the run has produced. */
const seen = new Set<string>()

/** Reads the status as an application does, with the first hash and the last origin. */
async function statusOf(transfer: Transfer): Promise<string> {
  const id = { l2Client, hash: present([...transfer.versions.keys()][0]), origin: transfer.origin }
  const found = await (transfer.isDeposit
    ? sdk.getDepositStatus(l1, id)
    : sdk.getForcedStatus(l1, id))
  transfer.origin = found.origin
  if (found.hash !== id.hash && found.status === 'waiting-for-finality') seen.add('sped up')
  return found.status
}

test('the status follows transactions that are replaced, delayed, reverted and reorged', async () => {
  const draw = generator(SEED)
  const waiting = await Promise.all(
    Array.from({ length: TRANSFERS }, (_, index) => newTransfer(index)),
  )
  await anvil.setIntervalMining({ interval: 0 })
  await anvil.mine({ blocks: MAX_REORG })
  const first = await l1.getBlockNumber({ cacheTime: 0 })
  const sent: Transfer[] = []

  /** Reads L1's blocks, and returns the statuses that they allow for each transfer. */
  async function allowed(): Promise<string[][]> {
    const last = await l1.getBlockNumber({ cacheTime: 0 })
    const numbers = Array.from(
      { length: Number(last - first) + MAX_REORG + 1 },
      (_, back) => last - BigInt(back),
    )
    const blocks = await Promise.all(numbers.map((blockNumber) => l1.getBlock({ blockNumber })))
    return sent.map(({ versions, isDeposit }) => {
      const depth = blocks.findIndex((block) =>
        block.transactions.some((hash) => versions.has(hash)),
      )
      const hash = blocks[depth]?.transactions.find((it) => versions.has(it))
      if (!hash) return ['waiting-for-l1']
      if (versions.get(hash) !== 'normal')
        return [versions.get(hash) === 'cancel' ? 'cancelled' : 'reverted']
      if (depth < FINAL_AFTER) return ['waiting-for-finality']
      return ['waiting-for-finality', 'waiting-for-block', isDeposit ? 'delivered' : 'included']
    })
  }

  async function act(unmined: Transfer[]): Promise<void> {
    const [action, transfer] = [draw(8), unmined[draw(unmined.length || 1)]]
    const version = present((['normal', 'normal', 'starved', 'cancel'] as const)[draw(4)])
    const next = action < 2 ? waiting.pop() : undefined
    if (next) {
      sent.push(next)
      await send(next, version === 'cancel' ? 'normal' : version)
    } else if (action < 5 && transfer && transfer.versions.size < 6) {
      await send(transfer, version)
    } else if (action === 5) {
      // anvil drops the transactions of the removed blocks, as if they were delayed.
      await anvil.request({ method: 'anvil_reorg', params: [1 + draw(MAX_REORG), []] } as never)
    } else {
      await anvil.mine({ blocks: 1 + draw(2) })
    }
  }

  let expected: string[][] = []
  for (let step = 0; step < STEPS; step++) {
    await act(sent.filter((_, index) => expected[index]?.[0] === 'waiting-for-l1'))
    const before = expected
    expected = await allowed()
    const isUndone = ([status]: string[], index: number) =>
      status === 'waiting-for-finality' && expected[index]?.[0] === 'waiting-for-l1'
    if (before.some(isUndone)) seen.add('reorged')
    for (const [index, status] of (await Promise.all(sent.map(statusOf))).entries()) {
      expect(expected[index], `seed ${SEED}, step ${step}, transfer ${index}`).toContain(status)
      seen.add(status)
    }
  }
  expect([...seen]).toEqual(expect.arrayContaining(['sped up', 'reorged', 'cancelled', 'reverted']))

  await anvil.mine({ blocks: FINAL_AFTER + 1 })
  await anvil.setIntervalMining({ interval: 1 })
  expected = await allowed()
  for (const [index, transfer] of sent.entries()) {
    const end = present(expected[index]?.at(-1))
    await expect.poll(() => statusOf(transfer)).toBe(end)
    const isPaid = (await l2Client.getBalance({ address: transfer.recipient })) > 0n
    expect(isPaid, `transfer ${index} is ${end}`).toBe(end === 'delivered' || end === 'included')
  }
})

test('a wait follows a withdrawal that is sped up, and ends at one that is cancelled', async () => {
  const account = funded(1)
  const data = encodeFunctionData({
    abi: sdk.gateAbi,
    functionName: 'withdraw',
    args: [account.address],
  })
  const sendL2 = async (nonce: number, gwei: string, call = {}) => {
    const fees = { maxFeePerGas: parseGwei(gwei), maxPriorityFeePerGas: parseGwei(gwei) }
    const transaction = {
      to: account.address,
      ...call,
      ...fees,
      nonce,
      gas: 1_000_000n,
      chainId: chain.id,
    }
    return l2Client.sendRawTransaction({
      serializedTransaction: await account.signTransaction(transaction),
    })
  }
  const withdrawal = { to: sdk.gateAddress, data, value: 1n }
  // Both stay in the mempool until nonce 0 is sent.
  const [slow, unwanted] = [await sendL2(1, '10', withdrawal), await sendL2(2, '10', withdrawal)]
  const idOf = async (hash: Hash) => ({ hash, origin: await sdk.getOrigin(l2Client, { hash }) })
  const ids = await Promise.all([idOf(slow), idOf(unwanted)])
  const faster = await sendL2(1, '20', withdrawal)
  await sendL2(2, '20')
  await sendL2(0, '10')

  expect(await sdk.waitForWithdrawal(l1, { l2Client, ...ids[1] })).toMatchObject({
    status: 'cancelled',
  })
  await expectFailure(sdk.confirmTransaction(l2Client, ids[1]), 'user-rejected', /cancelled/)
  const status = await sdk.getWithdrawalStatus(l1, { l2Client, ...ids[0] })
  expect(status).toMatchObject({ hash: faster, message: { amount: 1n } })
})
