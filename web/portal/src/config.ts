import { type Address, getAddress, isAddress } from 'viem'
import { Problem } from './problem.ts'

/** The operator's settings from `portal.json`. The page's URL never contributes to them. */
export type Config = {
  name?: string
  rpc: string
  /** Without an endpoint, the portal reads L1 through the wallet. */
  l1Rpc?: string
  /** Searches of L1's logs end at this block. */
  deploymentBlock?: number
  contracts: Record<string, Address>
}

const KEYS = ['name', 'rpc', 'l1_rpc', 'l1_deployment_block', 'contracts']
const MAX_NAME_LENGTH = 64
const TIMEOUT_MS = 20_000

function invalid(reason: string): Problem {
  return new Problem(
    'The portal is misconfigured',
    `portal.json is invalid: ${reason}. Ask the operator of this site to correct the file.`,
  )
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function parseName(value: unknown): string {
  if (typeof value === 'string' && value.trim() && value.length <= MAX_NAME_LENGTH) return value
  throw invalid(`"name" must be a text of 1 to ${MAX_NAME_LENGTH} characters`)
}

function parseUrl(key: string, value: unknown): string {
  // Browsers do not fetch a URL that contains credentials.
  if (typeof value === 'string' && /^https?:\/\/[^/@]+(\/|$)/.test(value)) {
    try {
      return new URL(value).href
    } catch {
      // Reported below.
    }
  }
  throw invalid(`"${key}" must be an http or https URL without a user name`)
}

function parseBlock(value: unknown): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value
  throw invalid('"l1_deployment_block" must be a block number')
}

function parseContracts(value: unknown): Record<string, Address> {
  if (!isObject(value)) throw invalid('"contracts" must be an object')
  const present = Object.entries(value).filter(([, address]) => address !== null)
  const contracts = Object.fromEntries(
    present.map(([name, address]) => {
      if (typeof address === 'string' && isAddress(address)) return [name, getAddress(address)]
      throw invalid(`"contracts.${name}" must be an address`)
    }),
  )
  if (present.length > 0 && !contracts.consensus) throw invalid('"contracts.consensus" is missing')
  return contracts
}

/** Parses the text of `portal.json`. A value of `null` counts as an absent key. */
export function parseConfig(text: string, origin: string): Config {
  let file: unknown
  try {
    file = JSON.parse(text)
  } catch {
    throw invalid('it is not JSON')
  }
  if (!isObject(file)) throw invalid('it must contain an object')
  const unknown = Object.keys(file).find((key) => !KEYS.includes(key))
  if (unknown !== undefined) throw invalid(`"${unknown}" is not one of ${KEYS.join(', ')}`)
  return {
    name: file.name == null ? undefined : parseName(file.name),
    rpc: parseUrl('rpc', file.rpc ?? origin),
    l1Rpc: file.l1_rpc == null ? undefined : parseUrl('l1_rpc', file.l1_rpc),
    deploymentBlock:
      file.l1_deployment_block == null ? undefined : parseBlock(file.l1_deployment_block),
    contracts: parseContracts(file.contracts ?? {}),
  }
}

/** Reads `portal.json` beside the page. Only a 404 selects the defaults. */
export async function loadConfig(): Promise<Config> {
  const options = { cache: 'no-cache', signal: AbortSignal.timeout(TIMEOUT_MS) } as const
  const response = await fetch('portal.json', options).catch(() => undefined)
  if (response?.status === 404) return parseConfig('{}', location.origin)
  if (response?.ok) return parseConfig(await response.text(), location.origin)
  throw new Problem(
    'The portal cannot load its settings',
    `The request for portal.json failed${response ? ` with status ${response.status}` : ''}. ` +
      'Check your connection and try again.',
  )
}

/** Returns a Content-Security-Policy that allows requests only to the site and its endpoints. */
export function connectPolicy({ rpc, l1Rpc }: Config, origin: string): string {
  const sources = [rpc, l1Rpc ?? rpc]
    .map((endpoint) => new URL(endpoint))
    .filter((url) => url.origin !== origin)
    // A policy cannot name hosts such as IPv6 addresses, so those get their scheme.
    .map((url) => (/^[a-z0-9.-]+$/.test(url.hostname) ? url.origin : url.protocol))
  return ["connect-src 'self'", ...new Set(sources)].join(' ')
}
