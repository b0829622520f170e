// These tests stop the chain and move the clock of L1, so they have their own devnet and run in order.
import * as sdk from '@ande/sdk'
import { createPublicClient, erc20Abi, http, parseEther } from 'viem'
import { toFunctionSelector, toHex, zeroAddress } from 'viem'
import type { Address, Hash } from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { afterAll, describe, expect, test } from 'vitest'
import { createPool, deployToken } from '../../test-support/contracts.js'
import { attachDevnet } from '../../test-support/devnet.js'
import { startDevnet } from '../../test-support/process.mjs'
import { deployReceiver, expectFailure, present } from './support.js'

const [ONE, DAY] = [parseEther('1'), 86_400]
const { dir, stop } = await startDevnet({ validators: 1 })
const devnet = attachDevnet(dir)
const {
  chain: targetChain,
  anvil,
  l1,
  manifest,
  newUser,
  onL1,
  onL2,
  impersonate,
  skipDays,
} = devnet
const [validator, attester] = [present(manifest.validators[0]), present(manifest.attesters[0])]
/** The attester's node keeps serving the state after the only validator has stopped. */
const l2Client = createPublicClient({ chain: targetChain, transport: http(attester.rpc) })

afterAll(async () => {
  process.kill(validator.pid, 'SIGCONT')
  await stop()
})

const tokensOf = (owner: Address, address = manifest.token) =>
  l1.readContract({ address, abi: erc20Abi, functionName: 'balanceOf', args: [owner] })

const [holder, saver, payer] = await Promise.all([
  newUser({ l2: 5n * ONE }),
  newUser({ l2: ONE }),
  newUser(),
])
const exitRecipient = privateKeyToAccount(generatePrivateKey()).address
const bridge = { address: manifest.bridge, abi: sdk.bridgeAbi }
const bridgeState = () => sdk.getBridgeState(l1, { targetChain })
let token: Address
let withdrawals: Record<'large' | 'ether' | 'token', Hash>

describe("after the owner's changes", async () => {
  const owner = await impersonate(present((await sdk.getBridgeTrust(l1, { targetChain })).owner))
  const deposit = (more = {}) =>
    sdk.deposit(payer.l1Wallet, { l2Client: devnet.l2, amount: ONE, ...more })

  test('a deposit above the cap is rejected', async () => {
    const { cap, balance } = await bridgeState()
    const setCap = (value: bigint) =>
      onL1(owner.writeContract({ ...bridge, functionName: 'setCap', args: [zeroAddress, value] }))
    await setCap(balance + ONE / 2n)
    await expectFailure(deposit(), 'not-possible', /takes only 0.5 ETH more/)
    await setCap(present(cap))
  })

  test('a deposit must accept the open proposal', async () => {
    const address = await l1.readContract({ ...bridge, functionName: 'admin' })
    const admin = { address, abi: sdk.adminAbi }
    const calls = [{ target: bridge.address, data: toFunctionSelector('sent()') }]
    const { blockNumber } = await onL1(
      owner.writeContract({ ...admin, functionName: 'propose', args: [calls] }),
    )
    const proposedAt = Number((await l1.getBlock({ blockNumber })).timestamp)
    expect((await bridgeState()).proposal).toMatchObject({
      id: 1n,
      proposedAt,
      earliestAt: proposedAt + 2 * DAY,
      dueAt: null,
      lapsesAt: proposedAt + 30 * DAY,
      calls: [{ data: toFunctionSelector('sent()') }],
    })
    await expectFailure(deposit(), 'unsafe', /proposal 1 can change the bridge/)
    await onL1(deposit({ acceptProposal: 1n }))
    await onL1(owner.writeContract({ ...admin, functionName: 'withdraw', args: [1n] }))
    expect((await bridgeState()).proposal).toBeNull()
  })
})

