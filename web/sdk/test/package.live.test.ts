// Packs the SDK from a copy of its sources, installs it in an empty folder, and runs the examples.
//
// Each `js` block of a page is a module. A first line such as `// clients.js` names its file, so that
// later blocks can import it. A `text` block directly after it lists lines of its output, in which
// `...` matches anything.
import { execFile } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { build } from 'esbuild'
import { parseEther } from 'viem'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createPool, deployToken } from '../../test-support/contracts.js'
import { newKey, sharedDevnet } from '../../test-support/devnet.js'
import { repository } from '../../test-support/process.mjs'
import { deployReceiver, present } from './support.js'

const PAGES = ['docs/developers/sdk.md', 'docs/developers/light-client.md', 'web/sdk/README.md']
const SOURCES = [
  'web/sdk',
  'web/tsconfig.json',
  'crates/base/contracts/abi',
  'crates/base/contracts/src/error',
  'LICENSE-APACHE',
  'LICENSE-MIT',
]

const devnet = sharedDevnet()
const { manifest, chain, newUser } = devnet
const root = mkdtempSync(join(tmpdir(), 'ande-sdk-'))
const app = join(root, 'app')
const installed = (...path: string[]) => join(app, 'node_modules/@ande/sdk', ...path)

async function run(cwd: string, command: string[], env: Record<string, string> = {}) {
  const options = { cwd, env: { ...process.env, ...env }, timeout: 280_000 }
  const { stdout } = await promisify(execFile)(
    present(command[0]),
    command.slice(1),
    options,
  ).catch((error) => {
    throw new Error(`${error.message}\n${error.stdout}`)
  })
  return stdout
}

function examplesOf(page: string) {
  const text = readFileSync(join(repository, page), 'utf8')
  const blocks = text.matchAll(/^```js\n(.*?)^```\n(?:\s*^```text\n(.*?)^```)?/gms)
  return [...blocks].map(({ 1: code = '', 2: output = '', index }) => {
    const line = text.slice(0, index).split('\n').length
    const file = /^\/\/ ([\w-]+\.js)\n/.exec(code)?.[1] ?? `${basename(page, '.md')}-${line}.js`
    return { name: `${page}:${line}`, file, code, lines: output.split('\n').filter(Boolean) }
  })
}

async function install() {
  const checkout = join(root, 'checkout')
  const filter = (path: string) => !['dist', 'generated', 'node_modules'].includes(basename(path))
  for (const path of SOURCES)
    cpSync(join(repository, path), join(checkout, path), { recursive: true, filter })
  symlinkSync(join(repository, 'web/node_modules'), join(checkout, 'web/node_modules'))
  const packed = await run(join(checkout, 'web/sdk'), ['npm', 'pack', '--pack-destination', root])
  const tarball = join(root, present(packed.trim().split('\n').at(-1)))

  mkdirSync(app)
  writeFileSync(join(app, 'package.json'), '{ "type": "module" }')
  const { version } = JSON.parse(
    readFileSync(join(repository, 'web/node_modules/viem/package.json'), 'utf8'),
  )
  const flags = ['--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund']
  await run(app, ['npm', 'install', ...flags, tarball, `viem@${version}`])
}

/** Returns the variables that are equal for all examples. */
async function prepareChain() {
  const [operator, deployer] = await Promise.all([
    newUser({ stakeTokens: parseEther('1000') }),
    newUser({ l2: parseEther('0.1') }),
  ])
  const [pool, receiver] = await Promise.all([
    createPool(devnet, operator),
    deployReceiver(devnet, deployer, 'l2'),
  ])
  await receiver.open()
  return {
    L1_RPC_URL: manifest.l1_rpc,
    L2_RPC_URL: present(chain.rpcUrls.default.http[0]),
    CONSENSUS_ADDRESS: manifest.consensus,
    POOL_ADDRESS: pool,
    RECEIVER_ADDRESS: receiver.address,
  }
}

