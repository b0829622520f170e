import { zeroAddress } from 'viem'
import { expect, test } from 'vitest'
import { checkDeposit, checkWithdrawal } from './checks.js'
import type { BridgeState } from './state.js'

const WEEK = 7 * 86_400
const calm = { now: 100, delay: 60, endsAt: 101 + WEEK } as BridgeState
const notice = (effectiveAt: number) => ({ address: zeroAddress, effectiveAt })

test.each([
  [{ successor: notice(9 * WEEK) }, /A successor/],
  [{ nextVerifier: notice(9 * WEEK) }, /another verifier/],
  [{ endsAt: 100 + WEEK }, /anyone can end/],
])('a deposit needs force before the rules change: %#', (change, message) => {
  const state = { ...calm, ...change }
  expect(() => checkDeposit(calm)).not.toThrow()
  expect(() => checkDeposit(state)).toThrow(message)
  expect(() => checkDeposit(state, true)).not.toThrow()
  expect(() => checkWithdrawal(state)).not.toThrow()
})

test('a withdrawal needs force if a successor takes over before the claim', () => {
  for (const change of [{ successor: notice(160) }, { successor: notice(500), pausedUntil: 500 }]) {
    expect(() => checkWithdrawal({ ...calm, ...change })).toThrow(/before this could be claimed/)
    expect(() => checkWithdrawal({ ...calm, ...change }, true)).not.toThrow()
  }
})

test('force does not send through a bridge that has ended', () => {
  for (const check of [checkDeposit, checkWithdrawal]) {
    expect(() => check({ ...calm, hasEnded: true }, true)).toThrow(/has ended/)
  }
})
