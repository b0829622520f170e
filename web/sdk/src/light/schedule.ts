/** The chain's hard forks and its pace by time, merged from `network.json` and `AndeForks`. */
import { type Address, hexToString, isAddress } from 'viem'
import { LightClientConfigError, UnverifiableRequestError } from './errors.js'
import type { L1Reader, L1View } from './l1.js'
import type { Fork } from './params.js'

/** The default of a node's `chain.heartbeat_ms`. */
const DEFAULT_HEARTBEAT_MS = 10_000
/** A change to a shorter heartbeat must still leave time for the network's latency. */
const MIN_CHANGED_HEARTBEAT_MS = 1_000
/** The forks after Cancun that a genesis file can schedule. */
const TIMED_FORKS = ['prague', 'osaka', 'amsterdam', 'bogota']

/** The two parameters that bound the time between blocks, in milliseconds. */
interface Pace {
  heartbeatMs?: number
  blockTimeMs?: number
}

/** Times are in Unix seconds. */
interface Entries {
  forks: { name: string; time: number }[]
  changes: (Pace & { time: number })[]
  /** The first timestamp whose rules L1 can still change. */
  horizon: number
}

/** What `network.json` says about the schedule. */
export interface Launch extends Pace, Entries {
  forkContract: Address | undefined
}

/** Reads the parsed `network.json`, which must be that of the chain. */
export function parseLaunch(network: unknown, chainId: number): Launch {
  type Fields = Record<string, unknown>
  const { genesis, settings } = (network ?? {}) as {
    genesis?: { config?: Fields }
    settings?: Fields
  }
  const config = genesis?.config
  if (!config || Number(config.chainId) !== chainId) {
    throw invalid(`network must be the parsed network.json of chain ${chainId}`)
  }
  const forkContract = (config.forkContractAddress ?? undefined) as Address | undefined
  if (forkContract !== undefined && !isAddress(forkContract, { strict: false })) {
    throw invalid('forkContractAddress in network must be an address')
  }
  const parameters = config.parameters ?? []
  if (!Array.isArray(parameters)) throw invalid('parameters in network must be a list')
  return {
    ...paceOf({ heartbeatMs: settings?.heartbeat_ms, blockTimeMs: settings?.block_time_ms }),
    forkContract,
    forks: TIMED_FORKS.flatMap((name) => {
      const time = config[`${name}Time`] ?? undefined
      return time === undefined ? [] : [{ name, time: numberOf(time, `${name}Time`) }]
    }),
    changes: parameters.map((entry?: Fields) => ({
      time: numberOf(entry?.time, 'the time of a change'),
      ...paceOf(entry),
    })),
    horizon: Infinity,
  }
}

export class Schedule {
  readonly #l1: L1Reader
  readonly #launch: Launch | undefined
  readonly #heartbeatMs: number

  /** `heartbeatMs` replaces the heartbeat of the launch. */
  constructor(l1: L1Reader, launch: Launch | undefined, heartbeatMs: number | undefined) {
    this.#l1 = l1
    this.#launch = launch
    this.#heartbeatMs = heartbeatMs ?? launch?.heartbeatMs ?? DEFAULT_HEARTBEAT_MS
  }

  /** The fork of a block whose header is of Prague or later. It is unknown without `network.json`. */
  async forkAt(view: L1View, time: number): Promise<Fork | undefined> {
    if (!this.#launch) return undefined
    const { forks, horizon } = await this.#entries(view)
    if (time >= horizon) {
      const what = 'a call at a block whose rules L1 can still change; check the L1 client'
      throw new UnverifiableRequestError('eth_call', what)
    }
    // As on a node, the earlier of two times of one fork applies.
    const active = forks.filter((fork) => fork.time <= time).map((fork) => fork.name)
    const unknown = active.find((name) => name !== 'prague' && name !== 'osaka')
    if (unknown) {
      const what = `a call under the fork ${unknown}, which needs a newer SDK`
      throw new UnverifiableRequestError('eth_call', what)
    }
    return active.includes('osaka') ? 'osaka' : 'prague'
  }

  /** The longest time between two blocks at a Unix time in milliseconds. */
  async heartbeatAt(view: L1View, timeMs: number): Promise<number> {
    const { changes } = await this.#entries(view)
    const applied = changes.filter(({ time }) => time * 1000 <= timeMs)
    const pace: Pace = Object.assign({}, ...applied.toSorted((a, b) => a.time - b.time))
    const heartbeatMs =
      pace.heartbeatMs === undefined
        ? this.#heartbeatMs
        : Math.max(pace.heartbeatMs, MIN_CHANGED_HEARTBEAT_MS)
    return Math.max(heartbeatMs, pace.blockTimeMs ?? this.#launch?.blockTimeMs ?? 0)
  }

  async #entries(view: L1View): Promise<Entries> {
    const launch = this.#launch
    if (!launch?.forkContract) return launch ?? { forks: [], changes: [], horizon: Infinity }
    const { notice, forks, changes } = await this.#l1.lockedIn(view, launch.forkContract)
    const lockedChanges = changes.map(({ time, settings }) => {
      const named = settings.map(({ key, value }) => [nameOf(key), value])
      return { time: Number(time), ...paceOf(Object.fromEntries(named)) }
    })
    return {
      forks: [...launch.forks, ...forks.map(({ name, time }) => ({ name, time: Number(time) }))],
      changes: [...launch.changes, ...lockedChanges],
      horizon: Number(view.timestamp + notice),
    }
  }
}

function nameOf(key: `0x${string}`): string {
  return hexToString(key).replace(/\0+$/, '')
}

/** Keeps only the values that are set, so that a later change overrides only what it names. */
function paceOf(values: Record<string, unknown> = {}): Pace {
  const names = ['heartbeatMs', 'blockTimeMs'].filter((name) => values[name] !== undefined)
  return Object.fromEntries(names.map((name) => [name, numberOf(values[name], name)]))
}

/** A genesis file has numbers, decimal strings or hex strings. */
function numberOf(value: unknown, name: string): number {
  const isNumber = ['number', 'string', 'bigint'].includes(typeof value) && Number(value) >= 0
  if (!isNumber) throw invalid(`${name} in network must be a number`)
  return Number(value)
}

function invalid(fault: string): LightClientConfigError {
  return new LightClientConfigError(`Invalid options: ${fault}.`)
}
