import { parseAbi, type Address, type Client } from 'viem'
import { contractAt } from './utils/contract.js'

// The whole `consensusAbi` would be a large part of an application's bundle.
const abi = parseAbi([
  'function launched() view returns (bool)',
  'function paused() view returns (uint8 mask, uint64 until)',
])
/** Equals `PAUSE_SUBMIT` in `ConsensusStorage.sol`. */
const PAUSE_BATCHES = 2

/** Whether L1 accepts batches. */
export type Posting = {
  /** Is false before the launch and during a halt. */
  isLaunched: boolean
  /** The Unix time until which the guardian has paused batches, or `null`. */
  batchesPausedUntil: number | null
}

export async function readPosting(client: Client, consensus: Address): Promise<Posting> {
  const { read } = contractAt(client, abi, consensus)
  const [isLaunched, [mask, until]] = await Promise.all([read('launched'), read('paused')])
  return { isLaunched, batchesPausedUntil: mask & PAUSE_BATCHES ? Number(until) : null }
}
