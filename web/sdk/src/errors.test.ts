import {
  createClient,
  custom,
  encodeErrorResult,
  HttpRequestError,
  stringToHex,
  zeroAddress,
} from 'viem'
import type { AbiParameter } from 'viem'
import { expect, test } from 'vitest'
import { getTokenMetadata } from './bridge/tokens.js'
import { limitedBridgeAbi } from './compat/abi.js'
import { explainError } from './errors.js'
import { errorsAbi } from './generated/abis.js'

const failingWith = (error: unknown) =>
  createClient({ transport: custom({ request: () => Promise.reject(error) }, { retryCount: 0 }) })

/** Explains an error after viem has wrapped it. */
const explain = (error: unknown) =>
  failingWith(error)
    .request({ method: 'eth_chainId' })
    .then(() => expect.unreachable(), explainError)

test('every custom error of the contracts has a sentence, also with extreme values', async () => {
  const largest = ({ type }: AbiParameter) => {
    if (type.startsWith('uint')) return 2n ** BigInt(type.slice(4)) - 1n
    if (/^bytes\d/.test(type)) return stringToHex('key', { size: Number(type.slice(5)) })
    return { address: zeroAddress, bytes: '0x01', string: 'text', int256: -1n, bool: true }[type]
  }
  const errors = [...errorsAbi, ...limitedBridgeAbi].filter((item) => item.type === 'error')
  for (const { name, inputs } of errors) {
    const abi = [{ type: 'error', name, inputs }]
    const data = encodeErrorResult({ abi, args: inputs.map(largest) } as never)
    const error = await explain({ code: 3, message: 'execution reverted', data })
    expect([error.kind, error.contractError?.errorName]).toEqual(['reverted', name])
    expect(error.message).not.toMatch(/undefined|NaN|[{}]/)
    expect(error.message).not.toContain(name)
  }
})

test('an error without a text in the SDK gets the sentence of the `ande` command', async () => {
  const data = encodeErrorResult({ abi: errorsAbi, errorName: 'ForcedOverdue', args: [24n, 60n] })
  expect((await explain({ code: 3, message: 'execution reverted', data })).message).toBe(
    'The contract rejects the call: forced transaction 24 is left out, but was due at ' +
      '1970-01-01 00:01:00 UTC.',
  )
})

test("a revert that a wallet nests in its own error names the contract's remedy", async () => {
  const data = encodeErrorResult({ abi: errorsAbi, errorName: 'BridgeStruck', args: [86_400n] })
  const error = await explain({ code: -32603, message: 'Internal error', data: { code: 3, data } })
  expect(error.message).toMatch(/with a strike at 1970-01-02 00:00:00 UTC\. Try again/)
})

test.each([
  [{ code: 4001, message: 'User denied' }, 'user-rejected'],
  [{ code: -32000, message: 'insufficient funds for gas * price + value' }, 'insufficient-funds'],
  [{ code: 3, message: 'execution reverted', data: '0xdeadbeef' }, 'reverted'],
  [new HttpRequestError({ url: 'http://127.0.0.1:1' }), 'unreachable'],
  [{ code: -32000, message: 'header not found' }, 'unknown'],
])('%j has the kind %s', async (error, kind) => {
  expect((await explain(error)).kind).toBe(kind)
})

test('a token that reverts has no metadata, but an outage is an error', async () => {
  const token = '0x0000000000000000000000000000000000000001'
  const reverting = failingWith({ code: -32000, message: 'execution reverted' })
  const none = { name: '', symbol: '', decimals: null }
  expect(await getTokenMetadata(reverting, { token })).toEqual(none)
  const lagging = failingWith({ code: -32000, message: 'header not found' })
  await expect(getTokenMetadata(lagging, { token })).rejects.toThrow(/header not found/)
})
