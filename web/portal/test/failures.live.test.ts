import { getBridgeTrust, getValidators } from '@ande/sdk'
import { parseEther, stringToHex } from 'viem'
import { test } from 'vitest'
import {
  alert,
  button,
  connect,
  devnet,
  newVisitor,
  sees,
  seesDeposit,
  transfer,
} from './support/browser.js'

const { l1, chain, manifest } = devnet

test.concurrent('each failure of a deposit says what to do, and sends nothing', async (context) => {
  const { expect } = context
  const { wallet, open, inspect } = await newVisitor(context, { l1: parseEther('1') })
  const page = await open('bridge')
  await connect(page)

  wallet.declined.add('eth_sendTransaction')
  await transfer(page, 'Deposit', '0.1')
  expect(await alert(page, 'You rejected the request')).toContain('Try again and confirm')
  wallet.declined.clear()

  await wallet.select(1)
  wallet.declined.add('wallet_switchEthereumChain')
  await transfer(page, 'Deposit', '0.1')
  expect(await alert(page, 'wrong network')).toContain(`switch to L1 (chain ID ${l1.chain.id})`)
  wallet.declined.clear()

  await transfer(page, 'Deposit', '5')
  expect(await alert(page, 'Not enough ETH')).toContain(
    'you have 1 ETH on L1. Enter a smaller amount',
  )
  await inspect(page, 'failure')
  // A phone scrolls to the message.
  await page.setViewportSize({ width: 360, height: 640 })
  // The balance covers this amount, but not the bridge's fee as well.
  await transfer(page, 'Deposit', '1')
  expect(await alert(page, 'Not enough funds')).toContain('add ether')
  const bottom = () => page.getByRole('alert').evaluate((it) => it.getBoundingClientRect().bottom)
  const bar = await page.getByRole('navigation').boundingBox()
  await expect.poll(bottom).toBeLessThanOrEqual(bar?.y ?? 0)
  // New data can make the form above the message longer.
  await page.locator('form dl').evaluate((it: HTMLElement) => (it.style.paddingTop = '3rem'))
  await expect.poll(bottom).toBeLessThanOrEqual(bar?.y ?? 0)
  await transfer(page, 'Deposit', '1,000')
  expect(await alert(page, 'ambiguous')).toContain('Enter the number without it')
  expect(wallet.sent).toEqual([])

  await page.getByLabel('Amount').fill('0,1')
  await button(page, 'Deposit').dblclick()
  await seesDeposit(page, 0.1)
  expect(wallet.sent).toHaveLength(1)
})

test.concurrent('the page reports a dead node, and recovers with it', async (context) => {
  const { expect } = context
  const { wallet, site, open } = await newVisitor(context)
  const { config } = site
  const outage = 'The node is not responding'
  const withoutL1 = JSON.stringify({ ...JSON.parse(config ?? ''), l1_rpc: null })
  Object.assign(site, { nodeIsUp: false, config: withoutL1 })
  const page = await open('bridge')
  expect(await alert(page, outage)).toContain(`${new URL(site.url).host}. Check your connection`)
  site.nodeIsUp = true
  await connect(page)

  site.nodeIsUp = false
  await transfer(page, 'Deposit', '1')
  await sees(page.getByRole('region', { name: 'New transfer' }), outage)
  expect(wallet.sent).toEqual([])

  // With an L1 endpoint, the portal starts without a node, so that a user can still force.
  site.config = config
  await page.goto(`${site.url}?#/force`)
  await sees(page, `Chain ID ${chain.id}`)
  await sees(page, outage)
  site.nodeIsUp = true
  await page.getByText(outage).waitFor({ state: 'hidden' })
})

