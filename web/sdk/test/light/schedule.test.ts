import { LightClientConfigError, UnverifiableRequestError, light } from '@ande/sdk/light'
import { createClient, custom, decodeFunctionData, encodeFunctionResult } from 'viem'
import { stringToHex, toHex, zeroAddress } from 'viem'
import type { Hex } from 'viem'
import { expect, it } from 'vitest'
import { forksAbi } from '../../src/generated/abis.js'
import { L1Reader, type L1View, type LockedIn } from '../../src/light/l1.js'
import { Schedule, parseLaunch } from '../../src/light/schedule.js'

const [CONSENSUS, FORKS] = [toHex(1, { size: 20 }), toHex(2, { size: 20 })]
const VIEW = { blockNumber: 7n, timestamp: 1_000n } as L1View
const PAGE_CHANGES = 32

/** Without `changes`, the contract is that of an earlier release. */
type Contract = Partial<LockedIn> & { consensus?: Hex; failure?: Error; hasNoCode?: boolean }

function scheduleOf(config: object, contract: Contract = {}, heartbeatMs?: number): Schedule {
  const { consensus = CONSENSUS, forks = [], changes } = contract
  const request = async ({ params }: { params: [{ to: Hex; data: Hex }, Hex] }) => {
    expect(params).toMatchObject([{ to: FORKS }, toHex(VIEW.blockNumber)])
    if (contract.hasNoCode) return '0x'
    const { functionName, args } = decodeFunctionData({ abi: forksAbi, data: params[0].data })
    if (functionName === 'state') {
      const announced = { name: 'osaka', time: 0n }
      const result = {
        consensus,
        notice: 500n,
        lockedIn: forks,
        announced,
        number: 1n,
        signalled: [],
      }
      return encodeFunctionResult({ abi: forksAbi, functionName, result })
    }
    if (!changes) throw contract.failure ?? { code: 3, message: 'execution reverted' }
    const page = changes.slice(Number(args[0])).slice(0, PAGE_CHANGES)
    const result = [BigInt(changes.length), page, []] as const
    return encodeFunctionResult({ abi: forksAbi, functionName: 'parameterChanges', result })
  }
  const client = createClient({ transport: custom({ request }, { retryCount: 0 }) })
  const network = {
    settings: { heartbeat_ms: 4_000, block_time_ms: 2_000 },
    genesis: { config: { chainId: 6174, pragueTime: 0, forkContractAddress: FORKS, ...config } },
  }
  return new Schedule(new L1Reader(client, CONSENSUS), parseLaunch(network, 6174), heartbeatMs)
}

const change = (time: number, name: string, value: number) => ({
  time: BigInt(time),
  settings: [{ key: stringToHex(name, { size: 32 }), value: BigInt(value) }],
})

it.each([
  [{ osakaTime: 100, forkContractAddress: undefined }, []],
  [{}, [{ name: 'osaka', time: 100n }]],
  [{ osakaTime: 200 }, [{ name: 'osaka', time: 100n }]],
  [{ osakaTime: '0x64' }, [{ name: 'osaka', time: 200n }]],
])(
  'begins Osaka at the earliest time of the genesis and the contract: %#',
  async (config, forks) => {
    const schedule = scheduleOf(config, { forks })
    expect(await schedule.forkAt(VIEW, 99)).toBe('prague')
    expect(await schedule.forkAt(VIEW, 100)).toBe('osaka')
  },
)

it('names no fork beyond the horizon, or from an unknown fork on', async () => {
  expect(await scheduleOf({}).forkAt(VIEW, 1_499)).toBe('prague')
  await expect(scheduleOf({}).forkAt(VIEW, 1_500)).rejects.toThrow(UnverifiableRequestError)
  const forks = [{ name: 'amsterdam', time: 100n }]
  for (const schedule of [scheduleOf({}, { forks }), scheduleOf({ amsterdamTime: 100 })]) {
    expect(await schedule.forkAt(VIEW, 99)).toBe('prague')
    await expect(schedule.forkAt(VIEW, 100)).rejects.toThrow('amsterdam, which needs a newer SDK')
  }
})

it('follows the heartbeat and the block time through all pages of changes', async () => {
  const others = Array.from({ length: 40 }, (_, index) => change(110 + index, 'minFee', 1))
  const changes = [
    change(100, 'heartbeatMs', 60_000),
    ...others,
    change(300, 'heartbeatMs', 50),
    change(400, 'blockTimeMs', 50),
  ]
  const schedule = scheduleOf({ parameters: [{ time: 200, heartbeatMs: '20000' }] }, { changes })
  const times = [99_999, 100_000, 199_999, 200_000, 300_000, 400_000]
  const heartbeats = await Promise.all(times.map((time) => schedule.heartbeatAt(VIEW, time)))
  expect(heartbeats).toEqual([4_000, 60_000, 60_000, 20_000, 2_000, 1_000])
  expect(await scheduleOf({}, { changes }, 7_000).heartbeatAt(VIEW, 0)).toBe(7_000)
})

it('tells a contract without parameters from an outage and from a wrong address', async () => {
  const heartbeat = (contract: Contract) => scheduleOf({}, contract).heartbeatAt(VIEW, 0)
  expect(await heartbeat({})).toBe(4_000)
  await expect(heartbeat({ failure: new Error('outage') })).rejects.toThrow('outage')
  await expect(heartbeat({ consensus: zeroAddress })).rejects.toThrow(LightClientConfigError)
  await expect(heartbeat({ hasNoCode: true })).rejects.toThrow('no fork contract')
})

it.each([
  [null, 'network.json of chain 6174'],
  [{ chainId: 1 }, 'network.json of chain 6174'],
  [{ osakaTime: 'soon' }, 'osakaTime in network must be a number'],
  [{ forkContractAddress: '0x12' }, 'must be an address'],
  [{ parameters: {} }, 'must be a list'],
  [{ parameters: [null] }, 'the time of a change'],
])('rejects a network file with the genesis config %j', (config, fault) => {
  const transport = custom({ request: () => Promise.reject(new Error('no request is expected')) })
  const network = config && { genesis: { config: { chainId: 6174, ...config } } }
  const options = { l1: createClient({ transport }), consensus: CONSENSUS, chainId: 6174, network }
  expect(() => light(transport, options)).toThrow(fault)
})
