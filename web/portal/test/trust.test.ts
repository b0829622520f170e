import { readFileSync } from 'node:fs'
import type { BridgeTrust, NodeStatus, ValidatorSet } from '@ande/sdk'
import { expect, test } from 'vitest'
import { remainingTolerance } from '../src/views/network/presence.js'
import { powersOf } from '../src/views/powers.js'

function powers(change: Partial<BridgeTrust> = {}) {
  const attesters = { threshold: 3, members: Array.from({ length: 5 }) }
  const trust = {
    capabilities: { hasAdmin: true },
    attesters,
    delay: 86_400 * 3,
    guardian: '0x01',
    owner: '0x02',
  }
  return powersOf({ ...trust, ...change } as BridgeTrust, 'validators')
}

test.each<[Partial<BridgeTrust>, string]>([
  [{ guardian: null }, 'No guardian is appointed'],
  [{ guardian: '0x02' }, 'The guardian is the owner, and so no check'],
  [{ ownerDelay: null }, 'no check on the owner, who can replace it at once'],
  [{ ownerDelay: 172_800 }, 'who can replace it after 2 days'],
])('the summary says who controls the guardian: %#', (change, text) => {
  expect(powers(change).summary).toContain(text)
})

test("the page has the times and the ways to freeze funds of the manual's table", () => {
  const manual = readFileSync(
    new URL('../../../docs/explanation/bridge.md', import.meta.url),
    'utf8',
  )
  const table = /\| Who \| Can take.*?\n\n/s.exec(manual)?.[0] ?? ''
  const { summary, freezes } = powers()
  expect(new Set(table.match(/\d+ days/g))).toEqual(new Set(['14 days', '2 days']))
  for (const time of ['14 days', '2 days', 'one withdrawal delay']) expect(summary).toContain(time)
  for (const way of [
    'a third of the stake',
    'through its guardian',
    'censor chosen users indefinitely',
  ]) {
    expect([table, freezes]).toEqual([expect.stringContaining(way), expect.stringContaining(way)])
  }
  expect(freezes).toContain('by 3 attesters')
})

test.each<[number[], number]>([
  [[], 1],
  [[1], 0],
  [[1, 2], -1],
])('with the validators %j of five offline, %i more may fail', (offline, tolerance) => {
  const members = [1, 2, 3, 4, 5].map((id) => ({ id, weight: 1 }))
  const set = { members, totalWeight: 5, quorum: { num: 2, den: 3 } } as ValidatorSet
  const validators = members.map(({ id }) => ({ id, connected: !offline.includes(id) }))
  expect(remainingTolerance(set, { validators } as NodeStatus)).toBe(tolerance)
})
