import { createPublicClient, custom, getAddress, toHex } from 'viem'
import { expect, test } from 'vitest'
import { expectFailure } from '../test/support.js'
import { chainFromDevnet, chainFromNetwork, chainFromNode, getL1Contract } from './chain.js'

const address = (byte: string) => getAddress(`0x${byte.repeat(20)}`)
const rpcUrl = 'http://127.0.0.1:1'
const network = {
  format: 1,
  name: 'example',
  l2_chain_id: 6174,
  l1_chain_id: 11155111,
  l1_deployment_block: 77,
  contracts: {
    consensus: address('ab').toLowerCase(),
    bridge: address('02'),
    sponsor: address('03'),
  },
  settings: { block_time_ms: 200 },
}

test('network.json gives the block time, the source chain and every contract', () => {
  const chain = chainFromNetwork(network, { rpcUrl })
  expect(chain).toMatchObject({ id: 6174, name: 'example', blockTime: 200, sourceId: 11155111 })
  expect(getL1Contract(chain, 'consensus')).toEqual({ address: address('ab'), blockCreated: 77 })
  expect(getL1Contract(chain, 'sponsor').address).toBe(address('03'))
  expect(() => getL1Contract(chain, 'rewards')).toThrow(/no L1 contract "rewards"/)
})

test('a chain has Multicall3 only if its genesis has it', () => {
  const multicall3 = '0xca11bde05977b3631167028862be2a173976ca11'
  const named = (alloc: object) =>
    chainFromNetwork({ ...network, genesis: { alloc } }, { rpcUrl }).contracts?.multicall3?.address
  expect([named({ [multicall3]: {} }), named({})]).toEqual([getAddress(multicall3), undefined])
})

test.each([
  ['{}', /must be a JSON object/],
  [null, /must be a JSON object/],
  [{}, /format/],
  [{ ...network, format: 2 }, /Upgrade the SDK/],
  [{ ...network, l2_chain_id: '6174' }, /chain ID/],
  [{ ...network, l1_chain_id: 2 ** 53 }, /L1 chain ID/],
  [{ ...network, settings: { block_time_ms: 0 } }, /block time/],
  [{ ...network, contracts: {} }, /consensus/],
  [{ ...network, contracts: { ...network.contracts, bridge: '0x12' } }, /contract bridge/],
])('an invalid network.json is rejected: %#', async (file, message) => {
  await expectFailure(() => chainFromNetwork(file, { rpcUrl }), 'invalid-input', message)
})

test('an endpoint must be an HTTP URL', async () => {
  const define = () => chainFromNetwork(network, { rpcUrl: 'localhost:8545' })
  await expectFailure(define, 'invalid-input', /http:\/\//)
  await expectFailure(chainFromNode('javascript:alert(1)'), 'invalid-input', /http:\/\//)
})

test('a devnet without L1 has no source chain, and prefers its load balancer', () => {
  const validators = [{ rpc: rpcUrl, ws: 'ws://127.0.0.1:2' }]
  const chain = chainFromDevnet({ l2_chain_id: 1, lb_rpc: 'http://127.0.0.1:3', validators })
  expect(chain.sourceId).toBeUndefined()
  expect(chain.rpcUrls.default.http).toEqual(['http://127.0.0.1:3'])
})

test('the fees keep the suggested tip while the base fee doubles', async () => {
  const request = async ({ method }: { method: string }) =>
    method === 'eth_getBlockByNumber' ? { baseFeePerGas: toHex(1_000) } : toHex(12)
  const chain = chainFromNetwork(network, { rpcUrl })
  const client = createPublicClient({ chain, transport: custom({ request }) })
  const fees = { maxFeePerGas: 2_012n, maxPriorityFeePerGas: 12n }
  expect(await client.estimateFeesPerGas()).toEqual(fees)
  expect(await client.estimateFeesPerGas({ type: 'legacy' })).toEqual({ gasPrice: 14n })
})
