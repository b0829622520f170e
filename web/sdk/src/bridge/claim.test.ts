import { zeroAddress } from 'viem'
import { expect, test } from 'vitest'
import { withdrawalStatusOf, type WithdrawalFacts } from './claim.js'

const message = {
  number: 3n,
  from: zeroAddress,
  to: zeroAddress,
  amount: 1n,
  payload: '0x',
} as const
const record = (readyAt: number) => ({ batchIndex: 1n, proof: [], readyAt })
const debt = (collectable: bigint) => ({
  contract: zeroAddress,
  to: zeroAddress,
  owed: 5n,
  collectable,
})

const unposted = { isLaunched: true, batchesPausedUntil: null, stall: null }

type Case = Partial<Omit<WithdrawalFacts, 'bridge'> & WithdrawalFacts['bridge']>

test.each<[string, number | null, Case]>([
  ['waiting-for-batch', 60, { unposted }],
  ['waiting-for-batch', 760, { unposted: { ...unposted, batchesPausedUntil: 1_700 } }],
  ['waiting-for-batch', null, { unposted: { ...unposted, isLaunched: false } }],
  ['waiting-for-batch', null, { unposted: { ...unposted, stall: 'No block.' } }],
  ['waiting-for-record', 60, {}],
  ['waiting-for-record', 560, { pausedUntil: 1_500 }],
  ['waiting-for-record', null, { struckAt: 900 }],
  ['waiting-for-delay', 1, { record: record(1_001), struckAt: 900 }],
  ['ready-to-claim', null, { record: record(1_000), struckAt: 900 }],
  ['waiting-for-delay', 1, { record: record(1_001) }],
  ['waiting-for-delay', 500, { record: record(1_001), pausedUntil: 1_500 }],
  ['ready-to-claim', null, { record: record(1_000), pausedUntil: 1_000 }],
  ['waiting-for-unpause', 1, { record: record(1_000), pausedUntil: 1_001 }],
  ['ready-to-claim', null, { record: record(1_000), hasEnded: true }],
  ['bridge-ended', null, { hasEnded: true }],
  ['bridge-moved', null, { record: record(1_000), hasMoved: true }],
  ['claimed', null, { isClaimed: true, hasMoved: true, pausedUntil: 1_500 }],
  ['waiting-for-limit', 85_400, { isClaimed: true, debt: debt(0n) }],
  ['ready-to-collect', null, { isClaimed: true, debt: debt(1n), hasMoved: true }],
  ['waiting-for-unpause', 500, { isClaimed: true, debt: debt(1n), pausedUntil: 1_500 }],
])('a withdrawal has the status %s with %s seconds left: %#', (status, seconds, facts) => {
  const bridge = {
    now: 1_000,
    delay: 60,
    struckAt: 0,
    pausedUntil: 0,
    hasEnded: false,
    hasMoved: false,
    ...facts,
  }
  const defaults = { message, unposted: null, record: null, isClaimed: false, debt: null }
  expect(withdrawalStatusOf({ ...defaults, ...facts, bridge })).toMatchObject({ status, seconds })
})
