import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { chromium } from 'playwright-core'
import { expect, it, onTestFinished } from 'vitest'
import { sharedDevnet } from '../../../test-support/devnet.js'

/** An account that the devnet's genesis has funded, and that no test uses. */
const ACCOUNT = '0x23618e81E3f5cdF7f54C3d65f7FBc0aBf5B21E8f'
const { manifest, chain, l2 } = sharedDevnet()

const contents = `
  import { createPublicClient, http, parseAbi } from 'viem'
  import { light } from './light/index.ts'
  export * from './delay/index.ts'
  const l1 = createPublicClient({ transport: http('${manifest.l1_rpc}') })
  const options = { l1, consensus: '${manifest.consensus}', chainId: ${chain.id} }
  const client = createPublicClient({ transport: light(http('${chain.rpcUrls.default.http[0]}'), options) })
  globalThis.byProof = () => client.getBalance({ address: '${ACCOUNT}' })
  globalThis.byCall = () => client.readContract({
    address: '0xcA11bde05977b3631167028862bE2a173976CA11',
    abi: parseAbi(['function getEthBalance(address) view returns (uint256)']),
    args: ['${ACCOUNT}'],
    functionName: 'getEthBalance',
  })`

it('runs in a browser, and loads the EVM only for a call', async () => {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: fileURLToPath(new URL('../../src', import.meta.url)) },
    bundle: true,
    splitting: true,
    format: 'esm',
    outdir: '/',
    write: false,
  })
  let isEvmLoaded = false
  const server = createServer(({ url }, response) => {
    isEvmLoaded ||= Boolean(url?.startsWith('/call-'))
    const script = outputFiles.find(({ path }) => path === url)
    response.setHeader('content-type', script ? 'text/javascript' : 'text/html')
    response.end(script?.contents ?? '<script type="module" src="/stdin.js"></script>')
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const executablePath = execFileSync('which', ['chromium-headless-shell'], {
    encoding: 'utf8',
  }).trim()
  const browser = await chromium.launch({ executablePath })
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { timeout: 0 })

  const balance = await l2.getBalance({ address: ACCOUNT })
  expect(balance).toBeGreaterThan(0n)
  expect(await page.evaluate('byProof()')).toBe(balance)
  expect(isEvmLoaded).toBe(false)
  expect(await page.evaluate('byCall()')).toBe(balance)
  expect(isEvmLoaded).toBe(true)
})
