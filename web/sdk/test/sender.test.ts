import { createClient, custom, decodeFunctionData, erc20Abi, toHex, zeroHash } from 'viem'
import type { Hex } from 'viem'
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

type Rule = (allowance: bigint, amount: bigint) => 'accepts' | 'reverts' | 'returns false'

test.each<[string, Rule, bigint[]]>([
  ['a usual token', () => 'accepts', [9n]],
  ['BNB', (_, amount) => (amount ? 'accepts' : 'reverts'), [9n]],
  ['USDT', (allowance, amount) => (allowance && amount ? 'reverts' : 'accepts'), [0n, 9n]],
  ['an old token', (old, amount) => (old && amount ? 'returns false' : 'accepts'), [0n, 9n]],
])('the allowance of %s rises from 5 to 9', async (_, rule, approvals) => {
  const sent: bigint[] = []
  const word = (value: bigint) => toHex(value, { size: 32 })
  const request = async ({ method, params }: { method: string; params?: unknown }) => {
    if (method === 'eth_getTransactionReceipt') return { status: '0x1' }
    if (method === 'eth_getTransactionByHash') return null
    if (method === 'eth_getBlockByNumber') return {}
    if (method !== 'eth_call' && method !== 'eth_sendTransaction') return toHex(sepolia.id)
    const call = decodeFunctionData({ abi: erc20Abi, data: (params as [{ data: Hex }])[0].data })
    const allowance = sent.at(-1) ?? 5n
    if (call.functionName === 'allowance') return word(allowance)
    if (call.functionName !== 'approve') return word(100n)
    const outcome = rule(allowance, call.args[1])
    if (outcome === 'reverts') throw Object.assign(new Error('execution reverted'), { code: 3 })
    if (method === 'eth_sendTransaction') sent.push(call.args[1])
    return word(outcome === 'accepts' ? 1n : 0n)
  }
  const transport = custom({ request }, { retryCount: 0 })
  const client = createClient({ account: ACCOUNT, chain: sepolia, transport })
  await withSender(client, sepolia.id, {}, (sender) => sender.approve(ACCOUNT, ACCOUNT, 9n))
  expect(sent).toEqual(approvals)
})
