import { consensusAbi, sequencerCoordinatorAbi, tokenAbi } from '@ande/sdk'
import { LightClientConfigError } from '@ande/sdk/light'
import {
  concat,
  createTestClient,
  encodeFunctionData,
  http,
  parseEther,
  parseGwei,
  publicActions,
  slice,
  toHex,
  zeroHash,
} from 'viem'
import type { Address, Hex, PrivateKeyAccount } from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type User, sharedDevnet } from '../../../test-support/devnet.js'
import {
  type Json,
  type Lies,
  ascending,
  forkL1,
  l1WithoutBatches,
  lightClient,
  makeBlock,
  outcome,
  raw,
  resign,
  validatorKeys,
} from './support.js'

const CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n
const DAY = 86_400
const devnet = sharedDevnet()
const { l1, l2, manifest } = devnet
const consensus = { address: manifest.consensus, abi: consensusAbi } as const
const keys = validatorKeys(devnet)
const unsettled = { l1: l1WithoutBatches(devnet) }
let user: User

const certificateAt = (block: bigint | string) =>
  raw(l2, 'ande_getCertificate', typeof block === 'bigint' ? toHex(block) : block)
const settledHeight = async (
  client: Pick<typeof l1, 'readContract'> = l1,
  blockTag: 'finalized' | 'latest' = 'finalized',
) => {
  const coordinator = { address: manifest.coordinator, abi: sequencerCoordinatorAbi }
  return (await client.readContract({ ...coordinator, functionName: 'tip', blockTag })).endHeight
}
/** The outcome of a new client's request for the head, if the RPC changes its certificate. */
const headWith = (ande_getCertificate: Lies[string]) =>
  outcome(lightClient(devnet, { ande_getCertificate }, unsettled).getBlockNumber())

beforeAll(async () => {
  user = await devnet.newUser({ l2: parseEther('0.5'), stakeTokens: parseEther('1000000') })
})
afterEach(() => void vi.restoreAllMocks())