describe.concurrent('while the chain runs', () => {
  test('a validator earns the rewards of a closed epoch', async ({ expect }) => {
    const { l1Wallet, l2Wallet, address } = await newUser({ l2: ONE, stakeTokens: ONE })
    const stakeToken = { address: manifest.token, abi: erc20Abi }
    await onL1(
      l1Wallet.writeContract({
        ...stakeToken,
        functionName: 'approve',
        args: [manifest.rewards, ONE],
      }),
    )
    const { epoch } = await sdk.getStakingInfo(l1, { targetChain })
    await onL1(
      l1Wallet.writeContract({
        address: manifest.rewards,
        abi: sdk.rewardsAbi,
        functionName: 'fundTimed',
        args: [manifest.token, BigInt(epoch + 1), 1, ONE, 1n],
      }),
    )
    // An idle chain makes few blocks, so transactions drive it through the epoch.
    const { endHeight } = present(await sdk.getValidatorSet(devnet.l2, { epoch: epoch + 1 }))
    while ((await sdk.sendAndWait(l2Wallet, { to: address })).blockNumber <= endHeight);

    const rewards = () => sdk.getRewards(l1, { targetChain, validatorId: validator.id })
    await expect.poll(async () => (await rewards()).items).toHaveLength(1)
    const reward = present((await rewards()).items[0])
    expect(reward).toMatchObject({ amount: ONE, seats: [{ epoch: epoch + 1, index: 0 }] })
    const before = await tokensOf(validator.address)
    await onL1(sdk.claimReward(l1Wallet, { targetChain, reward }))
    expect(await tokensOf(validator.address)).toBe(before + ONE)
    expect(await rewards()).toEqual({ items: [], next: null })
    await expectFailure(
      sdk.claimReward(l1Wallet, { targetChain, reward }),
      'reverted',
      /already claimed/,
    )
  })

  test('a holder makes deposits and withdrawals, and the exit is closed', async ({ expect }) => {
    const { l1Wallet, l2Wallet } = holder
    const [l1Client, l2Client] = [l1, devnet.l2]
    await onL2(sdk.setExitRecipient(saver.l2Wallet, { l1Client, recipient: exitRecipient }))
    token = await deployToken(devnet, holder)
    await onL1(sdk.createTokenPair(l1Wallet, { targetChain, token }))
    await onL2(sdk.deployL2Token(l2Wallet, { l1Client, token }))
    const { address: to } = await deployReceiver(devnet, holder, 'l2')
    await onL1(sdk.deposit(l1Wallet, { l2Client, to, amount: 3n * ONE, force: true }))
    const hash = await sdk.deposit(l1Wallet, { l2Client, token, amount: 100n * ONE })
    await sdk.waitForDeposit(l1, { l2Client, hash })

    const withdraw = async (amount: bigint, token?: Address) =>
      (await onL2(sdk.withdraw(l2Wallet, { l1Client, amount, token }))).transactionHash
    withdrawals = {
      large: await withdraw(50n * ONE, token),
      ether: await withdraw(ONE),
      token: await withdraw(7n * ONE, token),
    }
    // The tests below skip the delay.
    await expect
      .poll(
        async () =>
          (await sdk.getWithdrawalStatus(l1, { l2Client, hash: withdrawals.token })).status,
      )
      .toMatch(/delay|ready/)
    expect((await sdk.getExitStatus(l1, { targetChain })).status).toBe('operating')
    await expectFailure(sdk.endBridge(l1Wallet, { targetChain }), 'reverted', /possible from/)
  })
})

