// The steps that deposits and forced transactions share: an L1 block, its finality, a rollup block.
import type { Client } from 'viem'
import { getBlock } from 'viem/actions'
import type { L2Client } from './chain.js'
import { readStall } from './node.js'
import type { Status } from './utils/status.js'
import { formatDuration } from './utils/text.js'
import { getTransactionStatus } from './utils/transaction.js'
import type { FailedStatus, Tracked, TransactionParameters } from './utils/transaction.js'
import type { TransactionStatus } from './utils/transaction.js'

/** Ethereum's final block is at most 19 minutes old unless finality has stopped. */
const FINALITY_STOPPED_AFTER = 30 * 60

/** The status of an L1 transaction that has queued nothing, or not yet. */
export type UnqueuedStatus = Status<'waiting-for-l1', Tracked> | FailedStatus

export async function getL1Status(
  client: Client,
  parameters: TransactionParameters,
): Promise<UnqueuedStatus | Extract<TransactionStatus, { status: 'succeeded' }>> {
  const found = await getTransactionStatus(client, parameters)
  return found.status === 'waiting-for-block' ? { ...found, status: 'waiting-for-l1' } : found
}

/** Returns the status of an entry that the node does not know yet. `l1Block` has queued it. */
export async function waitingForFinality(
  client: Client,
  l2Client: Client,
  l1Block?: bigint,
): Promise<Status<'waiting-for-finality'>> {
  const [stall, latest, final, own] = await Promise.all([
    readStall(l2Client),
    getBlock(client),
    getBlock(client, { blockTag: 'finalized' }),
    l1Block === undefined ? undefined : getBlock(client, { blockNumber: l1Block }),
  ])
  const status = 'waiting-for-finality'
  if (stall) {
    const description = `It waits for L1's finality, and then for a rollup block. ${stall}`
    return { status, description, seconds: null }
  }
  const seconds = Number((own ?? latest).timestamp - final.timestamp)
  if (seconds <= 0) {
    const description = "Its L1 block is final, and it waits until the rollup's node has read it."
    return { status, description, seconds: null }
  }
  if (final.number === 0n) {
    const description = 'It waits until its L1 block is final. L1 has finalized no block yet.'
    return { status, description, seconds: null }
  }
  const age = Number(latest.timestamp - final.timestamp)
  if (age > FINALITY_STOPPED_AFTER) {
    const description =
      `It waits until its L1 block is final. L1's last final block is ${formatDuration(age)} ` +
      'old, so the wait is unknown.'
    return { status, description, seconds: null }
  }
  const description = `Its L1 block becomes final in about ${formatDuration(seconds)}.`
  return { status, description, seconds }
}

/** Returns the status of an entry that is final on L1, and in no rollup block. */
export async function waitingForBlock(l2Client: L2Client): Promise<Status<'waiting-for-block'>> {
  const status = 'waiting-for-block'
  const stall = await readStall(l2Client)
  if (stall) return { status, description: `It waits for a rollup block. ${stall}`, seconds: null }
  const seconds = Math.ceil(l2Client.chain.blockTime / 1000)
  return { status, description: 'The next rollup block with space includes it.', seconds }
}