describe('the validator set', () => {
  it('accepts the head when the test signs it again with the real keys', async () => {
    expect(await headWith((head) => resign(head, keys))).toBe('accepted')
  })

  it('rejects a certificate by other keys or by too few', async () => {
    const others = ascending(keys.map(() => privateKeyToAccount(generatePrivateKey())))
    expect(await headWith((head) => resign(head, others))).toMatch(
      /^certificate.*not in the validator set/,
    )
    const impostors = others.map((key, index) => ({
      ...key,
      address: keys[index]?.address as Address,
    }))
    expect(await headWith((head) => resign(head, impostors))).toMatch(
      /^certificate.*signature of .* is invalid/,
    )
    expect(await headWith((head) => resign(head, keys.slice(0, 1)))).toMatch(
      /^certificate.*not a quorum/,
    )
  })

  it('rejects repeated, unordered and non-canonical signatures, and prevotes', async () => {
    for (const signers of [keys.toReversed(), keys.map(() => keys[0] as PrivateKeyAccount)]) {
      expect(await headWith((head) => resign(head, signers))).toMatch(
        /^certificate.*ascending order/,
      )
    }
    const highS = (signature: Hex) =>
      concat([
        slice(signature, 0, 32),
        toHex(CURVE_ORDER - BigInt(slice(signature, 32, 64)), { size: 32 }),
        signature.endsWith('1b') ? '0x1c' : '0x1b',
      ])
    const parityAsV = (signature: Hex) =>
      concat([slice(signature, 0, 64), signature.endsWith('1b') ? '0x00' : '0x01'])
    for (const change of [highS, parityAsV]) {
      const lie = (head: Json) => ({
        ...head,
        signatures: head.signatures.map((vote: Json) => ({
          ...vote,
          signature: change(vote.signature),
        })),
      })
      expect(await headWith(lie)).toMatch(/^certificate.*is invalid/)
    }
    expect(await headWith((head) => resign(head, keys, {}, { kind: 1 }))).toMatch(
      /^certificate.*is invalid/,
    )
  })

  it('rejects a changed header, and one that a quorum has signed against the rules', async () => {
    const changed = async (head: Json) => ({
      ...head,
      headerBytes: (await resign(head, [], { timestampMs: Date.now() + 1 })).headerBytes,
    })
    expect(await headWith(changed)).toMatch(/^certificate.*is invalid/)
    const signed = (changes: (header: Json) => Json) =>
      headWith((head) => resign(head, keys, changes(head.header)))
    expect(await signed(() => ({ l2ChainId: 1 }))).toMatch(/^certificate.*belongs to chain 1/)
    expect(await signed(({ epoch }) => ({ epoch: epoch + 1 }))).toMatch(
      /^certificate.*epoch is not that of its height/,
    )
    expect(await signed(() => ({ height: 40_000_000, epoch: 1_000_000 }))).toMatch(
      /^certificate.*no final validator set/,
    )
    const another = ({ proposer }: Json) => ({
      proposer: keys.find(({ address }) => address.toLowerCase() !== proposer.toLowerCase())
        ?.address,
    })
    expect(await signed(another)).toMatch(/^certificate.*another proposer/)
    expect(await signed(({ era }) => ({ era: era + 1 }))).toMatch(/^era.*L1 has not begun/)
  })

  it('follows a change of stake, which turns a quorum into a minority', async () => {
    const lies: Lies = {}
    const client = lightClient(devnet, lies, unsettled)
    const { rotationInterval, windowsPerEpoch } = await l1.readContract({
      ...consensus,
      functionName: 'config',
    })
    const lastFrozen = (blockNumber?: bigint) =>
      l1.readContract({ ...consensus, functionName: 'lastFrozenEpoch', blockNumber })
    const members = await l1.readContract({
      ...consensus,
      functionName: 'getValidatorSet',
      args: [await lastFrozen()],
    })
    const lightest = members.reduce((a, b) => (b.weight < a.weight ? b : a))
    const others = keys.filter(({ address }) => address !== lightest.signer)
    const signedByOthers = (blockNumber: bigint) => {
      lies.ande_getCertificate = (certificate) => resign(certificate, others)
      return outcome(client.getBlock({ blockNumber })).finally(
        () => delete lies.ande_getCertificate,
      )
    }

    const headBefore = await client.getBlockNumber()

    // Afterwards the others have at most two thirds of the weight.
    const theirWeight = members.reduce((sum, { weight }) => sum + weight, -lightest.weight)
    const amount = parseEther(`${(theirWeight + 1n) / 2n - lightest.weight}`)
    const token = { address: manifest.token, abi: tokenAbi } as const
    await devnet.onL1(
      user.l1Wallet.writeContract({
        ...token,
        functionName: 'transfer',
        args: [lightest.signer, amount],
      }),
    )
    // The validator posts batches from this account. So anvil picks the nonce, and the high tip
    // keeps a batch from replacing the call.
    const fees = { maxFeePerGas: parseGwei('200'), maxPriorityFeePerGas: parseGwei('100') }
    const asOwner = (to: Address, data: Hex) =>
      devnet.onL1(
        devnet.anvil.sendUnsignedTransaction({ from: lightest.signer, to, data, ...fees }),
      )
    await asOwner(
      token.address,
      encodeFunctionData({ ...token, functionName: 'approve', args: [consensus.address, amount] }),
    )
    const topUp = encodeFunctionData({
      ...consensus,
      functionName: 'topUp',
      args: [lightest.id, amount],
    })
    const { blockNumber } = await asOwner(consensus.address, topUp)

    // The first set with the new stake is at most one epoch after those that were frozen at the top-up.
    const epochLength = BigInt(rotationInterval * windowsPerEpoch)
    const [before, after] = await Promise.all([
      lastFrozen(blockNumber - 1n),
      lastFrozen(blockNumber),
    ])
    const [lastOld, firstNew] = [(before + 1n) * epochLength - 1n, (after + 1n) * epochLength]
    expect(headBefore).toBeLessThan(firstNew)
    while ((await makeBlock(user)) < firstNew);

    expect(await signedByOthers(firstNew)).toMatch(/^certificate.*not a quorum/)
    expect(await signedByOthers(lastOld)).toBe('accepted')
    expect(await client.getBlockNumber()).toBeGreaterThanOrEqual(firstNew)
    expect(await client.getBalance({ address: user.address })).toBe(
      await l2.getBalance({ address: user.address }),
    )
  })

  it("rejects a contract that is not the chain's", async () => {
    for (const options of [{ chainId: 1 }, { consensus: user.address }]) {
      await expect(lightClient(devnet, {}, options).getBlockNumber()).rejects.toThrow(
        LightClientConfigError,
      )
    }
  })
})