let shared: Record<string, string>

beforeAll(async () => {
  ;[shared] = await Promise.all([prepareChain(), install()])
  const { consensus, coordinator, token, bridge, rewards, sponsor, l1_chain_id, l2_chain_id } =
    manifest
  // A devnet writes no network.json.
  const network = {
    format: 1,
    name: 'example',
    l1_chain_id,
    l2_chain_id,
    l1_deployment_block: 0,
    contracts: { consensus, coordinator, stake_token: token, bridge, rewards, sponsor },
    settings: { block_time_ms: chain.blockTime },
    genesis: { config: { chainId: l2_chain_id, pragueTime: 0, osakaTime: 0 } },
  }
  writeFileSync(join(app, 'network.json'), JSON.stringify(network))
  cpSync(join(devnet.dir, 'devnet.json'), join(app, 'devnet.json'))
  for (const { file, code } of PAGES.flatMap(examplesOf)) writeFileSync(join(app, file), code)
})

afterAll(() => rmSync(root, { recursive: true, force: true }))

describe.concurrent('the packed SDK', () => {
  test.each(PAGES.flatMap(examplesOf))(
    'runs the example at $name',
    async ({ file, code, lines }) => {
      const privateKey = newKey({ censored: code.includes('waitForDelayProof') })
      const user = await newUser({
        l2: parseEther('1'),
        stakeTokens: parseEther('1000'),
        privateKey,
      })
      const token = code.includes('TOKEN_ADDRESS') ? await deployToken(devnet, user) : ''
      const env = { ...shared, PRIVATE_KEY: user.privateKey, TOKEN_ADDRESS: token }
      const output = await run(app, [process.execPath, file], env)
      for (const line of lines) {
        const parts = line.split('...').map((part) => part.replace(/[^\w\s]/g, '\\$&'))
        expect(output).toMatch(new RegExp(parts.join('.*')))
      }
    },
  )

  test.each(PAGES)('has examples in %s', (page) => {
    expect(examplesOf(page)).not.toEqual([])
  })

  test('has its licences and types', async () => {
    expect(readFileSync(installed('LICENSE-MIT'), 'utf8')).toMatch(/Permission is hereby granted/)
    writeFileSync(
      join(app, 'types.ts'),
      `import { publicActionsL1, walletActionsL1, type AndeChain } from '@ande/sdk'
      import { createPublicClient, createWalletClient, http } from 'viem'
      import { sepolia } from 'viem/chains'
      declare const chain: AndeChain
      const l2Client = createPublicClient({ chain, transport: http() })
      const l1 = createWalletClient({ chain: sepolia, transport: http() })
        .extend(publicActionsL1())
        .extend(walletActionsL1())
      const found = await l1.getWithdrawalStatus({ l2Client, number: 0n })
      if (found.status === 'waiting-for-delay') found.readyAt satisfies number
      // @ts-expect-error Only some statuses have this field.
      found.readyAt
      // @ts-expect-error The amount is a bigint.
      await l1.deposit({ l2Client, amount: 1 })`,
    )
    const tsc = join(repository, 'web/node_modules/typescript/bin/tsc')
    const flags = ['--strict', '--noEmit', '--skipLibCheck', '--module', 'nodenext']
    expect(await run(app, [process.execPath, tsc, ...flags, 'types.ts'])).toBe('')
  })

  test('bundles for browsers, without the actions and ABIs that are not imported', async () => {
    const bundle = async (contents: string) => {
      const options = { bundle: true, format: 'esm', platform: 'browser', write: false } as const
      const result = await build({ ...options, stdin: { contents, resolveDir: app } })
      return present(result.outputFiles[0]).text
    }
    expect(await bundle("export * from '@ande/sdk'")).toMatch(/registerValidatorWithSigner/)
    const small = await bundle("export { withdraw } from '@ande/sdk'")
    expect(small).not.toMatch(/registerValidatorWithSigner|enqueueForced|exitEther/)
  })
})