describe('after the chain has stalled', () => {
  const nodeId = (id: number) => toHex(id, { size: 32 })
  const endpoint = 'http://127.0.0.1:1'

  test('the last validator cannot exit by accident', async () => {
    process.kill(validator.pid, 'SIGSTOP')
    // Nothing depends on the pace of L1 any more.
    await anvil.setAutomine(true)
    const exit = sdk.exitValidator(await impersonate(validator.address), { targetChain })
    await expectFailure(exit, 'unsafe', /last validator/)
  })

  test('deposits wait for a block', async () => {
    const { l1Wallet } = holder
    await onL1(sdk.deposit(l1Wallet, { l2Client, token, amount: 2n * ONE, force: true }))
    const { transactionHash: hash } = await onL1(
      sdk.deposit(l1Wallet, { l2Client, amount: 4n * ONE, force: true }),
    )
    await anvil.mine({ blocks: 10 })
    await expect
      .poll(async () => (await sdk.getDepositStatus(l1, { l2Client, hash })).status)
      .toBe('waiting-for-block')
  })

  test('a strike stops deposits, while a ready withdrawal is paid in full', async () => {
    await skipDays(0)
    const guardian = await impersonate(
      present((await sdk.getBridgeTrust(l1, { targetChain })).guardian),
    )
    const { blockNumber } = await onL1(
      guardian.writeContract({ ...bridge, functionName: 'strike', args: [0n] }),
    )
    const { timestamp } = await l1.getBlock({ blockNumber })
    expect(await bridgeState()).toMatchObject({ struckAt: Number(timestamp), pausedUntil: null })
    await expectFailure(
      sdk.deposit(holder.l1Wallet, { l2Client, amount: ONE, force: true }),
      'not-possible',
      /with a strike/,
    )

    const large = { l2Client, hash: withdrawals.large }
    const before = await tokensOf(holder.address, token)
    await onL1(sdk.claimWithdrawal(payer.l1Wallet, large))
    expect(await tokensOf(holder.address, token)).toBe(before + 50n * ONE)
    expect((await sdk.getWithdrawalStatus(l1, large)).status).toBe('claimed')
    await onL1(guardian.writeContract({ ...bridge, functionName: 'lift' }))
    expect((await bridgeState()).struckAt).toBeNull()
  })

  test('records are overdue after 21 days, long before the bridge can end', async () => {
    expect((await bridgeState()).recordsOverdueSince).toBeNull()
    await skipDays(21)
    const { recordsOverdueSince, endsAt, exitBlock } = await bridgeState()
    expect(endsAt).toBe(present(recordsOverdueSince) + 90 * DAY)
    expect(await sdk.getExitStatus(l1, { targetChain })).toMatchObject({
      status: 'operating',
      blockNumber: exitBlock,
    })
  })

  test('an owner registers, adds stake, exits and gets the stake back', async () => {
    const { minStake: stake, unbondingDelay } = await sdk.getStakingInfo(l1, { targetChain })
    const { l1Wallet, address: owner } = await newUser({ stakeTokens: stake + ONE })
    const status = () => sdk.getStakeStatus(l1, { targetChain, owner })
    const signer = privateKeyToAccount(generatePrivateKey())
    const registration = { targetChain, stake, nodeId: nodeId(1), endpoint, signer }

    await expectFailure(
      sdk.addStake(l1Wallet, { targetChain, amount: ONE }),
      'not-possible',
      /owns no/,
    )
    const tooLittle = sdk.registerValidator(l1Wallet, { ...registration, stake: ONE })
    await expectFailure(tooLittle, 'reverted', /at least 1000 tokens/)
    await onL1(sdk.registerValidator(l1Wallet, registration))
    await onL1(sdk.addStake(l1Wallet, { targetChain, amount: ONE }))
    expect(await status()).toMatchObject({
      status: 'active',
      validator: { owner, signer: signer.address, endpoint, nodeId: nodeId(1), stake: stake + ONE },
    })
    await expectFailure(sdk.withdrawStake(l1Wallet, { targetChain }), 'not-possible', /exit first/)

    await onL1(sdk.exitValidator(l1Wallet, { targetChain }))
    expect(await status()).toMatchObject({ status: 'waiting-for-duty', seconds: unbondingDelay })
    await skipDays(200)
    expect((await status()).status).toBe('ready-to-withdraw')
    await onL1(sdk.withdrawStake(l1Wallet, { targetChain }))
    expect(await tokensOf(owner)).toBe(stake + ONE)
    expect((await status()).status).toBe('none')

    await onL1(
      sdk.registerValidator(l1Wallet, { ...registration, nodeId: nodeId(2), signer: undefined }),
    )
    expect(await status()).toMatchObject({ validator: { owner, signer: owner } })
  })

  test('a delegator stakes in a pool and redeems the shares after its term', async () => {
    const [bond, amount] = [500n * ONE, 600n * ONE]
    const operator = await newUser({ stakeTokens: bond })
    const { l1Wallet, address } = await newUser({ stakeTokens: amount })
    const pool = await createPool(devnet, operator, {
      bond,
      term: BigInt(DAY),
      commissionBps: 300n,
    })
    const target = { targetChain, pool }
    expect(await sdk.getPools(l1, { targetChain })).toEqual({
      items: [{ address: pool, operator: operator.address }],
      next: null,
    })
    const imitation = sdk.depositToPool(l1Wallet, { targetChain, pool: token, amount })
    await expectFailure(imitation, 'invalid-input', /not a pool/)
    const tooMuch = sdk.depositToPool(l1Wallet, { ...target, amount: 10n * bond })
    await expectFailure(tooMuch, 'not-possible', /only 4500 more/)
    await onL1(sdk.depositToPool(l1Wallet, { ...target, amount }))
    const open = {
      status: 'open',
      bond,
      deposits: amount,
      commissionBps: 300,
      term: DAY,
      validator: null,
    }
    expect(await sdk.getPool(l1, target)).toMatchObject(open)
    const position = () => sdk.getPoolPosition(l1, { ...target, address })
    expect(await position()).toEqual({ shares: amount, redeemable: 0n })

    const signer = privateKeyToAccount(generatePrivateKey())
    const key = {
      owner: pool,
      signer: signer.address,
      p2pPeerId: nodeId(3),
      nonce: 0n,
      deadline: 2n ** 40n,
    }
    const consensus = { address: manifest.consensus, abi: sdk.consensusAbi }
    const hash = await l1.readContract({
      ...consensus,
      functionName: 'signerKeyDigest',
      args: [key],
    })
    const args = [
      key.signer,
      key.p2pPeerId,
      endpoint,
      key.deadline,
      await signer.sign({ hash }),
    ] as const
    await onL1(
      operator.l1Wallet.writeContract({
        address: pool,
        abi: sdk.poolAbi,
        functionName: 'launch',
        args,
      }),
    )
    const staked = await sdk.getPool(l1, target)
    expect(staked).toMatchObject({
      status: 'staked',
      slash: null,
      validator: { stake: bond + amount },
    })
    const { unbondingDelay } = await sdk.getStakingInfo(l1, { targetChain })
    expect(staked.longestWait).toBe(present(staked.seconds) + 30 * DAY + unbondingDelay)
    expect(await sdk.filterPools(l1, { targetChain, addresses: [token, pool] })).toEqual([pool])
    await expectFailure(sdk.endPool(l1Wallet, target), 'reverted', /possible from/)

    await skipDays(1)
    await onL1(sdk.endPool(l1Wallet, target))
    await expectFailure(sdk.redeemFromPool(l1Wallet, target), 'not-possible', /unbonding/)
    await skipDays(200)
    expect(await position()).toEqual({ shares: amount, redeemable: amount })
    await onL1(sdk.redeemFromPool(l1Wallet, target))
    expect(await tokensOf(address)).toBe(amount)
    await expectFailure(sdk.redeemFromPool(l1Wallet, target), 'not-possible', /owes .* nothing/)
  })

  test('the exit pays balances, withdrawals, and returned and undelivered deposits', async () => {
    const { address } = holder
    await skipDays(90)
    expect((await sdk.getExitStatus(l1, { targetChain })).status).toBe('ready-to-end')
    const [early] = (await sdk.getExitItems(l1, { l2Client, address })).slice(-1)
    const tooEarly = sdk.claimExitItem(payer.l1Wallet, { targetChain, item: present(early) })
    await expectFailure(tooEarly, 'reverted', /has not ended/)
    await onL1(sdk.endBridge(payer.l1Wallet, { targetChain }))
    expect((await sdk.getExitStatus(l1, { targetChain })).status).toBe('ended')
    const late = sdk.deposit(holder.l1Wallet, { l2Client, amount: ONE, force: true })
    await expectFailure(late, 'not-possible', /has ended/)
    expect((await sdk.getDepositStatus(l1, { l2Client, number: 0n })).status).toBe('bridge-ended')

    const items = await sdk.getExitItems(l1, { l2Client, address })
    expect(items).toMatchObject([
      { kind: 'withdrawal', token, amount: 7n * ONE },
      { kind: 'withdrawal', token: null, amount: ONE },
      { kind: 'withdrawal', token: null, to: address },
      { kind: 'deposit', token: null, amount: 4n * ONE },
      { kind: 'deposit', token, amount: 2n * ONE },
      { kind: 'balance', token: null, amount: await l2Client.getBalance({ address }) },
      { kind: 'balance', token, amount: 43n * ONE },
    ])
    const recent = await sdk.getExitItems(l1, { l2Client, address, l2FromBlock: 10n ** 9n })
    expect(recent).toEqual(items.filter(({ kind }) => kind !== 'withdrawal'))
    const before = await l1.getBalance({ address })
    for (const item of items) await onL1(sdk.claimExitItem(payer.l1Wallet, { targetChain, item }))
    const ether = items.reduce((sum, item) => (item.token ? sum : sum + item.amount), 0n)
    expect(await l1.getBalance({ address })).toBe(before + ether)
    expect(await tokensOf(address, token)).toBe(1_000_000n * ONE)
    expect(await sdk.getExitItems(l1, { l2Client, address })).toEqual([])
  })

  test('the exit pays the recipient that an account has named', async () => {
    const { address } = saver
    const amount = await l2Client.getBalance({ address })
    const items = await sdk.getExitItems(l1, { l2Client, address })
    expect(items).toMatchObject([
      { kind: 'recipient', to: exitRecipient, amount: 0n },
      { kind: 'balance', to: exitRecipient, amount, sender: null },
    ])
    for (const item of items) await onL1(sdk.claimExitItem(payer.l1Wallet, { targetChain, item }))
    expect(await l1.getBalance({ address: exitRecipient })).toBe(amount)
    expect(await sdk.getExitItems(l1, { l2Client, address })).toEqual([])
  })
})
