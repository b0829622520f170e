import { zeroAddress } from 'viem'
import { expect, test } from 'vitest'
import { checkDeposit, checkEtherCap, checkTokenCap, checkWithdrawal } from './checks.js'
import type { BridgeState } from './state.js'

const WEEK = 7 * 86_400
const calm = {
  now: 100,
  delay: 60,
  cap: 10n ** 18n,
  balance: 0n,
  endsAt: 10 * WEEK,
  recordsOverdueSince: null,
} as BridgeState
const notice = (effectiveAt: number) => ({ address: zeroAddress, effectiveAt })
const proposal = { id: 2n, earliestAt: WEEK, lapsesAt: 2 * WEEK } as BridgeState['proposal']
const force = { force: true }

test.each([
  [{ proposal }, /proposal 2 can change the bridge between 1970-01-08 .* and 1970-01-15/],
  [{ successor: notice(9 * WEEK) }, /A successor/],
  [{ nextVerifier: notice(9 * WEEK) }, /another verifier/],
])('a deposit needs force before the rules change: %#', (change, message) => {
  const state = { ...calm, ...change }
  expect(() => checkDeposit(calm)).not.toThrow()
  expect(() => checkDeposit(state)).toThrow(message)
  expect(() => checkDeposit(state, force)).not.toThrow()
  expect(() => checkWithdrawal(state)).not.toThrow()
})

test('accepting a proposal covers neither the next proposal nor overdue records', () => {
  const state = { ...calm, proposal }
  expect(() => checkDeposit(state, { acceptProposal: 2n })).not.toThrow()
  expect(() => checkDeposit(state, { acceptProposal: 1n })).toThrow(/proposal 2/)
  const overdue = { ...state, recordsOverdueSince: 1 }
  expect(() => checkDeposit(overdue, { acceptProposal: 2n })).toThrow(/anyone can end/)
})

test('while records are overdue, a deposit needs force and a withdrawal must be forced', () => {
  const state = { ...calm, recordsOverdueSince: WEEK }
  expect(() => checkDeposit(state)).toThrow(/overdue since 1970-01-08 .* from 1970-03-12/)
  expect(() => checkDeposit(state, force)).not.toThrow()
  expect(() => checkWithdrawal(state, true)).toThrow(/only forced transactions/)
})

test.each([
  [{ struckAt: WEEK }, /strike at 1970-01-08/],
  [{ cap: null }, /halted/],
  [{ pausedUntil: WEEK }, /paused until 1970-01-08/],
])('a stopped bridge rejects even a forced deposit, but no withdrawal: %#', (change, message) => {
  expect(() => checkDeposit({ ...calm, ...change }, force)).toThrow(message)
  expect(() => checkWithdrawal({ ...calm, ...change })).not.toThrow()
})

test('a deposit may fill a cap, but not exceed it', () => {
  const half = 10n ** 18n / 2n
  expect(() => checkEtherCap({ ...calm, balance: half }, half)).not.toThrow()
  expect(() => checkEtherCap({ ...calm, balance: half }, half + 1n)).toThrow(/only 0.5 ETH more/)
  expect(() => checkEtherCap({ ...calm, balance: 3n * half }, 1n)).toThrow(/only 0 ETH more/)
  expect(() => checkTokenCap({ cap: 10n, balance: 4n }, 6n)).not.toThrow()
  expect(() => checkTokenCap({ cap: 10n, balance: 4n }, 7n)).toThrow(/only 6 more/)
  expect(() => checkTokenCap({ cap: 0n, balance: 0n }, 1n)).toThrow(/no more of this token/)
  expect(() => checkTokenCap({ cap: null, balance: 4n }, 10n ** 70n)).not.toThrow()
})

test('a withdrawal needs force if a successor takes over before the claim', () => {
  for (const change of [{ successor: notice(160) }, { successor: notice(500), pausedUntil: 500 }]) {
    expect(() => checkWithdrawal({ ...calm, ...change })).toThrow(/before this could be claimed/)
    expect(() => checkWithdrawal({ ...calm, ...change }, true)).not.toThrow()
  }
})

test('force does not send through a bridge that has ended', () => {
  const ended = { ...calm, hasEnded: true }
  expect(() => checkDeposit(ended, force)).toThrow(/has ended/)
  expect(() => checkWithdrawal(ended, true)).toThrow(/has ended/)
})
