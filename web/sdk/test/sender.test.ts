import { createClient, custom, toHex, zeroHash } from 'viem'
import { sepolia } from 'viem/chains'
import { expect, test } from 'vitest'
import { withRollupSender, withSender } from '../src/utils/sender.js'

const ACCOUNT = '0x1111111111111111111111111111111111111111'
const ESTIMATE = 50_000

test.each([
  ['L1', withSender, {}, 300_000],
  ['L1 since Amsterdam', withSender, { blockAccessListHash: zeroHash }, 1_500_000],
  ['the rollup', withRollupSender, {}, 100_000],
])('a transaction on %s has its gas margin', async (_, open, block, margin) => {
  const results: Record<string, unknown> = {
    eth_chainId: toHex(sepolia.id),
    eth_call: '0x',
    eth_estimateGas: toHex(ESTIMATE),
    eth_getBlockByNumber: block,
    eth_sendTransaction: zeroHash,
  }
  let sent: unknown
  const request = ({ method, params }: { method: string; params?: unknown }) => {
    if (method === 'eth_sendTransaction') sent = params
    return Promise.resolve(results[method])
  }
  const client = createClient({ account: ACCOUNT, chain: sepolia, transport: custom({ request }) })
  await open(client, sepolia.id, {}, (sender) => sender.send({ to: ACCOUNT, data: '0x' }))
  expect(sent).toMatchObject([{ gas: toHex(ESTIMATE + margin) }])
})
