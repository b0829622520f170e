import { createClient, custom, decodeFunctionData, encodeFunctionResult, zeroAddress } from 'viem'
import type { Abi, Hex } from 'viem'
import { expect, test } from 'vitest'
import { defineAndeChain } from '../chain.js'
import { consensusAbi, rewardsAbi } from '../generated/abis.js'
import { getRewards, type Reward } from './rewards.js'

const [token, otherToken] = [`0x${'01'.repeat(20)}`, `0x${'02'.repeat(20)}`] as const
const l1 = { chainId: 1, contracts: { consensus: token, rewards: otherToken } }
const targetChain = defineAndeChain({ id: 2, blockTime: 1, rpcUrl: 'http://127.0.0.1:1', l1 })
const member = (id: number) => ({ id, signer: zeroAddress, weight: 1n })

/**
 * Programs 1 and 102 of 102 pay one unit of the stake token in each of the epochs 10 to 249.
 * Validator 7 has no seat in epoch 20, and has claimed epoch 30.
 */
const functions: Record<string, (...args: never[]) => unknown> = {
  programs: () => 102n,
  currentEpoch: () => 230n,
  stakeToken: () => token,
  program: (id: bigint) => [id % 101n === 1n ? token : otherToken, 10n, 240, 1n, 0n, 0n, token],
  getValidatorSet: (epoch: bigint) => (epoch === 20n ? [member(1)] : [member(1), member(7)]),
  earned: (_id: bigint, _validator: number, _epoch: bigint, index: number) => BigInt(index),
  claim(_id: bigint, _validator: number, [epoch]: bigint[]) {
    if (epoch === 30n) throw { code: 3, message: 'execution reverted' }
  },
}

async function request({ params: [{ data }] }: { params: [{ data: Hex }] }) {
  const abi: Abi = [...rewardsAbi, ...consensusAbi].filter(
    (it) => 'name' in it && it.name in functions,
  )
  const { functionName, args = [] } = decodeFunctionData({ abi, data })
  const result = functions[functionName]?.(...(args as never[]))
  return encodeFunctionResult({ abi, functionName, result })
}

test('the pages cover each unclaimed closed epoch of each program once', async () => {
  const client = createClient({ transport: custom({ request }, { retryCount: 0 }) })
  const rewards: Reward[] = []
  for (let next: object | null = {}; next;) {
    const page = await getRewards(client, { targetChain, validatorId: 7, ...next })
    rewards.push(...page.items)
    next = page.next
  }
  const expected = Array.from({ length: 220 }, (_, i) => 10 + i).filter(
    (it) => it !== 20 && it !== 30,
  )
  expect(new Set(rewards.map(({ programId }) => programId))).toEqual(new Set([1, 102]))
  for (const id of [1, 102]) {
    const own = rewards.filter(({ programId }) => programId === id)
    const epochs = own.flatMap(({ seats }) => seats.map(({ epoch }) => epoch))
    expect(epochs.sort((a, b) => a - b)).toEqual(expected)
    expect(own.reduce((sum, { amount }) => sum + amount, 0n)).toBe(218n)
  }
}, 120_000)
