/** Reads the contracts on L1. Everything that the light client trusts comes from here. */
import {
  type Address,
  type Client,
  ContractFunctionZeroDataError,
  type Hash,
  type Hex,
  getAbiItem,
  zeroHash,
} from 'viem'
import { getBlock, getLogs, readContract } from 'viem/actions'
import { isRevert } from '../errors.js'
import { consensusAbi, forksAbi, sequencerCoordinatorAbi } from '../generated/abis.js'
import { allPages, searchLogs, type BlockRange } from '../utils/logs.js'
import { Cache } from './cache.js'
import type { ConsensusHeader, ValidatorSet } from './certificate.js'
import { LightClientConfigError } from './errors.js'

const CACHED_EPOCHS = 16
const CACHED_PROPOSERS = 256

/** The L1 block that counts as final, as in a node's `l1.finality`. */
export type L1Finality = 'finalized' | 'safe' | { depth: number }

/** The contracts' state at one L1 block. */
export interface L1View {
  blockNumber: bigint
  /** L1's time, in seconds. */
  timestamp: bigint
  l2ChainId: bigint
  genesisHash: Hash
  rotationInterval: bigint
  epochLength: bigint
  era: number
  /** The last epoch that has a validator set. A halted chain has none. */
  lastFrozenEpoch: bigint | undefined
  coordinator: Address
  /** The last accepted batch. */
  tip: { batchIndex: bigint; endHeight: bigint }
}

/** What `AndeForks` has locked in. Times and the notice are in seconds. */
export interface LockedIn {
  notice: bigint
  forks: readonly { name: string; time: bigint }[]
  changes: { time: bigint; settings: readonly { key: Hex; value: bigint }[] }[]
}

export class L1Reader {
  readonly #client: Client
  readonly #consensus: { address: Address; abi: typeof consensusAbi }
  readonly #finality: L1Finality
  readonly #views = new Cache<L1View>(2)
  readonly #sets = new Cache<ValidatorSet>(CACHED_EPOCHS)
  readonly #closings = new Cache<bigint>(CACHED_EPOCHS)
  readonly #proposers = new Cache<Address>(CACHED_PROPOSERS)
  readonly #lockedIn = new Cache<LockedIn>(2)
  readonly #coordinators = new Cache<Address[]>(1)
  readonly #deploymentBlock: bigint
  #final: { view: L1View; readAt: number } | undefined

  constructor(
    client: Client,
    consensus: Address,
    finality: L1Finality = 'finalized',
    deploymentBlock = 0,
  ) {
    this.#deploymentBlock = BigInt(deploymentBlock)
    this.#client = client
    this.#consensus = { address: consensus, abi: consensusAbi }
    this.#finality = finality
  }

  /** The view at the final block. It is at most one polling interval of the L1 client old. */
  async view(): Promise<L1View> {
    const known = this.#final
    const isFresh = known && performance.now() - known.readAt < this.#client.pollingInterval
    return isFresh ? known.view : this.refresh()
  }

  /** Reads the final block again. The view never goes back, even if an L1 endpoint lags. */
  async refresh(): Promise<L1View> {
    const readAt = performance.now()
    const view = await this.#viewAt(await this.#finalBlock())
    if (!this.#final || view.blockNumber >= this.#final.view.blockNumber) {
      this.#final = { view, readAt }
    }
    return this.#final.view
  }

  /** The view at L1's latest block, which may still be reorged out. */
  async latestView(): Promise<L1View> {
    return this.#viewAt(await getBlock(this.#client))
  }

