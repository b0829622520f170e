import type { BridgeState, Proposal } from '@ande/sdk'
import type { ComponentChildren, VNode } from 'preact'
import { expect, test } from 'vitest'
import { date } from '../src/format.js'
import { BridgeNotices } from '../src/views/bridge/BridgeNotices.js'
import { ProposalNotice } from '../src/views/ProposalNotice.js'

const DAY = 86_400

function textOf(node: ComponentChildren): string {
  if (Array.isArray(node)) return node.map(textOf).join('')
  if (!node) return ''
  if (typeof node !== 'object') return String(node)
  const { type, props } = node as VNode
  return textOf(type === ProposalNotice ? ProposalNotice(props as never) : props.children)
}

function noticesOf(change: Partial<BridgeState>): string {
  const calm = {
    now: DAY,
    cap: 1n,
    struckAt: null,
    recordsOverdueSince: null,
    pausedUntil: null,
    batchesPausedUntil: null,
    endsAt: 90 * DAY,
    exitBlock: 1_234n,
  }
  return textOf(BridgeNotices({ bridge: { ...calm, ...change } as BridgeState }))
}

const proposed = (change: Partial<Proposal>) => {
  const open = { id: 3n, proposedAt: 0, earliestAt: 2 * DAY, dueAt: null, lapsesAt: 30 * DAY }
  return { proposal: { ...open, ...change } as Proposal }
}

test('a healthy bridge has no notice', () => {
  expect(noticesOf({})).toBe('')
})

test.each<[Partial<BridgeState>, string]>([
  [{ struckAt: DAY }, `strike on ${date(DAY)}, the bridge rejects deposits`],
  [{ recordsOverdueSince: 1 }, `from ${date(90 * DAY)}. It then pays the balances of block 1,234`],
  [
    { hasMoved: true, successor: { address: '0x01', effectiveAt: 1 } },
    '0x01 controls all funds, and',
  ],
  [{ hasEnded: true, exitBlock: null }, 'It returns the deposits'],
  [proposed({}), `With all approvals, it can take effect from ${date(2 * DAY)}. It lapses`],
  [
    proposed({ attestersApproved: true, dueAt: 14 * DAY }),
    `The attesters have approved it. Unless it is vetoed, it can take effect from ${date(14 * DAY)}. With`,
  ],
  [
    {
      ...proposed({ attestersApproved: true, validatorsApproved: true, dueAt: 2 * DAY }),
      now: 3 * DAY,
    },
    `the attesters have approved it. Unless it is vetoed, it can take effect at any moment. It lapses on ${date(30 * DAY)}`,
  ],
])('a notice says what happens, and when: %#', (change, text) => {
  expect(noticesOf(change)).toContain(text)
})
