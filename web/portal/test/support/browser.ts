import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import axe from 'axe-core'
import { type Browser, type Locator, type Page, chromium } from 'playwright-core'
import { type TestContext, afterAll, beforeAll } from 'vitest'
import { type Funds, type User, sharedDevnet } from '../../../test-support/devnet.js'
import { Site } from './site.js'
import { TestWallet } from './wallet.js'

const BROWSER = 'chromium-headless-shell'
const DEADLINE_MS = 150_000
const DESKTOP = { width: 1200, height: 800 }
const PHONE = { width: 360, height: 740 }

export const devnet = sharedDevnet()

let browser: Browser
let dist: string

beforeAll(async () => {
  const paths = (process.env.PATH ?? '').split(delimiter).map((dir) => join(dir, BROWSER))
  const executablePath = paths.find((path) => existsSync(path))
  if (!executablePath)
    throw new Error(`${BROWSER} is not on PATH. Install the package of that name.`)
  dist = await mkdtemp(join(tmpdir(), 'ande-portal-'))
  await promisify(execFile)(process.execPath, [join(import.meta.dirname, '../../build.mjs'), dist])
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
  ]
  browser = await chromium.launch({ executablePath, args })
})

afterAll(async () => {
  await browser?.close()
  if (dist) await rm(dist, { recursive: true })
})

export type Visitor = {
  user: User
  wallet: TestWallet
  site: Site
  /** Opens a view in a new tab. Tabs share their storage. */
  open(view: string): Promise<Page>
  /** Installs a further wallet with the user's key. */
  addWallet(info: TestWallet['info']): Promise<TestWallet>
  /** Checks the page's accessibility and width: light on a desktop, and dark on a phone. */
  inspect(page: Page, name: string): Promise<void>
}

/**
 * Gives a test its own site, browser profile, account and wallet. The test fails if the page
 * throws, breaks its Content-Security-Policy, or sends a request to any other origin.
 */
export async function newVisitor(
  { expect, onTestFinished }: TestContext,
  funds?: Funds,
  network = devnet,
): Promise<Visitor> {
  const user = await network.newUser(funds)
  const site = await Site.start(dist, network.manifest)
  const context = await browser.newContext({ viewport: DESKTOP, reducedMotion: 'reduce' })
  context.setDefaultTimeout(DEADLINE_MS)
  const faults: string[] = []
  context.on('request', (request) => {
    const origins = [site.url, site.l1Url].map((url) => new URL(url).origin)
    if (!origins.includes(new URL(request.url()).origin)) faults.push(request.url())
  })
  context.on('weberror', (error) => faults.push(String(error.error())))
  context.on('console', (message) => {
    if (/Content.Security.Policy/.test(message.text())) faults.push(message.text())
  })
  onTestFinished(async ({ task }) => {
    for (const page of task.result?.state === 'fail' ? context.pages() : []) {
      console.error(await page.locator('body').innerText())
    }
    await context.close()
    site.close()
    expect(faults).toEqual([])
  })

  async function addWallet(info: TestWallet['info']): Promise<TestWallet> {
    const { l1_chain_id: chainId, l1_rpc: url } = network.manifest
    const wallet = new TestWallet(info, user.account, { chainId, url })
    await wallet.install(context)
    return wallet
  }

  async function open(view: string): Promise<Page> {
    const page = await context.newPage()
    await page.goto(`${site.url}#/${view}`)
    return page
  }

  async function inspect(page: Page, name: string): Promise<void> {
    await page.evaluate(axe.source)
    for (const [viewport, colorScheme] of [
      [PHONE, 'dark'],
      [DESKTOP, 'light'],
    ] as const) {
      await page.setViewportSize(viewport)
      await page.emulateMedia({ colorScheme })
      if (process.env.PORTAL_SCREENSHOTS) {
        const path = join(process.env.PORTAL_SCREENSHOTS, `${name}-${viewport.width}.png`)
        await page.screenshot({ path, fullPage: true })
      }
      // Preloading would fetch the style sheet by script.
      const { violations } = await page.evaluate<axe.AxeResults>(
        `axe.run({ preload: false, resultTypes: ['violations'] })`,
      )
      expect
        .soft(violations.map(({ id, nodes }) => `${name}: ${id}: ${nodes[0]?.html}`))
        .toEqual([])
      const width = await page.evaluate(() => document.documentElement.scrollWidth)
      expect.soft(width, `the width of ${name}`).toBeLessThanOrEqual(viewport.width)
    }
  }

  const wallet = await addWallet({ name: 'Test Wallet', rdns: 'test.wallet' })
  return { user, wallet, site, open, addWallet, inspect }
}

export function button(scope: Page | Locator, name: string): Locator {
  return scope.getByRole('button', { name, exact: true })
}

export async function connect(page: Page, wallet = 'Test Wallet'): Promise<void> {
  await button(page, 'Connect').click()
  await button(page, wallet).click()
  await page.getByRole('dialog').waitFor({ state: 'hidden' })
}

/** Returns the entry of a list, such as one transfer. */
export function entry(page: Page, name: string): Locator {
  return page.getByRole('listitem', { name, exact: true })
}

/**
 * Waits until a deposit of ether is complete. Slightly less arrives if the deposit of another test
 * raises the queue's fee first, and the page shows the amount that arrived.
 */
export async function seesDeposit(page: Page, ether: number): Promise<void> {
  const amounts = [`${ether}`, `${(ether - 0.0001).toFixed(4)}\\d*`].join('|')
  const name = new RegExp(`^Deposit of (${amounts}) ETH$`)
  await sees(page.getByRole('listitem', { name }), 'Complete')
}

/** Waits until a text is visible. */
export function sees(scope: Page | Locator, text: string | RegExp): Promise<void> {
  return scope.getByText(text).filter({ visible: true }).first().waitFor()
}

/** Waits for the error with this title, and returns its whole text. */
export function alert(page: Page, title: string): Promise<string> {
  return page.getByRole('alert').filter({ hasText: title }).first().innerText()
}

/** Fills in the bridge's form and submits it. */
export async function transfer(
  page: Page,
  direction: 'Deposit' | 'Withdraw',
  amount: string,
): Promise<void> {
  await page.getByRole('radio', { name: direction }).check()
  await page.getByLabel('Amount').fill(amount)
  await button(page, direction).click()
}
