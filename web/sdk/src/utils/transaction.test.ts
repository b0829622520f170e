import { createClient, custom, toHex, zeroAddress, zeroHash } from 'viem'
import { expect, test } from 'vitest'
import { getOrigin, getTransactionStatus } from './transaction.js'

const [HEAD, KEPT_STATES] = [26_000_000, 128]
const FASTER = toHex(1, { size: 32 })
const call = { from: zeroAddress, to: zeroAddress, nonce: '0x0', value: '0x1', input: '0x' }

/** An endpoint without old states, on which a replacement was mined in block `mined`. */
function clientOf(mined: number, kept: number, input = '0x') {
  const methods: Record<string, (first: string, second: string) => unknown> = {
    eth_blockNumber: () => toHex(HEAD),
    eth_getTransactionByHash: () => call,
    eth_getTransactionReceipt: (hash) =>
      hash === FASTER && mined <= HEAD ? { status: '0x1' } : null,
    eth_getBlockByNumber: (block) => ({
      transactions: Number(block) === mined ? [{ ...call, input, hash: FASTER }] : [],
    }),
    eth_getTransactionCount(_, block) {
      if (Number(block) < HEAD - kept) throw { code: -32000, message: 'missing trie node' }
      return Number(block) < mined ? '0x0' : '0x1'
    },
  }
  const request = async ({ method, params = [] }: { method: string; params?: string[] }) =>
    methods[method]?.(params[0] ?? '', params[1] ?? '')
  return createClient({ transport: custom({ request }, { retryCount: 0 }) })
}

test.each([
  [0, KEPT_STATES, 'succeeded', FASTER],
  [1, KEPT_STATES, 'succeeded', FASTER],
  [KEPT_STATES, KEPT_STATES, 'succeeded', FASTER],
  [KEPT_STATES + 1, KEPT_STATES, 'replaced', zeroHash],
  [1_000_000, HEAD, 'succeeded', FASTER],
])(
  'a replacement %i blocks ago, with %i states kept, counts as %s',
  async (age, kept, status, hash) => {
    const client = clientOf(HEAD - age, kept)
    const origin = await getOrigin(client, { hash: zeroHash })
    expect(await getTransactionStatus(client, { hash: zeroHash, origin })).toMatchObject({
      status,
      hash,
    })
  },
)

test('a replacement that was found stays known after the endpoint has pruned its state', async () => {
  const [early, late] = [clientOf(HEAD, KEPT_STATES), clientOf(1, KEPT_STATES)]
  const { origin } = await getTransactionStatus(early, { hash: zeroHash })
  const status = await getTransactionStatus(late, { hash: zeroHash, origin })
  expect(status).toMatchObject({ status: 'succeeded', hash: FASTER })
})

test.each([
  [
    'that only a node ahead of the others has mined',
    clientOf(HEAD + 1, KEPT_STATES),
    'waiting-for-block',
  ],
  ['whose nonce another call has used', clientOf(HEAD, KEPT_STATES, '0x01'), 'replaced'],
])('a transaction %s is not reported as cancelled', async (_, client, status) => {
  expect(await getTransactionStatus(client, { hash: zeroHash })).toMatchObject({ status })
})