describe('the head', () => {
  it('rejects a replayed head that is older than three heartbeats', async () => {
    const atAge = (ageMs: number, heartbeatMs?: number, network?: unknown) => {
      const ande_getCertificate = (head: Json) => {
        vi.spyOn(Date, 'now').mockReturnValue(head.header.timestampMs + ageMs)
        return head
      }
      const client = lightClient(devnet, { ande_getCertificate }, { heartbeatMs, network })
      return outcome(client.getBlockNumber())
    }
    expect(await atAge(30_000)).toBe('accepted')
    expect(await atAge(30_001)).toMatch(/^stale.*30001 ms old/)
    expect(await atAge(30_001, 20_000)).toBe('accepted')
    expect(await atAge(-30_001)).toMatch(/^stale.*in the future/)
    const parameters = [{ time: 1, heartbeatMs: 20_000 }]
    const network = { genesis: { config: { chainId: devnet.chain.id, parameters } } }
    expect(await atAge(60_000, undefined, network)).toBe('accepted')
    expect(await atAge(60_001, undefined, network)).toMatch(/^stale/)
  })

  it('rejects a replayed head below one that it has seen', async () => {
    const lies: Lies = {}
    const client = lightClient(devnet, lies, { maxHeadAgeMs: Infinity })
    await makeBlock(user)
    const seen = await client.getBlockNumber()
    lies.ande_getCertificate = () => certificateAt(seen - 1n)
    expect(await outcome(client.getBalance({ address: user.address }))).toMatch(
      `behind: The RPC's head ${seen - 1n} is below block ${seen}`,
    )
    lies.ande_getCertificate = () => null
    expect(await outcome(client.getBlock({ blockNumber: seen }))).toMatch(/^withheld/)
  })

  it("rejects a replayed head below L1's last batch", async () => {
    await expect.poll(() => settledHeight()).toBeGreaterThan(1n)
    const replayed = await certificateAt((await settledHeight()) - 1n)
    const client = lightClient(
      devnet,
      { ande_getCertificate: () => replayed },
      { maxHeadAgeMs: Infinity },
    )
    expect(await outcome(client.getBlockNumber())).toMatch(/^behind/)
  })

  it('takes the safe and the finalized block from L1', async () => {
    for (const [blockTag, l1Tag] of [
      ['safe', 'latest'],
      ['finalized', 'finalized'],
    ] as const) {
      const lowest = await settledHeight(l1, l1Tag)
      const { number } = await lightClient(devnet).getBlock({ blockTag })
      expect(number).toBeGreaterThanOrEqual(lowest)
      expect(number).toBeLessThanOrEqual(await settledHeight(l1, l1Tag))
    }
    const ande_getBatch = (batch: Json) => ({
      header: { ...batch.header, lastBlockHash: zeroHash },
    })
    expect(
      await outcome(lightClient(devnet, { ande_getBatch }).getBlock({ blockTag: 'finalized' })),
    ).toMatch(/^settlement.*not on L1/)
  })
})

describe('a second block that a quorum has signed in another round', () => {
  /** Serves such a block in place of each block from `from` on. */
  const twins = (from: bigint): Lies => ({
    ande_getCertificate: async (genuine) => {
      if (genuine.header.height < from) return genuine
      const round = genuine.vote.round + 7
      const changes = { timestampMs: genuine.header.timestampMs + 1 }
      return { ...(await resign(genuine, keys, changes, { round })), vote: { round } }
    },
    eth_getBlockByNumber: (block) => ({ ...block, timestampMs: undefined }),
    eth_getTransactionReceipt: (receipt) => ({ ...receipt, blockTimestampMs: undefined }),
  })

  it('proves no balance, receipt or safe block once L1 has the height', async () => {
    const { address, l2Wallet } = user
    const firstL1Block = await l1.getBlockNumber()
    const sent = await l2Wallet.sendTransactionSync({ to: address, gas: 21_000n, timeout: 60_000 })
    const { blockNumber, transactionHash: hash } = sent
    const balance = (options = {}) =>
      outcome(lightClient(devnet, twins(blockNumber), options).getBalance({ address, blockNumber }))
    expect(await balance(unsettled)).toBe('accepted')

    await expect.poll(() => settledHeight()).toBeGreaterThanOrEqual(blockNumber)
    const client = () => lightClient(devnet, twins(blockNumber))
    // For this client that batch is not final yet, so the safe block is above the finalized one.
    const depth = Number((await l1.getBlockNumber()) - firstL1Block)
    const early = lightClient(devnet, twins(blockNumber), { l1Finality: { depth } })
    const outcomes = await Promise.all([
      balance(),
      outcome(client().getTransactionReceipt({ hash })),
      outcome(client().getBlock({ blockTag: 'safe' })),
      outcome(early.getBlock({ blockTag: 'safe' })),
    ])
    expect(outcomes).toEqual(Array(4).fill(expect.stringMatching(/^settlement/)))
  })
})