test.concurrent('only portal.json chooses the endpoints and contracts', async (context) => {
  const { expect } = context
  const { wallet, site, open } = await newVisitor(context)
  site.config = '{"rpc": "javascript:1"}'
  const page = await open('bridge')
  expect(await alert(page, 'misconfigured')).toContain('"rpc" must be an http or https URL')

  // The node names a bridge, but the page offers none.
  site.config = undefined
  await page.reload()
  await page.getByText('Latest block').first().waitFor()
  expect(await page.getByRole('navigation').getByRole('link').allTextContents()).toEqual([
    'Network',
  ])

  // The file names another bridge than the node does, and the URL names the real one.
  const contracts = { consensus: manifest.consensus, bridge: manifest.rewards }
  site.config = JSON.stringify({ l1_rpc: site.l1Url, contracts })
  await page.goto(`${site.url}?rpc=${manifest.l1_rpc}&bridge=${manifest.bridge}#/bridge`)
  await connect(page)
  await transfer(page, 'Deposit', '1')
  expect((await alert(page, 'The network is wrong')).toLowerCase()).toContain(
    `not ${manifest.rewards}`,
  )
  expect(wallet.sent).toEqual([])
  const policies = await page
    .locator('meta[http-equiv]')
    .evaluateAll((tags) => tags.map((tag) => tag.getAttribute('content')))
  expect(policies).toEqual([
    expect.stringContaining("default-src 'none'"),
    `connect-src 'self' ${site.l1Url}`,
  ])
})

test.concurrent('the views show real values, and markup in names stays text', async (context) => {
  const { expect } = context
  const { site, open, addWallet, inspect } = await newVisitor(context)
  const name = '<img src=x onerror=alert(1)>'
  await addWallet({ name, rdns: 'test.markup', icon: `${manifest.l1_rpc}/icon.png` })
  // The contract rejects such an endpoint, but a dishonest L1 endpoint can still report it.
  const [{ endpoint } = { endpoint: '' }] = await getValidators(l1, { targetChain: chain })
  const markup = '<img src=x><b>v</b>'
  const hex = (text: string) => stringToHex(text.padEnd(endpoint.length)).slice(2)
  site.editL1 = (response) => response.replaceAll(hex(endpoint), hex(markup))
  site.editNode = (response) => response.replace(/"objections":\d+/, '"objections":12345')

  const page = await open('network')
  await button(page, 'Connect').click()
  await sees(page, 'Test Wallet')
  await inspect(page, 'wallets')
  await button(page, name).click()
  await page.getByRole('button', { name: /^Wallet 0x/ }).click()
  await sees(page.getByRole('dialog'), name)
  await button(page, 'Add Summit to the wallet').click()
  await sees(page, 'Your wallet is on Summit')
  expect(await page.locator('dialog img').count()).toBe(0)
  await button(page, 'Disconnect').click()

  await sees(page, markup)
  expect(await page.locator('main img, main b').count()).toBe(0)
  await page.getByRole('region', { name: 'Batches' }).waitFor()
  await sees(page.getByRole('region', { name: 'Registered validators' }), '12,345')
  await inspect(page, 'network')
  for (const title of ['Stake', 'Proposer schedule', 'Batches', 'Fees']) {
    const card = page.getByRole('region', { name: title, exact: true })
    expect(await card.getByRole('img').getAttribute('aria-label')).toMatch(/\d/)
    await card.getByText('Show as a table').click()
    expect(await card.getByRole('row').count()).toBeGreaterThan(1)
  }
  const stake = (
    await page.getByRole('region', { name: 'Stake', exact: true }).innerText()
  ).toLowerCase()
  for (const { address } of manifest.validators) expect(stake).toContain(address.slice(0, 6))

  await page.getByRole('link', { name: 'Trust' }).click()
  const { attesters, delay, address } = await getBridgeTrust(l1, { targetChain: chain })
  await sees(page, `by ${attesters?.threshold} of ${attesters?.members.length} attester`)
  await sees(page, `during the delay of ${delay} seconds`)
  await sees(page, address)
  await sees(page, 'no check on the owner')
  await inspect(page, 'trust')
})
