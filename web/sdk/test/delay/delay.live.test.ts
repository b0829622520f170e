import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getL1Contract, sequencerCoordinatorAbi, sponsorAbi } from '@ande/sdk'
import {
  DelayProofError,
  forceWithProof,
  getAcceptances,
  getDelayContext,
  parseDelayProof,
  serializeDelayProof,
  verifyDelayProof,
  waitForDelayProof,
} from '@ande/sdk/delay'
import type { Acceptance, DelayProof } from '@ande/sdk/delay'
import { type Hex, createClient, custom, keccak256, parseEther, parseEventLogs } from 'viem'
import { decodeFunctionData, parseGwei, parseTransaction, toHex } from 'viem'
import { beforeAll, expect, it, onTestFinished } from 'vitest'
import { type User, newKey, sharedDevnet } from '../../../test-support/devnet.js'
import { acceptanceDigest } from '../../src/delay/acceptance.js'
import { makeBlock, raw, validatorKeys } from '../light/support.js'

const devnet = sharedDevnet()
const { l1, l2, manifest } = devnet
const sponsor = getL1Contract(devnet.chain, 'sponsor').address
let victim: User
let bystander: User
let transaction: Hex
let proof: DelayProof

async function send({ l2Wallet, address }: User): Promise<Hex> {
  // The high tip stays above the floor while the transaction waits.
  const maxPriorityFeePerGas = 10n * (await l2.estimateMaxPriorityFeePerGas())
  const request = await l2Wallet.prepareTransactionRequest({
    to: address,
    value: 1n,
    maxPriorityFeePerGas,
  })
  const serializedTransaction = await l2Wallet.signTransaction(request)
  await l2.sendRawTransaction({ serializedTransaction })
  return serializedTransaction
}

/** Makes blocks while a proof is pending, because an idle chain makes one only at each heartbeat. */
async function withBlocks<T>(pending: Promise<T>): Promise<T> {
  let isDone = false
  const makeBlocks = async () => {
    while (!isDone) await makeBlock(bystander)
  }
  return (await Promise.all([pending.finally(() => (isDone = true)), makeBlocks()]))[0]
}

const reasonOf = (attempt: Promise<unknown>) =>
  attempt.then(
    () => 'accepted',
    (error) => (error instanceof DelayProofError ? error.reason : Promise.reject(error)),
  )

beforeAll(async () => {
  bystander = await devnet.newUser({ l2: parseEther('0.5') })
  victim = await devnet.newUser({ privateKey: newKey({ censored: true }) })
  await devnet.onL2(
    bystander.l2Wallet.sendTransaction({ to: victim.address, value: parseEther('0.1') }),
  )
  transaction = await send(victim)
  proof = await withBlocks(waitForDelayProof(l2, { l1, sponsor, transaction }))
})

it('gets an acceptance from every validator', async () => {
  const signers = async () =>
    (await getAcceptances(l2, { hash: keccak256(transaction) })).map(({ signer }) => signer).sort()
  await expect.poll(signers).toEqual(manifest.validators.map(({ address }) => address).sort())
})

it('reads the proof file of the CLI, and writes one that the CLI accepts', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'ande-delay-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  const [ours, theirs] = [join(dir, 'sdk.json'), join(dir, 'cli.json')]
  const onL1 = ['--sponsor', sponsor, '--l1-rpc', manifest.l1_rpc]
  writeFileSync(ours, serializeDelayProof(proof))
  expect(await devnet.cli('tx', 'verify', ours, ...onL1)).toContain(keccak256(transaction))
  const verified = JSON.parse(await devnet.cli('tx', 'verify', ours, ...onL1, '--json'))
  expect(JSON.stringify(verified)).toContain(keccak256(transaction))

  const node = `${manifest.validators[0]?.rpc}`
  const prove = ['tx', 'prove', transaction, '--out', theirs, '--node', node, '--json']
  expect(JSON.parse(await withBlocks(devnet.cli(...prove, ...onL1)))).toBeTypeOf('object')
  const text = readFileSync(theirs, 'utf8')
  const parsed = parseDelayProof(text)
  expect(serializeDelayProof(parsed)).toBe(text)
  const proven = await verifyDelayProof(
    parsed,
    await getDelayContext(l1, { sponsor, proof: parsed }),
  )
  expect(proven).toMatchObject({ sender: victim.address.toLowerCase(), nonce: 0 })
})

