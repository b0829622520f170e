import * as sdk from '@ande/sdk'
import { createWalletClient, custom, getAddress, keccak256, parseEther, toHex } from 'viem'
import { describe, expect, test } from 'vitest'
import { sharedDevnet, type User } from '../../test-support/devnet.js'
import { expectFailure, present } from './support.js'

const { chain: targetChain, l1, l2: l2Client, manifest, newUser } = sharedDevnet()
const node = l2Client.extend(sdk.publicActionsL2())
const funds = { l2: parseEther('0.1') }

type Request = { method: string; params: unknown[] }

/** A rollup wallet whose requests pass through `intercept`. */
function walletThrough(account: User['account' | 'address'], intercept: (it: Request) => unknown) {
  const request = async (it: Request) => (await intercept(it)) ?? l2Client.request(it as never)
  return createWalletClient({ account, chain: targetChain, transport: custom({ request }) })
}

describe.concurrent('the rollup', () => {
  test('gives its chain IDs, but no contract that receives money', async () => {
    const { rpc } = present(manifest.validators[0])
    const bare = await sdk.chainFromNode(rpc)
    expect(bare).toMatchObject({ id: manifest.l2_chain_id, blockTime: 200 })
    expect(bare.contracts).toBeUndefined()
    const chain = await sdk.chainFromNode(rpc, { contracts: { consensus: manifest.rewards } })
    expect(chain.sourceId).toBe(900)
    expect(sdk.getL1Contract(chain, 'consensus').address).toBe(getAddress(manifest.rewards))
    await expectFailure(
      () => sdk.getL1Contract(chain, 'bridge'),
      'missing-contract',
      /network\.json/,
    )
    await expectFailure(sdk.chainFromNode(manifest.l1_rpc), 'not-possible', /network\.json/)
  })

  test('returns the receipt as the response to the transaction', async () => {
    const { account, address: to, l2Wallet } = await newUser(funds)
    const methods: string[] = []
    const wallet = walletThrough(account, ({ method }) => void methods.push(method))
    const receipt = await sdk.sendAndWait(wallet, { to, value: 1n })
    expect(receipt.status).toBe('success')
    expect(methods).toEqual(['eth_fillTransaction', 'eth_sendRawTransactionSync'])

    const tooMuch = sdk.sendAndWait(l2Wallet, { to, value: parseEther('1') })
    await expectFailure(tooMuch, 'insufficient-funds', /too little ether/)
    const reverting = { to: sdk.gateAddress, data: '0xdeadbeef', gas: 100_000n } as const
    expect((await sdk.sendAndWait(l2Wallet, reverting)).status).toBe('reverted')
  })

  test('keeps waiting for a receipt when the node times out', async () => {
    const { account, address: to, l2Wallet } = await newUser(funds)
    // A gap in the nonces keeps the transaction in the mempool until the node has timed out.
    const wallet = walletThrough(account, async ({ method, params }) => {
      if (method !== 'eth_sendRawTransactionSync') return
      const timeout = await l2Client
        .request({ method, params: [params[0], 1] } as never)
        .catch((it) => it)
      await l2Wallet.sendTransaction({ to, nonce: 0 })
      throw timeout
    })
    expect((await sdk.sendAndWait(wallet, { to, nonce: 1, gas: 21_000n })).status).toBe('success')
  })

  test('returns the receipt of a transaction that a browser wallet signs', async () => {
    const { address: to, l2Wallet } = await newUser(funds)
    let hash
    const wallet = walletThrough(to, async ({ method }) => {
      if (method === 'eth_sendTransaction') return (hash = await l2Wallet.sendTransaction({ to }))
    })
    expect((await sdk.sendAndWait(wallet, { to })).transactionHash).toBe(hash)
  })

  test('includes a forced transaction without a tip, and skips a used nonce', async () => {
    const { account, address: to, l1Wallet } = await newUser(funds)
    const transfer = {
      to,
      nonce: 0,
      gas: 21_000n,
      maxFeePerGas: 10n ** 10n,
      chainId: targetChain.id,
    }
    const serializedTransaction = await account.signTransaction(transfer)
    const force = (serializedTransaction: `0x${string}`, fee?: bigint) =>
      sdk.forceTransaction(l1Wallet, { targetChain, serializedTransaction, fee })

    const foreign = await account.signTransaction({ ...transfer, chainId: 1 })
    await expectFailure(force(foreign), 'invalid-input', /for chain 1\b/)
    await expectFailure(force('0x1234'), 'invalid-input', /signed transaction/)
    await expectFailure(force(toHex('x'.repeat(32_769))), 'invalid-input', /32769 bytes/)
    await expectFailure(force(serializedTransaction, 1n), 'reverted', /fee/)

    const first = await force(serializedTransaction)
    await l1.waitForTransactionReceipt({ hash: first })
    const again = await force(serializedTransaction)
    await l1.waitForTransactionReceipt({ hash: again })
    const second = await force(await account.signTransaction({ ...transfer, value: 1n }))
    await l1.waitForTransactionReceipt({ hash: second })
    const invalidCode = { to: undefined, data: '0xfe', gas: 60_000n, nonce: 1 } as const
    const failing = await force(await account.signTransaction({ ...transfer, ...invalidCode }))
    const included = await sdk.waitForForcedTransaction(l1, { l2Client, hash: first })
    const receipt = await l2Client.getTransactionReceipt({ hash: keccak256(serializedTransaction) })
    const { blockNumber, transactionHash } = receipt
    const executed = { status: 'included', blockNumber, transactionHash, succeeded: true }
    expect(included).toMatchObject(executed)
    expect(await sdk.waitForForcedTransaction(l1, { l2Client, hash: failing })).toMatchObject({
      status: 'included',
      succeeded: false,
    })
    // By now a block has skipped the duplicate, but its transaction has executed.
    expect(await sdk.getForcedStatus(l1, { l2Client, hash: again })).toMatchObject(executed)
    expect(await sdk.waitForForcedTransaction(l1, { l2Client, hash: second })).toMatchObject({
      status: 'skipped',
      reason: 'nonce too low',
      description: expect.stringContaining('Check what the transaction with that nonce did'),
    })
    const { fee, waiting } = await sdk.getForcedQueue(l1, { targetChain })
    expect(fee).toBe(10n ** 14n + (10n ** 14n * BigInt(waiting)) / 64n)
  })

  test('shows its validators, schedule, batches and fees', async ({ expect }) => {
    const signers = manifest.validators.map(({ address }) => address).sort()
    const set = present(await node.getValidatorSet())
    expect(set.members.map(({ signer }) => signer).sort()).toEqual(signers)
    expect(await node.getValidatorSet({ epoch: set.epoch + 1_000 })).toBeNull()
    const registered = await sdk.getValidators(l1, { targetChain })
    expect(registered.map(({ signer }) => signer.toLowerCase()).sort()).toEqual(signers)

    const schedule = await node.getSchedule({ height: 1, count: 39 })
    expect(schedule.map(({ height }) => height)).toEqual(
      Array.from({ length: 39 }, (_, i) => i + 1),
    )
    expect([...new Set(schedule.map(({ proposer }) => proposer))].sort()).toEqual(signers)

    const [first] = await node.getBatches({ from: 1, count: 1 })
    expect(first).toMatchObject({ index: 1, header: { startHeight: 1 } })
    await expect
      .poll(async () => (await node.getBatches({ count: 1 }))[0]?.index)
      .toBeGreaterThan(1)

    const { pricing, fund } = await node.getFees()
    const fees = await node.estimateFeesPerGas()
    expect(fees.maxPriorityFeePerGas).toBeGreaterThanOrEqual(present(pricing).floor)
    expect(present(fund).income).toBeGreaterThan(0n)
    expect((await node.getNodeStatus()).chain.l2_chain_id).toBe(targetChain.id)
  })
})
