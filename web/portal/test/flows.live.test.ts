import { deposit, getExitRecipient, getTokenPair, poolAbi } from '@ande/sdk'
import type { Locator, Page } from 'playwright-core'
import { erc20Abi, getAddress, parseEther, parseGwei, toHex } from 'viem'
import { test } from 'vitest'
import { createPool, deployToken } from '../../test-support/contracts.js'
import { shortHex } from '../src/format.js'
import {
  alert,
  button,
  connect,
  devnet,
  entry,
  newVisitor,
  sees,
  seesDeposit,
  transfer,
} from './support/browser.js'

const { l1, l2, chain, manifest } = devnet

test.concurrent(
  'a user deposits, withdraws, closes the page, returns and claims',
  async (context) => {
    const { expect } = context
    const { user, wallet, site, open, inspect } = await newVisitor(context)
    let page = await open('bridge')
    await connect(page)

    await transfer(page, 'Deposit', '2')
    await seesDeposit(page, 2)
    expect(Number(await l2.getBalance(user)) / 1e18).toBeCloseTo(2, 3)

    await transfer(page, 'Withdraw', '0.5')
    const withdrawal = () => entry(page, 'Withdrawal of 0.5 ETH')
    await sees(withdrawal(), /(at least|about) \d+ seconds left/)
    expect(wallet.added).toMatchObject([
      { chainId: toHex(chain.id), chainName: 'Summit', rpcUrls: [new URL('/', site.url).href] },
    ])
    // Without its storage, the page must find both transfers on the chains.
    await page.evaluate(() => localStorage.clear())
    await page.close()

    page = await open('bridge')
    await connect(page)
    await seesDeposit(page, 2)
    await sees(withdrawal(), 'Ready to claim')
    await inspect(page, 'bridge')
    const before = await l1.getBalance(user)
    await button(withdrawal(), 'Claim').click()
    await sees(withdrawal(), 'Complete')
    await withdrawal().locator(':focus', { hasText: 'confirmed' }).waitFor()
    const claim = await devnet.onL1(wallet.sent.at(-1)?.hash ?? '0x')
    const gas = claim.gasUsed * claim.effectiveGasPrice
    expect(await l1.getBalance(user)).toBe(before - gas + parseEther('0.5'))
    expect(wallet.sent.map(({ chainId }) => chainId)).toEqual([l1.chain.id, chain.id, l1.chain.id])
  },
)

test.concurrent('a token whose name is markup goes in and out, and stays text', async (context) => {
  const { expect } = context
  const { user, open, inspect } = await newVisitor(context, { l2: parseEther('1') })
  const [name, symbol] = ['<img src=x onerror=alert(1)>', '<b>T</b>']
  const token = await deployToken(devnet, user, { name, symbol })
  let page = await open('bridge')
  await connect(page)

  await button(page, 'Add a token').click()
  await page.getByLabel('Token address on L1').fill(token)
  await button(page, 'Add the token').click()
  await sees(page, name)
  await transfer(page, 'Deposit', '100')
  await sees(entry(page, `Deposit of 100 ${symbol}`), 'Complete')
  await transfer(page, 'Withdraw', '101')
  expect(await alert(page, `Not enough ${symbol}`)).toContain(`you have 100 ${symbol} on Summit`)
  await transfer(page, 'Withdraw', '5')
  await sees(page, `Your withdrawal of 5 ${symbol} is sent`)
  await inspect(page, 'token')
  expect(await page.locator('main img, main b').count()).toBe(0)
  await page.close()

  // The page reconnects the wallet by itself.
  page = await open('bridge')
  const withdrawal = entry(page, `Withdrawal of 5 ${symbol}`)
  await button(withdrawal, 'Claim').click()
  await sees(withdrawal, 'Complete')
  const pair = await getTokenPair(l1, { l2Client: l2, token })
  const balance = { abi: erc20Abi, functionName: 'balanceOf', args: [user.address] } as const
  expect(await l1.readContract({ ...balance, address: token })).toBe(parseEther('999905'))
  expect(await l2.readContract({ ...balance, address: pair?.l2Token ?? '0x' })).toBe(
    parseEther('95'),
  )
})

