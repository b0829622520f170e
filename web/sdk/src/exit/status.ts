import type { Hash } from 'viem'
import { bridgeOf, type TargetChainParameter } from '../bridge/state.js'
import type { L1Client } from '../chain.js'
import { chainTime } from '../utils/contract.js'
import { withSender, type AccountParameter, type SendingClient } from '../utils/sender.js'
import type { Status } from '../utils/status.js'
import { formatDate } from '../utils/text.js'

/** The rollup block whose state an exit pays. Everything after this block is disregarded. */
type ExitState = { blockNumber: bigint; stateRoot: Hash }

export type ExitStatus =
  | Status<'unused' | 'moved'>
  | Status<'operating' | 'ready-to-end', ExitState & { endsAt: number }>
  | Status<'ended', ExitState>

/** Says whether holders can leave a dead chain through the exit, or from when. It needs only L1. */
export async function getExitStatus(
  client: L1Client,
  { targetChain }: TargetChainParameter,
): Promise<ExitStatus> {
  const { read } = bridgeOf(client, targetChain)
  const [now, due, hasEnded, hasMoved, [blockNumber, stateRoot]] = await Promise.all([
    chainTime(client),
    read('endsAt'),
    read('hasEnded'),
    read('hasMoved'),
    read('exitState'),
  ])
  const [state, endsAt] = [{ blockNumber, stateRoot, seconds: null }, Number(due)]
  if (hasEnded) {
    const description = `The bridge has ended. It pays the balances of block ${blockNumber}.`
    return { status: 'ended', description, ...state }
  }
  if (hasMoved) {
    const description = 'A successor has taken the bridge over, so there is no exit.'
    return { status: 'moved', description, seconds: null }
  }
  if (endsAt === 0) {
    return { status: 'unused', description: 'The bridge has had no deposit.', seconds: null }
  }
  if (endsAt <= now) {
    const description = `Anyone can end the bridge, which disregards all blocks after ${blockNumber}.`
    return { status: 'ready-to-end', description, ...state, endsAt }
  }
  const description = `If no further root is recorded, anyone can end the bridge from ${formatDate(endsAt)}.`
  return { status: 'operating', description, ...state, endsAt, seconds: endsAt - now }
}

export type EndBridgeParameters = AccountParameter & TargetChainParameter

/** Ends the bridge permanently and opens the exit. Anyone may do so in the status `ready-to-end`. */
export function endBridge(client: SendingClient, parameters: EndBridgeParameters): Promise<Hash> {
  const { targetChain } = parameters
  return withSender(client, targetChain.sourceId, parameters, (sender) =>
    sender.send(bridgeOf(client, targetChain).encode('end')),
  )
}