  /** The set of a frozen epoch. Within an era it never changes. */
  validatorSet(view: L1View, epoch: bigint): Promise<ValidatorSet> {
    return this.#sets.get(`${view.era}:${epoch}`, async () => {
      const call = { ...this.#consensus, blockNumber: view.blockNumber, args: [epoch] } as const
      const [members, context] = await Promise.all([
        readContract(this.#client, { ...call, functionName: 'getValidatorSet' }),
        readContract(this.#client, { ...call, functionName: 'quorumContext' }),
      ])
      return {
        l2ChainId: view.l2ChainId,
        era: context.era,
        epoch,
        epochLength: view.epochLength,
        domainSeparator: context.domainSeparator,
        weights: new Map(members.map(({ signer, weight }) => [lower(signer), weight])),
        totalWeight: context.totalWeight,
        quorumNum: BigInt(context.quorumNum),
        quorumDen: BigInt(context.quorumDen),
      }
    })
  }

  /** The L1 time at which an epoch ended, or nothing while it has not ended. */
  async closedAt(view: L1View, epoch: bigint): Promise<bigint | undefined> {
    const time = await this.#closings.get(`${view.blockNumber}:${epoch}`, () =>
      readContract(this.#client, {
        ...this.#consensus,
        blockNumber: view.blockNumber,
        functionName: 'epochClosedAt',
        args: [epoch],
      }),
    )
    return time === 0n ? undefined : time
  }

  /** The proposer that the schedule names. All heights of a window have the same schedule. */
  proposer(view: L1View, { height, skip }: ConsensusHeader): Promise<Address> {
    return this.#proposers.get(`${view.era}:${height / view.rotationInterval}:${skip}`, () =>
      readContract(this.#client, {
        ...this.#consensus,
        blockNumber: view.blockNumber,
        functionName: 'proposerAt',
        args: [height, skip],
      }).then(lower),
    )
  }

  /** The content hash of an accepted batch, which a replaced coordinator may hold. */
  async batchHash(view: L1View, index: bigint): Promise<Hash> {
    const { blockNumber } = view
    const read = (address: Address) =>
      readContract(this.#client, {
        address,
        abi: sequencerCoordinatorAbi,
        blockNumber,
        functionName: 'batchHash',
        args: [index],
      })
    const hash = await read(view.coordinator)
    if (hash !== zeroHash) return hash
    const hashes = await Promise.all((await this.#allCoordinators(view)).map(read))
    return hashes.find((candidate) => candidate !== zeroHash) ?? zeroHash
  }

  #allCoordinators({ coordinator, blockNumber }: L1View): Promise<Address[]> {
    const event = getAbiItem({ abi: consensusAbi, name: 'CoordinatorSet' })
    const filter = { address: this.#consensus.address, event, strict: true } as const
    const changes = async (range: BlockRange) =>
      (await getLogs(this.#client, { ...filter, ...range })).map(({ args }) => args.coordinator)
    const whole = { fromBlock: this.#deploymentBlock, toBlock: blockNumber }
    return this.#coordinators.get(coordinator, () =>
      allPages((next) => searchLogs(this.#client, { ...whole, ...next }, changes)),
    )
  }

  /** The hard forks and the changes of parameters that the fork contract has locked in. */
  lockedIn({ blockNumber }: L1View, address: Address): Promise<LockedIn> {
    return this.#lockedIn.get(`${blockNumber}:${address}`, async () => {
      const call = { address, abi: forksAbi, blockNumber }
      const state = await readContract(this.#client, { ...call, functionName: 'state' }).catch(
        (error: Error) => {
          if (!(error.cause instanceof ContractFunctionZeroDataError)) throw error
        },
      )
      if (!state || lower(state.consensus) !== lower(this.#consensus.address)) {
        throw new LightClientConfigError(
          `L1 has no fork contract of this chain at ${address} in block ${blockNumber}. Check the option network, or wait until the deployment is final.`,
        )
      }
      const changes: LockedIn['changes'] = []
      for (;;) {
        const [count, page] = await readContract(this.#client, {
          ...call,
          functionName: 'parameterChanges',
          args: [BigInt(changes.length)],
        }).catch((error: Error) => {
          // The contract of earlier releases schedules only hard forks.
          if (changes.length === 0 && isRevert(error)) return [0n, []] as const
          throw error
        })
        changes.push(...page)
        if (page.length === 0 || changes.length >= count) {
          return { notice: state.notice, forks: state.lockedIn, changes }
        }
      }
    })
  }

  async #finalBlock(): Promise<{ number: bigint; hash: Hash; timestamp: bigint }> {
    const finality = this.#finality
    if (typeof finality === 'string') return getBlock(this.#client, { blockTag: finality })
    const latest = await getBlock(this.#client)
    if (finality.depth === 0) return latest
    const blockNumber = latest.number - BigInt(finality.depth)
    return getBlock(this.#client, { blockNumber: blockNumber < 0n ? 0n : blockNumber })
  }

  #viewAt(block: { number: bigint; hash: Hash; timestamp: bigint }): Promise<L1View> {
    return this.#views.get(block.hash, async () => {
      const [client, blockNumber] = [this.#client, block.number]
      const call = { ...this.#consensus, blockNumber }
      const [config, era, launched, coordinator] = await Promise.all([
        readContract(client, { ...call, functionName: 'config' }),
        readContract(client, { ...call, functionName: 'era' }),
        readContract(client, { ...call, functionName: 'launched' }),
        readContract(client, { ...call, functionName: 'coordinator' }),
      ]).catch((error: Error) => {
        throw error.cause instanceof ContractFunctionZeroDataError
          ? new LightClientConfigError(
              `L1 has no contract at ${call.address} in block ${blockNumber}. Check the consensus address and the L1 client, or wait until the deployment is final.`,
            )
          : error
      })
      const [tip, lastFrozenEpoch] = await Promise.all([
        readContract(client, {
          address: coordinator,
          abi: sequencerCoordinatorAbi,
          blockNumber,
          functionName: 'tip',
        }),
        launched ? readContract(client, { ...call, functionName: 'lastFrozenEpoch' }) : undefined,
      ])
      return {
        blockNumber,
        timestamp: block.timestamp,
        l2ChainId: config.l2ChainId,
        genesisHash: config.l2GenesisHash,
        rotationInterval: BigInt(config.rotationInterval),
        epochLength: BigInt(config.rotationInterval) * BigInt(config.windowsPerEpoch),
        era,
        lastFrozenEpoch,
        coordinator,
        tip,
      }
    })
  }
}

function lower(address: Address): Address {
  return address.toLowerCase() as Address
}
