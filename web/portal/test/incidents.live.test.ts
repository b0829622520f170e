// These tests pause, stall and end the chain, so they have their own devnet and run in order.
import * as sdk from '@ande/sdk'
import { decodeFunctionResult, encodeFunctionResult, erc20Abi, getAbiItem, parseEther } from 'viem'
import { pad, toFunctionSelector, toHex } from 'viem'
import type { Address } from 'viem'
import { afterAll, test } from 'vitest'
import { present } from '../../sdk/test/support.js'
import { createPool } from '../../test-support/contracts.js'
import { attachDevnet } from '../../test-support/devnet.js'
import { startDevnet } from '../../test-support/process.mjs'
import { shortHex } from '../src/format.js'
import { alert, button, connect, entry, newVisitor, sees, transfer } from './support/browser.js'

const ONE = parseEther('1')
const { dir, stop } = await startDevnet({ validators: 2 })
const devnet = attachDevnet(dir)
const { chain: targetChain, anvil, l1, l2, manifest, onL1, impersonate } = devnet
const second = present(manifest.validators[1])
const consensus = { address: manifest.consensus, abi: sdk.consensusAbi }
const { owner, guardian } = await sdk.getBridgeTrust(l1, { targetChain })
const holder = await devnet.newUser({ l2: 2n * ONE, stakeTokens: 2_000n * ONE })

afterAll(async () => {
  process.kill(second.pid, 'SIGCONT')
  await stop()
})

/** Gives an open pool the second validator, whose node runs and so earns rewards. */
async function adopt(pool: Address): Promise<void> {
  const seller = await impersonate(second.address)
  // The node posts batches with the same account, and could take the nonce.
  process.kill(second.pid, 'SIGSTOP')
  await onL1(
    seller.writeContract({
      ...consensus,
      functionName: 'transferValidator',
      args: [second.id, pool],
    }),
  )
  process.kill(second.pid, 'SIGCONT')
  const buyer = await impersonate(pool)
  await onL1(
    buyer.writeContract({ ...consensus, functionName: 'acceptValidator', args: [second.id] }),
  )
  // One slot has `launchDeadline`, `termEnd` and `validatorId`.
  const deadline = await l1.readContract({
    address: pool,
    abi: sdk.poolAbi,
    functionName: 'launchDeadline',
  })
  for (let index = 0; index < 32; index++) {
    if (BigInt((await l1.getStorageAt({ address: pool, slot: toHex(index) })) ?? 0) !== deadline)
      continue
    const value = toHex(deadline | (deadline << 64n) | (BigInt(second.id) << 128n), { size: 32 })
    return anvil.setStorageAt({ address: pool, index, value })
  }
  throw new Error('The pool has no slot with its deadline.')
}

/** Pays the validators 632 tokens for the next epoch, and drives the chain through it. */
async function rewardNextEpoch(): Promise<void> {
  const [{ l1Wallet, l2Wallet, address }, budget] = [holder, 632n * ONE]
  const token = { address: manifest.token, abi: erc20Abi }
  await onL1(
    l1Wallet.writeContract({ ...token, functionName: 'approve', args: [manifest.rewards, budget] }),
  )
  const epoch = (await sdk.getStakingInfo(l1, { targetChain })).epoch + 1
  const args = [manifest.token, BigInt(epoch), 1, budget, 1n] as const
  await onL1(
    l1Wallet.writeContract({
      address: manifest.rewards,
      abi: sdk.rewardsAbi,
      functionName: 'fundTimed',
      args,
    }),
  )
  while ((await sdk.getStakingInfo(l1, { targetChain })).epoch <= epoch) {
    await sdk.sendAndWait(l2Wallet, { to: address })
  }
}

test('a pool shows its uncollected rewards, and what a slash has left', async (context) => {
  const { expect } = context
  const { user, site, open, inspect } = await newVisitor(
    context,
    { stakeTokens: 600n * ONE },
    devnet,
  )
  const pool = await createPool(devnet, holder, { bond: 400n * ONE })
  await onL1(sdk.depositToPool(user.l1Wallet, { targetChain, pool, amount: 600n * ONE }))
  await adopt(pool)
  await rewardNextEpoch()
  // Without logs, the page finds the pool as the owner of a validator.
  const withoutLogs = (response: string, request: string) =>
    request.includes('eth_getLogs')
      ? JSON.stringify({ ...JSON.parse(response), result: [] })
      : response
  site.editL1 = withoutLogs
  const page = await open('stake')
  await connect(page)
  const item = entry(page, `Pool ${shortHex(pool)}`)

  const { items } = await sdk.getRewards(l1, { targetChain, validatorId: second.id })
  const earned = present(items[0]).amount
  await sees(item, `The pool has earned ${earned / ONE}`)
  await inspect(page, 'rewards')
  await button(item, 'Collect rewards').click()
  await sees(item, 'The rewards are in the pool')
  const balance = { address: manifest.token, abi: erc20Abi, functionName: 'balanceOf' } as const
  expect(await l1.readContract({ ...balance, args: [pool] })).toBe(1_000n * ONE + earned)

  const abi = [getAbiItem({ abi: sdk.consensusAbi, name: 'getValidators' })]
  site.editL1 = (response, request) => {
    if (!request.includes(toFunctionSelector(present(abi[0])))) return response
    const { result: data, ...rest } = JSON.parse(response)
    const slashed = decodeFunctionResult({ abi, data }).map((it) => ({
      ...it,
      status: 4,
      stake: 700n * ONE,
    }))
    return JSON.stringify({ ...rest, result: encodeFunctionResult({ abi, result: slashed }) })
  }
  await page.reload()
  await sees(
    item,
    /At most 600 \w+ of the deposits of 600 \w+ are left, and 100 \w+ of the bond of 400/,
  )
  await inspect(page, 'slashed')
})

