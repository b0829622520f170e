// What real wallets and providers do: they replace transactions, reject chains and limit requests.
import { deposit } from '@ande/sdk'
import { parseEther, parseGwei } from 'viem'
import { test } from 'vitest'
import { createPool, deployToken } from '../../test-support/contracts.js'
import { shortHex } from '../src/format.js'
import { alert, button, connect, devnet, entry, newVisitor } from './support/browser.js'
import { sees, seesDeposit, transfer } from './support/browser.js'

const { l2, chain } = devnet

test.concurrent(
  'a deposit that is sped up, cancelled or reverted shows as such',
  async (context) => {
    const { expect } = context
    const { wallet, site, open, inspect } = await newVisitor(context)
    let page = await open('bridge')
    await connect(page)

    const other = await open('bridge')
    await sees(other, 'Your deposits and withdrawals will appear here')

    // The wallet speeds the deposit up while the page is closed.
    wallet.holdsNext = true
    await transfer(page, 'Deposit', '1')
    await sees(entry(page, 'Deposit of 1 ETH'), 'Pending')
    expect(await entry(page, 'Deposit of 1 ETH').innerText()).not.toContain(' left')
    await sees(entry(other, 'Deposit of 1 ETH'), 'Pending')
    await Promise.all([page.close(), other.close()])
    await wallet.release('speed up')
    page = await open('bridge')
    await seesDeposit(page, 1)
    await expect.poll(() => page.getByRole('listitem', { name: /^Deposit/ }).count()).toBe(1)

    wallet.holdsNext = true
    await transfer(page, 'Deposit', '2')
    await sees(entry(page, 'Deposit of 2 ETH'), 'Pending')
    site.l1IsUp = false
    await sees(entry(page, 'Deposit of 2 ETH'), 'The status cannot be read')
    site.l1IsUp = true
    await page.getByRole('link', { name: 'Trust' }).click()
    await sees(page, 'In short')
    await page.goBack()
    await sees(page, 'Waiting for L1')
    expect(await page.getByLabel('Amount').inputValue()).toBe('')
    await wallet.release('cancel')
    await sees(entry(page, 'Deposit of 2 ETH'), /^Cancelled$/)
    expect(await alert(page, 'was cancelled')).toContain('had no effect')

    wallet.gas = 40_000n
    await transfer(page, 'Deposit', '3')
    await sees(entry(page, 'Deposit of 3 ETH'), 'Failed')
    expect(await alert(page, 'The transaction failed')).toContain('reverted')
    expect(await page.getByText('You can close this page').count()).toBe(0)
    await inspect(page, 'replaced')

    await wallet.use((await devnet.newUser()).account)
    await page.getByRole('alert').waitFor({ state: 'hidden' })
  },
)

test.concurrent('a forced transaction and an approval can be replaced', async (context) => {
  const { expect } = context
  const { user, wallet, open, inspect } = await newVisitor(context, { l2: parseEther('1') })
  const token = await deployToken(devnet, user)
  // Multicall3 has no function for this call.
  const call = {
    to: chain.contracts?.multicall3?.address,
    data: '0x12345678',
    gas: 50_000n,
  } as const
  const raw = await user.account.signTransaction({
    ...call,
    nonce: 0,
    chainId: chain.id,
    maxFeePerGas: parseGwei('10'),
  })
  const page = await open('force')
  await connect(page)

  wallet.holdsNext = true
  await page.getByLabel('Signed transaction').fill(raw)
  await button(page, 'Review').click()
  await button(page, 'Queue on L1').click()
  const forced = entry(page, 'Forced transaction')
  await sees(forced, 'Pending')
  await button(page, 'Review').click()
  await sees(page, 'You have already sent this transaction to the queue')
  await page.keyboard.press('Escape')
  await wallet.release('speed up')
  for (const text of [/^Failed$/, 'but it reverted']) await sees(forced, text)
  await inspect(page, 'force-failed')

  await page.getByRole('link', { name: 'Bridge' }).click()
  await button(page, 'Add a token').click()
  await page.getByLabel('Token address on L1').fill(token)
  await button(page, 'Add the token').click()
  await sees(page, 'Test Token')
  for (const replacement of ['cancel', 'speed up'] as const) {
    const count = wallet.sent.length
    wallet.holdsNext = true
    await transfer(page, 'Deposit', '7')
    await expect.poll(() => wallet.sent.length).toBe(count + 1)
    await sees(page, 'Waiting for L1')
    await wallet.release(replacement)
    if (replacement === 'cancel') await sees(page, 'The wallet cancelled the transaction')
  }
  await sees(entry(page, 'Deposit of 7 TEST'), 'Complete')
})

