import { LightClientConfigError, light } from '@ande/sdk/light'
import {
  createClient,
  custom,
  keccak256,
  parseTransaction as decode,
  toHex,
  zeroAddress,
} from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { expect, it } from 'vitest'
import { Cache } from '../../src/light/cache.js'
import { parseTransaction } from '../../src/light/transaction.js'

it('reports every invalid option at once', () => {
  const transport = custom({ request: () => Promise.reject(new Error('no request is expected')) })
  const options = { l1: createClient({ transport }), consensus: zeroAddress, chainId: 6174 }
  expect(light(transport, options)({}).config.type).toBe('light')
  const invalid = {
    consensus: '0x12',
    chainId: 0,
    heartbeatMs: NaN,
    l1Finality: { depth: -1 },
  } as const
  const create = () => light(transport, { ...options, ...invalid })
  expect(create).toThrow(LightClientConfigError)
  expect(create).toThrow(/consensus must.*chainId must.*heartbeatMs.*l1Finality must/)
})

it.each([6174, undefined])(
  'recovers the sender of a legacy transaction for chain %s',
  async (chainId) => {
    const account = privateKeyToAccount(keccak256('0x01'))
    // Both parities occur among these signatures.
    for (let nonce = 0; nonce < 6; nonce++) {
      const raw = await account.signTransaction({
        type: 'legacy',
        chainId,
        nonce,
        gas: 53_000n,
        gasPrice: 1n,
      })
      const { v = 0n, r, s } = decode(raw)
      const fields = {
        type: '0x0',
        nonce: toHex(nonce),
        gas: '0xcf08',
        gasPrice: '0x1',
        value: '0x0',
      }
      const transaction = parseTransaction({ ...fields, to: null, input: '0x', v: toHex(v), r, s })
      expect(transaction.raw).toBe(raw)
      expect(await transaction.sender()).toBe(account.address.toLowerCase())
    }
  },
)

it('evicts the least recently used entry of a full cache, and keeps no failure', async () => {
  const cache = new Cache<number>(2)
  let loads = 0
  const get = (key: string) => cache.get(key, async () => ++loads)
  const values = []
  for (const key of ['a', 'b', 'a', 'c', 'a', 'b']) values.push(await get(key))
  expect(values).toEqual([1, 2, 1, 3, 1, 4])
  await expect(cache.get('d', () => Promise.reject(new Error('outage')))).rejects.toThrow('outage')
  expect(await get('d')).toBe(5)
})