test('an attester that does not sign shows as a delay of withdrawals', async (context) => {
  const { open } = await newVisitor(context, {}, devnet)
  const { pid } = present(manifest.attesters[0])
  process.kill(pid, 'SIGSTOP')
  context.onTestFinished(() => void process.kill(pid, 'SIGCONT'))
  await devnet.onL2(sdk.withdraw(holder.l2Wallet, { l1Client: l1, amount: 1n }))
  await sees(await open('bridge'), 'Withdrawals are delayed')
})

test('a proposal and a pause of batches show before the user acts', async (context) => {
  const { site, open, inspect } = await newVisitor(
    context,
    { privateKey: holder.privateKey },
    devnet,
  )
  const [asOwner, asGuardian] = [
    await impersonate(present(owner)),
    await impersonate(present(guardian)),
  ]
  const address = await l1.readContract({
    address: manifest.bridge,
    abi: sdk.bridgeAbi,
    functionName: 'admin',
  })
  const calls = [{ target: manifest.bridge, data: toFunctionSelector('sent()') }]
  await onL1(
    asOwner.writeContract({ address, abi: sdk.adminAbi, functionName: 'propose', args: [calls] }),
  )
  await onL1(asGuardian.writeContract({ ...consensus, functionName: 'pause', args: [2] }))

  const page = await open('trust')
  await connect(page)
  const notices = ['The guardian has paused batches', 'The owner has proposed a change']
  for (const text of notices) await sees(page, text)
  await inspect(page, 'paused-trust')
  await page.getByRole('link', { name: 'Bridge' }).click()
  for (const text of notices) await sees(page, text)
  await transfer(page, 'Withdraw', '0.5')
  await sees(page, /A batch after .*, then 20 seconds/)
  await sees(entry(page, 'Withdrawal of 0.5 ETH'), 'at least 3 days left')
  await inspect(page, 'paused-bridge')
  // The devnet's consensus contract is not a proxy, so only the page sees it under the admin.
  site.editL1 = (response, request) =>
    request.includes('eth_getStorageAt')
      ? JSON.stringify({ ...JSON.parse(response), result: pad(address) })
      : response
  await page.getByRole('link', { name: 'Stake' }).click()
  await sees(page, 'Stake in a pool')
  await sees(page, 'The owner has proposed a change')
  await onL1(
    asOwner.writeContract({ address, abi: sdk.adminAbi, functionName: 'withdraw', args: [1n] }),
  )
})

test('a stall shows on every view, and no estimate contradicts it', async (context) => {
  const { expect } = context
  const { open, inspect } = await newVisitor(context, { privateKey: holder.privateKey }, devnet)
  process.kill(second.pid, 'SIGSTOP')
  await onL1(sdk.deposit(holder.l1Wallet, { l2Client: l2, amount: 3n * ONE, force: true }))
  const page = await open('network')
  await connect(page)
  await sees(page, /^No new block for/)
  await sees(page.getByRole('region', { name: 'Registered validators' }), 'Offline')
  await expect.poll(() => page.getByText(/tolerates|Block time/).count()).toBe(0)
  await inspect(page, 'stalled-network')

  await page.getByRole('link', { name: 'Bridge' }).click()
  for (const name of ['Deposit of 3 ETH', 'Withdrawal of 0.5 ETH']) {
    await sees(entry(page, name), 'the wait is unknown')
    expect(await entry(page, name).innerText()).not.toContain(' left')
  }
  await transfer(page, 'Deposit', '1')
  expect(await alert(page, 'This could lose your funds')).toContain('may have stalled')
  await inspect(page, 'stalled-bridge')
})

test('a holder ends the bridge and recovers the funds', async (context) => {
  const { expect } = context
  const { wallet, open, inspect } = await newVisitor(
    context,
    { privateKey: holder.privateKey },
    devnet,
  )
  await devnet.skipDays(120)
  const page = await open('bridge')
  await connect(page)
  await button(page, 'End the bridge').click()
  await alert(page, 'Confirm the consequences')
  await inspect(page, 'ready-to-end')
  await page.getByRole('checkbox').check()
  await button(page, 'End the bridge').click()

  const exit = page.getByRole('region', { name: 'Recover your funds' })
  await sees(exit, 'Deposit that never arrived')
  await inspect(page, 'exit')
  const items = await sdk.getExitItems(l1, { l2Client: l2, address: holder.address })
  const [before, first] = [await l1.getBalance(holder), wallet.sent.length]
  for (let left = items.length; left > 0; left--) {
    await expect.poll(() => exit.getByRole('listitem').count()).toBe(left)
    await button(exit, 'Claim').last().click()
  }
  await sees(exit, 'The exit owes this account nothing')
  const receipts = await Promise.all(wallet.sent.slice(first).map(({ hash }) => onL1(hash)))
  const gas = receipts.reduce((sum, it) => sum + it.gasUsed * it.effectiveGasPrice, 0n)
  const paid = items.reduce((sum, { amount }) => sum + amount, 0n)
  expect(paid).toBeGreaterThan(4n * ONE)
  expect(await l1.getBalance(holder)).toBe(before + paid - gas)
})