test.concurrent(
  'the form keeps its input, and "Max" fills in an amount that works',
  async (context) => {
    const { expect } = context
    const { user, wallet, open } = await newVisitor(context, { l1: parseEther('1') })
    const token = await deployToken(devnet, await devnet.newUser())
    const page = await open('bridge')
    await connect(page)

    await button(page, 'Add a token').click()
    await page.getByLabel('Token address on L1').fill(token)
    await button(page, 'Add the token').click()
    expect(await alert(page, 'Not enough ETH on Summit')).toContain('Deposit ETH first')
    expect(wallet.sent).toEqual([])
    await page.keyboard.press('Escape')

    await button(page, 'Max').click()
    const max = await page.getByLabel('Amount').inputValue()
    expect(Number(max)).toBeGreaterThan(0.99)
    await page.getByRole('link', { name: 'Read the risks' }).click()
    await sees(page, 'Your exit pays')
    await page.goBack()
    expect(await page.getByLabel('Amount').inputValue()).toBe(max)
    await button(page, 'Deposit').click()
    await sees(page.getByRole('listitem', { name: /^Deposit/ }), 'Complete')

    await page.getByRole('radio', { name: 'Withdraw' }).check()
    await sees(page, /Balance: 0\.99/)
    await button(page, 'Max').click()
    await button(page, 'Withdraw').click()
    await sees(page, /Your withdrawal of 0\.9\d+ ETH is sent/)
    expect(await l2.getBalance(user)).toBeLessThan(parseEther('0.01'))

    // With large text, the navigation breaks no word.
    await page.setViewportSize({ width: 360, height: 640 })
    await page.evaluate(() => (document.documentElement.style.fontSize = '200%'))
    const lines = await page
      .getByRole('navigation')
      .getByRole('link')
      .evaluateAll((links) =>
        links.map((link) => {
          const text = document.createRange()
          text.selectNode(link.lastChild as Node)
          return text.getClientRects().length
        }),
      )
    expect(lines).toEqual([1, 1, 1, 1, 1])
  },
)

test.concurrent('a wallet that rejects an http endpoint is quoted', async (context) => {
  const { expect } = context
  const { site, open, inspect } = await newVisitor(context, { l2: parseEther('1') })
  // The browser resolves this name to the loopback address, and the wallet does not allow it.
  site.url = site.url.replace('127.0.0.1', 'testnet.localhost')
  const page = await open('bridge')
  await connect(page)
  await transfer(page, 'Withdraw', '0.1')
  const text = await alert(page, 'Your wallet cannot add Summit')
  for (const part of ['valid string HTTPS url', new URL(site.url).origin, `chain ID ${chain.id}`]) {
    expect(text).toContain(part)
  }
  await inspect(page, 'cannot-add')
})

test.concurrent("a provider's limits hide no transfer and no pool", async (context) => {
  const { expect } = context
  const { user, site, open, inspect } = await newVisitor(context, {
    stakeTokens: parseEther('1000'),
  })
  await devnet.onL1(deposit(user.l1Wallet, { l2Client: l2, amount: parseEther('1') }))
  const pool = await createPool(devnet, user)
  // The provider reports a head far above the real one, which makes both of them old.
  const age = 600_000
  let requests = 0
  site.editL1 = (response, request) => {
    const { id, method, params } = JSON.parse(request)
    const reply = (fields: object) => JSON.stringify({ jsonrpc: '2.0', id, ...fields })
    if (++requests % 20 === 0) return reply({ error: { code: 429, message: 'Slow down' } })
    const { result } = JSON.parse(response)
    if (method === 'eth_blockNumber')
      return reply({ result: `0x${(Number(result) + age).toString(16)}` })
    if (method === 'eth_getBlockByNumber' && !result)
      return reply({ result: { timestamp: '0x60000000' } })
    if (method !== 'eth_getLogs') return response
    if (params[0].toBlock - params[0].fromBlock < 10_000) return reply({ result: result ?? [] })
    return reply({ error: { code: -32614, message: 'eth_getLogs is limited to a 10,000 range' } })
  }
  const page = await open('stake')
  await sees(page, /The portal has searched back to 14 Jan 2021/)
  expect(await page.getByText('No operator has created a pool').count()).toBe(0)
  await page.getByText('The portal has searched back').waitFor({ state: 'hidden' })
  const more = page.getByRole('button', { name: /^Show more/ })
  while (await more.count()) await more.click()
  await entry(page, `Pool ${shortHex(pool)}`).waitFor()

  site.l1IsUp = false
  await sees(entry(page, `Pool ${shortHex(pool)}`), 'must respond again')
  await alert(page, 'The L1 endpoint is not responding')
  expect(await page.getByRole('alert').count()).toBe(1)
  await inspect(page, 'l1-outage')
  site.l1IsUp = true

  await page.getByRole('link', { name: 'Bridge' }).click()
  await connect(page)
  await seesDeposit(page, 1)
})