it('proves old blocks by their batch, and rejects blocks that a new era has reorged out', async () => {
  const config = await l1.readContract({ ...consensus, functionName: 'config' })
  const epochLength = BigInt(config.rotationInterval * config.windowsPerEpoch)
  while ((await settledHeight()) < epochLength) await makeBlock(user)
  const { url, stop } = await forkL1(devnet)
  onTestFinished(stop)
  const fork = createTestClient({ mode: 'anvil', transport: http(url), pollingInterval: 0 }).extend(
    publicActions,
  )
  const onFork = (lies: Lies = {}) =>
    lightClient(devnet, lies, { l1: fork, l1Finality: { depth: 0 }, maxHeadAgeMs: Infinity })
  const cut = await settledHeight(fork, 'latest')
  await makeBlock(user)
  const lies: Lies = {}
  const client = onFork(lies)
  const read = (blockNumber: bigint, ownLies?: Lies) =>
    outcome((ownLies ? onFork(ownLies) : client).getBlock({ blockNumber }))
  expect(await read(cut + 1n)).toBe('accepted')

  // The real validators sign a second block at a height of the first epoch.
  const old = epochLength - 2n
  const genuine = await certificateAt(old)
  const twin = await resign(genuine, keys, { timestampMs: genuine.header.timestampMs + 1 })
  const withTwin: Lies = {
    ande_getCertificate: (certificate, [id]) => (id === toHex(old) ? twin : certificate),
    eth_getBlockByNumber: (block) => ({ ...block, timestampMs: undefined }),
  }
  const unsigned: Lies = {
    ande_getCertificate: (certificate) => ({ ...certificate, signatures: [] }),
  }
  expect(await read(old, unsigned)).toBe('accepted')
  expect(await read(cut + 1n, unsigned)).toMatch(/^certificate.*not a quorum/)

  // A node that is behind L1 proves the blocks of the batches that it has.
  const firstBatch = await raw(l2, 'ande_getBatch', '0x1')
  const behind: Lies = {
    ande_getBatch: (_, [id]) => (id === '0x1' || id === 'latest' ? firstBatch : null),
  }
  expect(await read(1n, behind)).toBe('accepted')

  expect(await read(old, withTwin)).toMatch(/^settlement/)
  let requests = 0
  const twinOnce: Lies = {
    ande_getCertificate: (certificate) => (requests++ === 0 ? twin : certificate),
  }
  expect(await read(old, twinOnce)).toMatch(/^settlement/)
  expect(await read(old, {})).toBe('accepted')

  // The nodes do not know of the fork's eras, and continue to serve certified blocks of era 0.
  const coordinator = { address: manifest.coordinator, abi: sequencerCoordinatorAbi } as const
  const after = async (seconds: number, to: Address, data: Hex, value = 0n) => {
    await fork.increaseTime({ seconds })
    await fork.mine({ blocks: 1 })
    const hash = await fork.sendUnsignedTransaction({ from: user.address, to, data, value })
    await expect
      .poll(() => fork.getTransactionReceipt({ hash }))
      .toHaveProperty('status', 'success')
  }
  const enqueue = encodeFunctionData({
    ...coordinator,
    functionName: 'enqueueForced',
    args: ['0x01'],
  })
  const escape = encodeFunctionData({ ...coordinator, functionName: 'escapeBatch' })
  await makeBlock(user)
  expect(await client.getBlockNumber()).toBeGreaterThan(cut + 1n)
  await after(config.haltTimeout + DAY, coordinator.address, enqueue, parseEther('0.01'))
  await after(2 * DAY, coordinator.address, escape)
  await after(DAY, coordinator.address, escape)
  expect(await read(cut + 1n)).toMatch(/^era.*reorged out/)
  expect(await outcome(client.getBlockNumber())).toMatch(/^era.*reorged out/)
  expect(await read(cut)).toBe('accepted')
  expect(await read(1n)).toBe('accepted')

  // The new era's first block is a valid head, although the client has seen higher blocks.
  const first = await resign(await certificateAt(cut + 1n), keys, { era: 1 })
  lies.ande_getCertificate = () => first
  expect(await client.getBlockNumber()).toBe(cut + 1n)

  await after(
    0,
    consensus.address,
    encodeFunctionData({ ...consensus, functionName: 'declareHalt' }),
  )
  expect(await outcome(client.getBlockNumber())).toMatch(/^era.*of era 1 was reorged out/)
  delete lies.ande_getCertificate
  expect((await client.getBlock({ blockTag: 'finalized' })).number).toBe(cut)
})