test.concurrent('a user claims a deposit that the gate sent back', async (context) => {
  const { user, open } = await newVisitor(context)
  const deployer = await devnet.newUser({ l2: parseEther('1') })
  // The constructor returns code that always reverts.
  const data = '0x625f5ffd5f526003601df3'
  const { contractAddress } = await devnet.onL2(deployer.l2Wallet.sendTransaction({ data }))
  const rejected = { to: getAddress(contractAddress ?? ''), amount: parseEther('1'), force: true }
  await devnet.onL1(deposit(user.l1Wallet, { ...rejected, l2Client: l2 }))
  const page = await open('bridge')
  await connect(page)

  await sees(page.getByRole('listitem', { name: /^Deposit of/ }), 'Sent back')
  const returned = page.getByRole('listitem', { name: /^Returned deposit of/ })
  await button(returned, 'Claim').click()
  await sees(returned, 'Complete')
})

test.concurrent('a contract wallet is asked to name an exit recipient', async (context) => {
  const { expect } = context
  const { user, site, open, inspect } = await newVisitor(context, { l2: parseEther('1') })
  const recipient = (await devnet.newUser()).address
  // The test wallet signs with a key, so only the page takes its account for a contract.
  site.editNode = (response, request) =>
    new RegExp(`eth_getCode.*${user.address}`, 'i').test(request)
      ? response.replace('"0x"', '"0x00"')
      : response
  const page = await open('bridge')
  await connect(page)

  await button(page, 'Name an exit recipient').click()
  await page.getByLabel('Exit recipient on L1').fill(user.address)
  await button(page, 'Name the recipient').click()
  expect(await alert(page, 'This could lose your funds')).toContain('sending chain only')
  await inspect(page, 'exit-recipient')
  await page.getByLabel('Exit recipient on L1').fill(recipient)
  await button(page, 'Name the recipient').click()
  await sees(page, 'Continue in your wallet')
  await page.keyboard.press('Escape')
  await page.getByText('Your wallet has no exit recipient').waitFor({ state: 'hidden' })
  expect(await getExitRecipient(l2, user)).toBe(recipient)
})

/** Presses Tab until the element has the focus. */
async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor()
  for (let presses = 0; presses < 100; presses++) {
    if (await target.evaluate((element) => element === document.activeElement)) return
    await page.keyboard.press('Tab')
  }
  throw new Error(`Tab does not reach ${target}`)
}

test.concurrent('a user stakes in a pool and redeems, by keyboard only', async (context) => {
  const { expect } = context
  const { user, open, inspect } = await newVisitor(context, { stakeTokens: parseEther('500') })
  const operator = await devnet.newUser({ stakeTokens: parseEther('100') })
  const pool = await createPool(devnet, operator, { bond: parseEther('100') })
  const balanceIn = (address: typeof pool) =>
    l1.readContract({ address, abi: erc20Abi, functionName: 'balanceOf', args: [user.address] })
  const page = await open('bridge')
  const press = async (target: Locator, key = 'Enter') => {
    await tabTo(page, target)
    await page.keyboard.press(key)
  }
  const type = async (target: Locator, text: string) => {
    await tabTo(page, target)
    await page.keyboard.insertText(text)
  }

  await press(button(page, 'Connect'))
  await press(button(page, 'Test Wallet'))
  await page.getByRole('dialog').waitFor({ state: 'hidden' })
  await press(page.getByRole('link', { name: 'Stake' }))
  await page.locator('h1:focus', { hasText: 'Stake in a pool' }).waitFor()
  await type(page.getByLabel('Pool address'), pool)
  await page.keyboard.press('Enter')
  await sees(page, 'This is a pool of this chain')
  const item = entry(page, `Pool ${shortHex(pool)}`)
  await press(button(item, 'Stake'))
  await type(page.getByLabel('Amount'), '300')
  await page.keyboard.press('Enter')
  expect(await alert(page, 'Confirm the risks')).toContain('tick the box')
  await sees(page.getByRole('dialog'), /locked for up to \d+ days/)
  await inspect(page, 'stake-dialog')
  await press(page.getByRole('checkbox'), 'Space')
  await press(button(page.getByRole('dialog'), 'Stake'))
  await sees(item, 'Your stake: 300 ')
  expect(await balanceIn(pool)).toBe(parseEther('300'))
  await inspect(page, 'stake')

  await devnet.onL1(
    operator.l1Wallet.writeContract({ address: pool, abi: poolAbi, functionName: 'exit' }),
  )
  await press(item.getByRole('button', { name: 'Redeem 300' }))
  await sees(item, 'The tokens are back in your account')
  expect(await balanceIn(manifest.token)).toBe(parseEther('500'))

  await page.getByLabel('Pool address').fill(manifest.token)
  await button(page, 'Find the pool').click()
  expect(await alert(page, 'is not a pool of this chain')).toContain('Send it no tokens')
})