it('rejects forged, premature and insufficient proofs, offline and on L1', async () => {
  const context = await getDelayContext(l1, { sponsor, proof })
  const { weights, domainSeparator } = context.set
  const weight = ({ signer }: Acceptance) => weights.get(signer) ?? 0n
  const lightest = proof.acceptances.reduce((a, b) => (weight(b) < weight(a) ? b : a))
  /** The proof with acceptances that the real validators have signed with other values. */
  const signed = async (change: Partial<Acceptance>) => {
    const acceptances = validatorKeys(devnet).map(async (key) => {
      const acceptance = { ...lightest, ...change, signer: key.address }
      return {
        ...acceptance,
        signature: await key.sign({ hash: acceptanceDigest(domainSeparator, acceptance) }),
      }
    })
    return { ...proof, acceptances: await Promise.all(acceptances) }
  }
  const { height } = await verifyDelayProof(await signed({}), context)
  const backdated = proof.acceptances.map((acceptance) => ({ ...acceptance, timestampMs: 0 }))
  const cases: [string, DelayProof][] = [
    ['acceptance', { ...proof, acceptances: backdated }],
    ['acceptance', { ...proof, acceptances: [lightest, lightest, lightest] }],
    ['block', { ...proof, votes: proof.votes.slice(0, 1) }],
    ['insufficient', { ...proof, acceptances: [lightest] }],
    ['premature', await signed({ timestampMs: Date.now() })],
    ['premature', await signed({ height: Number(height) - 1 })],
    ['nonce', await signed({ nonce: 1 })],
    ['cannot-pay', await signed({ maxCost: '0xffffffffffffffffffff' })],
    ['cannot-pay', await signed({ maxFeePerGas: '0x0' })],
  ]
  for (const [reason, invalid] of cases) {
    expect(await reasonOf(verifyDelayProof(invalid, context))).toBe(reason)
    expect(await reasonOf(forceWithProof(victim.l1Wallet, { sponsor, proof: invalid }))).toBe(
      reason,
    )
  }
})

it("leaves a node's forged acceptances out of the proof", async () => {
  const withForgery = (acceptances: Acceptance[]) => {
    const request = ({ method, params }: { method: string; params: unknown[] }) =>
      method === 'ande_getAcceptances' ? Promise.resolve(acceptances) : raw(l2, method, ...params)
    return waitForDelayProof(createClient({ transport: custom({ request }) }), {
      l1,
      sponsor,
      transaction,
      timeout: 0,
    })
  }
  const forged = proof.acceptances.map((acceptance) => ({ ...acceptance, height: 0 }))
  expect((await withForgery([...forged, ...proof.acceptances])).acceptances).toEqual(
    proof.acceptances,
  )
  expect(await reasonOf(withForgery(forged))).toBe('insufficient')
})

it("pays the queue's fee itself when the proof's gas would cost more", async () => {
  const sent: Hex[] = []
  // This L1 reports a base fee of 1 gwei, and keeps the transaction instead of sending it.
  const request = async ({ method, params }: { method: string; params: unknown[] }) => {
    if (method === 'eth_sendRawTransaction') return keccak256((sent[0] = params[0] as Hex))
    const result = await l1.request({ method, params } as never)
    const isBlock = method === 'eth_getBlockByNumber'
    return isBlock ? { ...(result as object), baseFeePerGas: toHex(parseGwei('1')) } : result
  }
  const { account, chain } = victim.l1Wallet
  const wallet = createClient({ account, chain, transport: custom({ request }) })
  await forceWithProof(wallet, { sponsor, proof })
  const { data, value } = parseTransaction(sent[0] ?? '0x')
  expect(decodeFunctionData({ abi: sequencerCoordinatorAbi, data: data ?? '0x' })).toEqual({
    functionName: 'enqueueForced',
    args: [transaction],
  })
  expect(value).toBeGreaterThan(0n)
})

it("has the transaction included through L1, once and at the sponsor's expense", async () => {
  const hash = keccak256(transaction)
  expect(await raw(l2, 'eth_getTransactionReceipt', hash)).toBeNull()
  const before = await l1.getBalance({ address: victim.address })
  const receipt = await devnet.onL1(forceWithProof(victim.l1Wallet, { sponsor, proof }))
  const [event] = parseEventLogs({ abi: sponsorAbi, eventName: 'Sponsored', logs: receipt.logs })
  expect(event?.args.txHash).toBe(hash)
  expect(event?.args.fee).toBeGreaterThan(0n)
  expect(await l1.getBalance({ address: victim.address })).toBe(
    before - receipt.gasUsed * receipt.effectiveGasPrice,
  )
  expect(await reasonOf(forceWithProof(victim.l1Wallet, { sponsor, proof }))).toBe('repeated')

  await devnet.onL2(hash)
  expect(await reasonOf(waitForDelayProof(l2, { l1, sponsor, transaction }))).toBe('nonce')
})
