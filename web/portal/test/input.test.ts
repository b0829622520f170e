import { parseEther } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { describe, expect, test } from 'vitest'
import { connectPolicy, parseConfig } from '../src/config.js'
import { ETHER, amount, parseAddress, parseAmount, plain } from '../src/format.js'
import { decodeSigned, skipReason } from '../src/views/force/decode.js'
import { smallestQuorum } from '../src/views/validators.js'

const ORIGIN = 'https://portal.example'
const account = privateKeyToAccount(`0x${'11'.repeat(32)}`)

describe('portal.json', () => {
  test('defaults to the origin of the page', () => {
    const config = parseConfig('{"l1_rpc": null, "contracts": {"sponsor": null}}', ORIGIN)
    expect(config).toEqual({ rpc: `${ORIGIN}/`, contracts: {} })
    expect(connectPolicy(config, ORIGIN)).toBe("connect-src 'self'")
  })

  test('allows requests only to the origins of its endpoints', () => {
    const text = '{"rpc": "https://rpc.example/a;b", "l1_rpc": "http://l1.example:8545/key"}'
    expect(connectPolicy(parseConfig(text, ORIGIN), ORIGIN)).toBe(
      "connect-src 'self' https://rpc.example http://l1.example:8545",
    )
  })

  test.for([
    ['<!doctype html>', 'not JSON'],
    ['[]', 'must contain an object'],
    ['{"l1rpc": "https://l1.example"}', '"l1rpc" is not one of'],
    ['{"l1_deployment_block": "5"}', 'must be a block number'],
    ['{"name": 5}', '"name" must be'],
    ['{"rpc": "wss://rpc.example"}', '"rpc" must be'],
    ['{"l1_rpc": "https://user:secret@l1.example"}', '"l1_rpc" must be'],
    ['{"contracts": {"bridge": "0x12"}}', '"contracts.bridge" must be'],
    [`{"contracts": {"bridge": "${account.address}"}}`, '"contracts.consensus" is missing'],
  ] as const)('rejects %s', ([text, reason]) => {
    expect(() => parseConfig(text, ORIGIN)).toThrow(reason)
  })
})

describe('amounts and text', () => {
  test.for([
    '',
    '1,000',
    '1,000.5',
    '1,0,0',
    '-1',
    '1e3',
    '0x10',
    '0',
    '0.1234567',
    '9'.repeat(81),
  ])('rejects the amount "%s"', (text) =>
    expect(() => parseAmount(text, { symbol: 'USD', decimals: 6 })).toThrow(/Enter|Use/),
  )

  test('parses amounts exactly', () => {
    expect(parseAmount(' .5 ', { symbol: 'USD', decimals: 6 })).toBe(500_000n)
    expect(parseAmount('0,125', { symbol: 'USD', decimals: 6 })).toBe(125_000n)
    expect(parseAmount('1.000000000000000001', ETHER)).toBe(10n ** 18n + 1n)
  })

  test('never rounds an amount up, or a small amount to zero', () => {
    expect(amount(parseEther('1234.99999'), ETHER)).toBe('1,234.9999 ETH')
    expect(amount(parseEther('0.000000123456'), ETHER)).toBe('0.0000001234 ETH')
    expect(amount(0n, ETHER)).toBe('0 ETH')
  })

  test('rejects an address with a wrong checksum', () => {
    expect(parseAddress(account.address.toLowerCase(), 'It')).toBe(account.address)
    expect(() => parseAddress(account.address.replace('E', 'e'), 'It')).toThrow('checksum')
  })

  test('removes direction marks and cuts long text', () => {
    expect(plain('US\u202eDC\n', 10)).toBe('USDC')
    expect(plain('x'.repeat(1_000), 4)).toBe('xxx…')
  })
})

describe('a pasted transaction', () => {
  const fields = {
    chainId: 7,
    to: account.address,
    value: 5n,
    nonce: 3,
    gas: 10n,
    maxFeePerGas: 2n,
  }

  test('is decoded with its sender, across line breaks', async () => {
    const raw = await account.signTransaction(fields)
    const decoded = await decodeSigned(` ${raw.slice(0, 20)}\n${raw.slice(20)}\n`, 7)
    expect(decoded).toMatchObject({ raw, from: account.address, value: 5n, nonce: 3 })
  })

  test.for([
    [{}, {}, undefined],
    [{}, { balance: 42_004n }, 'cannot pay'],
    [{}, { nonce: 2 }, 'next nonce is 2'],
    [{}, { nonce: 4 }, 'Check what that transaction did'],
    [{}, { baseFee: 3n }, 'below the base fee'],
    [{}, { blockGas: 20_999n }, 'above 20,999'],
    [{ gas: 20_000_000n }, { balance: 10n ** 9n }, 'above 16,777,216'],
    [{ gas: 20_000_000n }, { balance: 10n ** 9n, fork: 'prague' }, undefined],
    [{ data: '0x0001' }, { fork: 'cancun' }, 'at least 21,020'],
    [{ data: '0x0001' }, {}, 'at least 21,050'],
    [{ accessList: [{ address: account.address, storageKeys: [] }] }, {}, 'at least 23,400'],
    [{ to: undefined }, {}, 'at least 53,000'],
  ] as const)('is checked against the chain: %#', async ([change, differently, reason]) => {
    const raw = await account.signTransaction({ ...fields, gas: 21_000n, ...change })
    const outlook = {
      nonce: 3,
      balance: 42_005n,
      baseFee: 2n,
      blockGas: 60_000_000n,
      fork: 'osaka',
    }
    const found = skipReason(await decodeSigned(raw, 7), { ...outlook, ...differently })
    expect(found).toEqual(reason && expect.stringContaining(reason))
  })

  test('is rejected if a block could never include it', async () => {
    const raw = await account.signTransaction(fields)
    await expect(decodeSigned(raw, 8)).rejects.toThrow('Sign it again for chain ID 8')
    await expect(decodeSigned(raw.slice(0, -2), 7)).rejects.toThrow('Paste the whole')
    await expect(decodeSigned(`0x${'11'.repeat(32)}`, 7)).rejects.toThrow(
      'Never paste a private key',
    )
    await expect(decodeSigned(`0x${'00'.repeat(32_769)}`, 7)).rejects.toThrow('32,768 bytes')
  })
})

test('a quorum needs strictly more than two thirds of the stake', () => {
  expect(smallestQuorum([1n, 1n, 1n])).toBe(3)
  expect(smallestQuorum([1n, 1n, 1n, 1n])).toBe(3)
  expect(smallestQuorum([1n, 7n, 2n])).toBe(1)
})
