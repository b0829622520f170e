import * as sdk from '@ande/sdk'
import {
  createClient,
  createWalletClient,
  custom,
  erc20Abi,
  getAddress,
  http,
  parseEther,
  toFunctionSelector,
  toHex,
  zeroHash,
  type Address,
} from 'viem'
import { generatePrivateKey, privateKeyToAddress } from 'viem/accounts'
import { describe, expect, test } from 'vitest'
import { deployToken } from '../../test-support/contracts.js'
import { sharedDevnet } from '../../test-support/devnet.js'
import { deployReceiver, expectFailure, present } from './support.js'

const devnet = sharedDevnet()
const { chain: targetChain, l1, l2: l2Client, manifest, newUser, onL1, onL2 } = devnet
const l1Client = l1.extend(sdk.publicActionsL1())
const newAddress = () => privateKeyToAddress(generatePrivateKey())
const ONE = parseEther('1')

describe.concurrent('the bridge', () => {
  test('carries ether to the rollup and back, and the logs show both transfers', async () => {
    const [user, to] = [await newUser(), newAddress()]
    const l1Wallet = user.l1Wallet.extend(sdk.walletActionsL1())
    const l2Wallet = user.l2Wallet.extend(sdk.walletActionsL2())

    const depositHash = await l1Wallet.deposit({ l2Client, amount: ONE })
    const arrival = await l1Client.waitForDeposit({ l2Client, hash: depositHash })
    if (arrival.status !== 'delivered') expect.unreachable(arrival.description)
    expect(await l2Client.getBalance(user)).toBe(arrival.message.amount)
    // Other tests change the queue's fee between the estimate and the block.
    expect(Number(arrival.message.amount) / 1e18).toBeCloseTo(1, 3)
    const byNumber = await l1Client.getDepositStatus({ l2Client, number: arrival.number })
    const origin = { from: user.address.toLowerCase(), nonce: 0, call: expect.any(String) }
    expect(arrival).toEqual({ ...byNumber, hash: depositHash, origin })

    const amount = ONE / 100n
    const hash = await l2Wallet.withdraw({ l1Client, amount, to })
    await expectFailure(l1Wallet.claimWithdrawal({ l2Client, hash }), 'not-possible', /claimed now/)
    const seen: sdk.WithdrawalStatus[] = []
    const ready = await l1Client.waitForWithdrawal({
      l2Client,
      hash,
      onStatus: (it) => seen.push(it),
    })
    expect(seen.slice(-2).map((it) => it.status)).toEqual(['waiting-for-delay', 'ready-to-claim'])
    const { delay } = await l1Client.getBridgeState({ targetChain })
    expect(seen.at(-2)?.seconds).toSatisfy((seconds: number) => seconds > 0 && seconds <= delay)
    expect(ready).toMatchObject({ message: { from: user.address, to, amount } })

    await onL1(l1Wallet.claimWithdrawal({ l2Client, hash }))
    expect(await l1.getBalance({ address: to })).toBe(amount)
    await expectFailure(l1Wallet.claimWithdrawal({ l2Client, hash }), 'not-possible', /is claimed/)

    const { address } = user
    expect(await l1Client.getDeposits({ targetChain, address })).toMatchObject({
      items: [{ hash: depositHash, token: null, message: arrival.message }],
      next: null,
    })
    const { items } = await l1Client.getWithdrawals({ l2Client, address })
    expect(items).toMatchObject([{ hash, to, amount, token: null }])
    expect((await l1Client.getWithdrawals({ l2Client, address: to })).items).toEqual(items)
    const found = await l1Client.getWithdrawalStatus({ l2Client, number: present(items[0]).number })
    expect(found.status).toBe('claimed')
  })

  test('carries a token to the rollup and back', async () => {
    const [user, issuer] = await Promise.all([newUser({ l2: ONE }), newUser()])
    const { address, l1Wallet, l2Wallet } = user
    const token = await deployToken(devnet, user, { name: '<b>Gold</b>\u202e', symbol: 'GLD' })
    const amount = 5n * ONE
    const deposit = (more = {}) => sdk.deposit(l1Wallet, { l2Client, token, amount, ...more })

    expect(await sdk.getTokenPair(l1, { l2Client, token })).toBeNull()
    await expectFailure(deposit(), 'not-possible', /createTokenPair/)
    await onL1(sdk.createTokenPair(issuer.l1Wallet, { targetChain, token }))
    await expectFailure(deposit(), 'not-possible', /deployL2Token/)
    await onL2(sdk.deployL2Token(l2Wallet, { l1Client, token }))
    const pair = present(await sdk.getTokenPair(l1, { l2Client, token }))
    expect(pair).toMatchObject({
      name: '<b>Gold</b>\ufffd',
      symbol: 'GLD',
      decimals: 18,
      isDeployed: true,
    })
    // A node that overstates the decimals would multiply the amounts that a user types.
    const request = (call: { method: string; params?: unknown }) =>
      JSON.stringify(call).includes(toFunctionSelector('decimals()'))
        ? Promise.resolve(toHex(30, { size: 32 }))
        : l2Client.request(call as never)
    const liar = createClient({ chain: targetChain, transport: custom({ request }) })
    expect(await sdk.getTokenPair(l1, { l2Client: liar, token })).toEqual({
      ...pair,
      decimals: null,
    })
    const { total } = await sdk.getTokenPairs(l1, { l2Client, count: 1 })
    const newest = await sdk.getTokenPairs(l1, { l2Client, offset: Math.max(0, total - 10) })
    expect(newest.items).toContainEqual(pair)

    const again = sdk.createTokenPair(l1Wallet, { targetChain, token })
    const { contractError } = await expectFailure(again, 'reverted', /already registered/)
    expect(contractError).toMatchObject({ errorName: 'AlreadyRegistered', args: [token] })
    await expectFailure(deposit({ to: pair.l2Token }), 'unsafe', /contract of the token/)
    await expectFailure(deposit({ amount: ONE * ONE }), 'insufficient-funds', /too few tokens/)

    const approvals: bigint[] = []
    const hash = await deposit({
      onApproval: (it: { amount: bigint }) => approvals.push(it.amount),
    })
    expect(approvals).toEqual([amount])
    const arrival = await sdk.waitForDeposit(l1, { l2Client, hash })
    if (arrival.status !== 'delivered') expect.unreachable(arrival.description)
    const balanceOf = { abi: erc20Abi, functionName: 'balanceOf' } as const
    const onRollup = () =>
      l2Client.readContract({ ...balanceOf, address: pair.l2Token, args: [address] })
    expect(await onRollup()).toBe(amount)
    expect(await sdk.getTokenCap(l1, { targetChain, token })).toEqual({
      cap: null,
      balance: amount,
    })

    const to = newAddress()
    const out = await sdk.withdraw(l2Wallet, { l1Client, token, amount: ONE, to })
    const ready = await sdk.waitForWithdrawal(l1, { l2Client, hash: out })
    if (ready.status !== 'ready-to-claim') expect.unreachable(ready.description)
    await onL1(sdk.claimWithdrawal(issuer.l1Wallet, { l2Client, hash: out }))
    expect(await l1.readContract({ ...balanceOf, address: token, args: [to] })).toBe(ONE)
    expect(await onRollup()).toBe(amount - ONE)

    expect((await sdk.getDeposits(l1, { targetChain, address })).items).toMatchObject([
      { hash, token, to: address, amount, message: arrival.message },
      { token: null },
    ])
    expect(
      (await sdk.getWithdrawals(l1, { l2Client, address, tokens: [token] })).items,
    ).toMatchObject([{ hash: out, token, to, amount: ONE, message: ready.message }])
  })

  test('delivers a message on the rollup, after a retry if the recipient rejects it', async () => {
    const user = await newUser({ l2: ONE })
    const receiver = await deployReceiver(devnet, user, 'l2')
    const to = receiver.address
    await expectFailure(
      sdk.deposit(user.l1Wallet, { l2Client, to, amount: ONE }),
      'unsafe',
      /rejects ether/,
    )

    const hash = await sdk.sendMessageToL2(user.l1Wallet, { l2Client, to, payload: '0xc0ffee' })
    const rejected = await sdk.waitForDeposit(l1, { l2Client, hash })
    if (rejected.status !== 'rejected') expect.unreachable(rejected.description)
    await receiver.open()
    const receipt = await onL2(sdk.retryDeposit(user.l2Wallet, { message: rejected.message }))
    expect(receiver.payloadIn(receipt)).toBe('0xc0ffee')
    expect((await sdk.getDepositStatus(l1, { l2Client, hash })).status).toBe('delivered')
  })

  test('delivers a message of the maximum size on L1', async () => {
    const [user, deployer] = await Promise.all([newUser({ l2: ONE }), newUser()])
    const receiver = await deployReceiver(devnet, deployer, 'l1')
    const [to, payload] = [receiver.address, toHex('x'.repeat(8_192))]
    const hash = await sdk.sendMessageToL1(user.l2Wallet, { l1Client, to, payload })
    await expectFailure(
      sdk.withdraw(user.l2Wallet, { l1Client, to, amount: 1n }),
      'unsafe',
      /rejects ether/,
    )
    await receiver.open()
    await sdk.waitForWithdrawal(l1, { l2Client, hash })
    const receipt = await onL1(sdk.claimWithdrawal(user.l1Wallet, { l2Client, hash }))
    expect(receiver.payloadIn(receipt)).toBe(payload)
    expect((await sdk.getWithdrawalStatus(l1, { l2Client, hash })).status).toBe('claimed')
  })

  test('sends nothing if a transfer would fail or lose the funds', async () => {
    const { account, address, l1Wallet, l2Wallet } = await newUser({ l1: ONE })
    const deposit = (more: object) => sdk.deposit(l1Wallet, { l2Client, amount: 1n, ...more })
    await expectFailure(deposit({ amount: 2n * ONE }), 'insufficient-funds', /has 1 ETH/)
    await expectFailure(deposit({ amount: 0.5 }), 'invalid-input', /positive bigint/)
    await expectFailure(deposit({ to: '0x12' }), 'invalid-input', /address/)
    await expectFailure(deposit({ to: manifest.consensus }), 'unsafe', /sending chain only/)

    const message = (more: object) =>
      sdk.sendMessageToL2(l1Wallet, { l2Client, to: address, payload: '0x01', ...more })
    await expectFailure(message({}), 'unsafe', /not a contract/)
    await expectFailure(message({ payload: toHex('x'.repeat(8_193)) }), 'invalid-input', /8193/)
    const notToken = sdk.createTokenPair(l1Wallet, { targetChain, token: address })
    await expectFailure(notToken, 'invalid-input', /not an ERC-20/)
    const tooMuch = sdk.withdraw(l2Wallet, { l1Client, amount: ONE * ONE })
    await expectFailure(tooMuch, 'not-possible', /holds only/)

    const transport = http(targetChain.rpcUrls.default.http[0])
    const onRollup = createWalletClient({ account, chain: devnet.l1Chain, transport })
    const wrongNetwork = sdk.deposit(onRollup, { l2Client, amount: 1n })
    await expectFailure(wrongNetwork, 'wrong-chain', /Switch it to chain 900/)
    const chain = sdk.chainFromDevnet({ ...manifest, bridge: manifest.rewards })
    const otherBridge = createWalletClient({ chain, transport })
    await expectFailure(deposit({ l2Client: otherBridge, force: true }), 'wrong-chain', /bridge is/)
    const otherId = createWalletClient({ chain: { ...targetChain, id: 1 }, transport })
    await expectFailure(deposit({ l2Client: otherId, force: true }), 'wrong-chain', /belongs to/)
    expect(await l1.getTransactionCount({ address, blockTag: 'pending' })).toBe(0)
  })

  test('returns ether that the recipient rejects, as a withdrawal to its sender', async () => {
    const [user, deployer] = await Promise.all([newUser(), newUser({ l2: ONE })])
    const { address: to } = await deployReceiver(devnet, deployer, 'l2')
    const hash = await sdk.deposit(user.l1Wallet, { l2Client, to, amount: ONE, force: true })
    const returned = await sdk.waitForDeposit(l1, { l2Client, hash })
    if (returned.status !== 'returned') expect.unreachable(returned.description)
    const { amount } = returned.message
    const { items } = await sdk.getWithdrawals(l1, { l2Client, address: user.address, tokens: [] })
    expect(items).toMatchObject([{ number: returned.withdrawal, to: user.address, amount }])

    const withdrawal = { l2Client, number: returned.withdrawal }
    expect((await sdk.waitForWithdrawal(l1, withdrawal)).status).toBe('ready-to-claim')
    const before = await l1.getBalance(user)
    await onL1(sdk.claimWithdrawal(deployer.l1Wallet, withdrawal))
    expect(await l1.getBalance(user)).toBe(before + amount)
  })

  test('stores and removes an exit recipient, which must accept ether on L1', async () => {
    const [{ address, l2Wallet }, recipient] = [await newUser({ l2: ONE }), newAddress()]
    const name = (recipient: Address | null) =>
      sdk.setExitRecipient(l2Wallet, { l1Client, recipient })
    const named = () => sdk.getExitRecipient(l2Client, { address })
    await expectFailure(name(manifest.token), 'unsafe', /rejects ether/)
    expect(await named()).toBeNull()
    await onL2(name(recipient))
    expect(await named()).toBe(recipient)
    await onL2(name(null))
    expect(await named()).toBeNull()
  })

  test('distinguishes an unknown transaction from an unknown number', async () => {
    const unknown = { l2Client, hash: zeroHash }
    expect((await sdk.getDepositStatus(l1, unknown)).status).toBe('waiting-for-l1')
    expect((await sdk.getWithdrawalStatus(l1, unknown)).status).toBe('waiting-for-block')
    await expectFailure(
      sdk.waitForDeposit(l1, { ...unknown, timeout: 0 }),
      'timeout',
      /Do not send/,
    )
    const far = { l2Client, number: 1n << 30n }
    await expectFailure(sdk.getDepositStatus(l1, far), 'invalid-input', /no deposit/)
    await expectFailure(sdk.getWithdrawalStatus(l1, far), 'invalid-input', /no withdrawal/)
  })

  test('names the parties that it trusts', async () => {
    const trust = await sdk.getBridgeTrust(l1, { targetChain })
    const members = manifest.attesters.map(({ address, rpc }) => ({
      address: getAddress(address),
      endpoint: expect.stringContaining(rpc),
    }))
    const consensus = { address: manifest.consensus, abi: sdk.consensusAbi }
    expect(trust).toMatchObject({
      attesters: { members, threshold: Math.floor(members.length / 2) + 1 },
      owner: await l1.readContract({ ...consensus, functionName: 'owner' }),
      guardian: await l1.readContract({ ...consensus, functionName: 'guardian' }),
      ownerDelay: null,
      delay: 20,
      capabilities: { hasAdmin: true },
      struckAt: null,
      proposal: null,
      recordsOverdueSince: null,
      leftToday: trust.balance,
      pausedUntil: null,
      successor: null,
      nextVerifier: null,
      hasEnded: false,
    })
    expect(trust.cap).toBeGreaterThan(trust.balance)
  })
})
