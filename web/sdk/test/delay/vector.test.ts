import { readFileSync } from 'node:fs'
import {
  DelayProofError,
  parseDelayProof,
  serializeDelayProof,
  verifyDelayProof,
} from '@ande/sdk/delay'
import type { Acceptance, DelayContext, DelayProof } from '@ande/sdk/delay'
import { type Hex, domainSeparator, keccak256 } from 'viem'
import { describe, expect, it } from 'vitest'

const file = new URL('../../../../contracts/test/vectors/delay-proof.json', import.meta.url)
const vector = JSON.parse(readFileSync(file, 'utf8'))
const proof = parseDelayProof(JSON.stringify(vector.proof))
const [first, second] = proof.acceptances as [Acceptance, Acceptance]
const validators: { signer: string; weight: number }[] = vector.validators

const context: DelayContext = {
  l1ChainId: proof.l1ChainId,
  consensus: vector.proof.consensus,
  terms: vector.terms,
  timestamp: BigInt(vector.l1Time),
  epochClosedAt: undefined,
  set: {
    l2ChainId: BigInt(vector.l2ChainId),
    era: vector.era,
    epoch: BigInt(vector.epoch),
    epochLength: 60_000n,
    domainSeparator: domainSeparator({
      domain: {
        name: 'AndeSequencer',
        version: '1',
        chainId: proof.l1ChainId,
        verifyingContract: proof.consensus,
      },
    }),
    weights: new Map(
      validators.map(({ signer, weight }) => [signer.toLowerCase() as Hex, BigInt(weight)]),
    ),
    totalWeight: BigInt(validators.reduce((sum, { weight }) => sum + weight, 0)),
    quorumNum: BigInt(vector.quorumNum),
    quorumDen: BigInt(vector.quorumDen),
  },
}

async function outcome(
  changes: Partial<DelayProof>,
  l1: Partial<DelayContext> = {},
): Promise<string> {
  try {
    await verifyDelayProof({ ...proof, ...changes }, { ...context, ...l1 })
    return 'valid'
  } catch (error) {
    if (!(error instanceof DelayProofError)) throw error
    return error.reason
  }
}

const flip = (hex: Hex): Hex => `${hex.slice(0, -1)}${hex.endsWith('0') ? '1' : '0'}` as Hex

describe("the contract's test vector", () => {
  it('is valid, in any order of its lists', async () => {
    expect(await verifyDelayProof(proof, context)).toMatchObject({
      txHash: keccak256(proof.transaction),
      sender: first.sender,
      nonce: 7,
      height: 160n,
    })
    expect(await outcome({ acceptances: [second, first], votes: proof.votes.toReversed() })).toBe(
      'valid',
    )
  })

  it('is rejected with a forged, repeated or unrelated acceptance', async () => {
    for (const change of [
      { height: 0 },
      { timestampMs: 0 },
      { nonce: 8 },
      { era: 1 },
      { signer: first.signer },
      { signature: first.signature },
    ]) {
      expect(await outcome({ acceptances: [first, { ...second, ...change }] })).toBe('acceptance')
    }
    expect(await outcome({ acceptances: [second, second] })).toBe('acceptance')
    expect(await outcome({ transaction: flip(proof.transaction) })).toBe('acceptance')
    const weights = new Map([...context.set.weights].filter(([signer]) => signer !== first.signer))
    expect(await outcome({}, { set: { ...context.set, weights } })).toBe('acceptance')
  })

  it('needs acceptances from more than a third of the weight', async () => {
    expect(await outcome({ acceptances: [] })).toBe('insufficient')
    expect(await outcome({ acceptances: [second] })).toBe('insufficient')
    // The two acceptances have a weight of 5,000.
    const total = (totalWeight: bigint) => ({ set: { ...context.set, totalWeight, quorumNum: 1n } })
    expect(await outcome({}, total(15_000n))).toBe('insufficient')
    expect(await outcome({}, total(14_999n))).toBe('valid')
  })

  it('is premature unless both the time and the height have passed', async () => {
    const terms = (change: object) => ({ terms: { ...context.terms, ...change } })
    expect(await outcome({}, terms({ delayBlocks: 160 - second.height }))).toBe('valid')
    expect(await outcome({}, terms({ delayBlocks: 161 - second.height }))).toBe('premature')
    expect(await outcome({}, terms({ delay: 500 }))).toBe('premature')
  })

  it('expires with its block or with its epoch', async () => {
    const { expiresAt } = await verifyDelayProof(proof, context)
    expect(await outcome({}, { timestamp: expiresAt })).toBe('valid')
    expect(await outcome({}, { timestamp: expiresAt + 1n })).toBe('expired')
    expect(await outcome({}, { epochClosedAt: context.timestamp - 3_601n })).toBe('expired')
  })

  it('is rejected with a block that is forged, uncertified or of another era', async () => {
    const [vote] = proof.votes as [Hex]
    for (const change of [
      { header: flip(proof.header) },
      { header: '0x01' as const },
      { execution: flip(proof.execution) },
      { round: proof.round + 1 },
      { votes: [vote] },
      { votes: [...proof.votes, vote] },
      { accountProof: proof.accountProof.slice(0, -1) },
    ]) {
      expect(await outcome(change), Object.keys(change).join()).toBe('block')
    }
    expect(await outcome({}, { set: { ...context.set, era: 1 } })).toBe('block')
  })

  it('is rejected for another chain', async () => {
    expect(await outcome({ l1ChainId: 1 })).toBe('wrong-chain')
    expect(await outcome({ consensus: first.sender })).toBe('wrong-chain')
    expect(await outcome({}, { set: { ...context.set, l2ChainId: 1n } })).toBe('wrong-chain')
  })
})

describe('the proof file', () => {
  it('keeps the members and their order', () => {
    expect(serializeDelayProof(proof).toLowerCase()).toBe(
      `${JSON.stringify(vector.proof, null, 2)}\n`.toLowerCase(),
    )
  })

  it.each([
    ['text', 'proof', 'not JSON'],
    ['a list', '[]', 'proof is missing'],
    ['another version', JSON.stringify({ ...proof, version: 2 }), 'update the SDK'],
    ['a number as text', JSON.stringify({ ...proof, round: '0x1' }), 'round'],
    [
      'too many votes',
      JSON.stringify({ ...proof, votes: Array(257).fill(proof.votes[0]) }),
      'votes',
    ],
    ['more than 1 MiB', ' '.repeat(1 << 20) + JSON.stringify(proof), 'at most'],
  ])('is rejected if it has %s', (_, text, message) => {
    expect(() => parseDelayProof(text)).toThrow(DelayProofError)
    expect(() => parseDelayProof(text)).toThrow(message)
  })
})