test.concurrent('a user forces a pasted transaction and one from the wallet', async (context) => {
  const { expect } = context
  const { user, wallet, open, inspect } = await newVisitor(context, { l2: parseEther('1') })
  const to = getAddress((await devnet.newUser()).address)
  const payment = { to, value: parseEther('0.25'), gas: 21_000n, nonce: 0, chainId: chain.id }
  const raw = await user.account.signTransaction({ ...payment, maxFeePerGas: parseGwei('10') })
  const page = await open('force')
  await connect(page)
  const paste = async (text: string) => {
    await page.getByLabel('Signed transaction').fill(text)
    await button(page, 'Review').click()
  }
  const [dialog, forced] = [page.getByRole('dialog'), entry(page, 'Forced transaction')]

  await paste(raw)
  for (const text of [user.address, to, '0.25 ETH']) await sees(dialog, text)
  expect(wallet.sent).toEqual([])
  await inspect(page, 'force-review')
  await button(dialog, 'Queue on L1').click()
  for (const text of ['Complete', shortHex(to), '0.25 ETH']) await sees(forced, text)
  expect(await l2.getBalance({ address: to })).toBe(parseEther('0.25'))
  await inspect(page, 'force')
  await button(forced, 'Hide').click()
  await forced.waitFor({ state: 'hidden' })
  await button(page, 'Show hidden entries (1)').click()

  await paste(raw)
  await sees(dialog, 'This transaction has already executed')
  await page.keyboard.press('Escape')

  await page.getByRole('radio', { name: 'Sign it here' }).check()
  await page.getByLabel('Recipient').fill(to)
  await page.getByLabel('Amount').fill('0.5')
  await button(page, 'Sign and review').click()
  expect(await alert(page, 'cannot sign without sending')).toContain('Paste it')
  wallet.signsWithoutSending = true
  await button(page, 'Sign and review').click()
  await button(dialog, 'Queue on L1').click()
  await sees(forced.nth(1), 'Complete')
  await sees(forced.nth(0), 'Complete')
  expect(await l2.getBalance({ address: to })).toBe(parseEther('0.75'))
  expect(wallet.sent.map(({ chainId }) => chainId)).toEqual([l1.chain.id, l1.chain.id])
})

test.concurrent('without l1_rpc, the page reads L1 through the wallet', async (context) => {
  const { site, open } = await newVisitor(context)
  site.config = JSON.stringify({ ...JSON.parse(site.config ?? ''), l1_rpc: null })
  const page = await open('bridge')
  await sees(page, 'This portal reads L1 through your wallet')
  await connect(page)
  await transfer(page, 'Deposit', '1')
  await seesDeposit(page, 1)
  await transfer(page, 'Withdraw', '0.25')
  await sees(page, 'Your withdrawal of 0.25 ETH is sent')
  await button(page, 'Switch to L1').click()
  await sees(entry(page, 'Withdrawal of 0.25 ETH'), /In progress|Ready to claim/)
})
