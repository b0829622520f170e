import type { Address, Hash } from 'viem'
import { bridgeOf, type TargetChainParameter } from '../bridge/state.js'
import type { L1Client } from '../chain.js'
import { readCapabilities, readCondition } from '../compat/bridge.js'
import { AndeError } from '../errors.js'
import { chainTime } from '../utils/contract.js'
import { withSender, type AccountParameter, type SendingClient } from '../utils/sender.js'
import type { Status } from '../utils/status.js'
import { formatDate } from '../utils/text.js'

const NO_EXIT = 'This bridge cannot end, and has no exit. Withdraw your funds in the normal way.'

/** The rollup block whose state an exit pays. Everything after this block is disregarded. */
type ExitState = { blockNumber: bigint; stateRoot: Hash }

export type ExitStatus =
  | Status<'unused' | 'moved' | 'no-exit'>
  | Status<'operating' | 'ready-to-end', ExitState & { endsAt: number }>
  | Status<'ended', ExitState>

/** Says whether holders can leave a dead chain through the exit, or from when. It needs only L1. */
export async function getExitStatus(
  client: L1Client,
  { targetChain }: TargetChainParameter,
): Promise<ExitStatus> {
  const { address, read } = bridgeOf(client, targetChain)
  const { hasEnded, hasMoved } = await readCondition(client, address)
  if (hasMoved) {
    const description = 'A successor has taken the bridge over, so there is no exit.'
    return { status: 'moved', description, seconds: null }
  }
  if (!(await readCapabilities(client, address)).hasExit) {
    return { status: 'no-exit', description: NO_EXIT, seconds: null }
  }
  const [now, due, [blockNumber, stateRoot]] = await Promise.all([
    chainTime(client),
    read('endsAt'),
    read('exitState'),
  ])
  const [state, endsAt] = [{ blockNumber, stateRoot, seconds: null }, Number(due)]
  if (hasEnded) {
    const description = `The bridge has ended. It pays the balances of block ${blockNumber}.`
    return { status: 'ended', description, ...state }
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

/** Rejects a bridge that has no exit. */
export async function requireExit(client: L1Client, bridge: Address): Promise<void> {
  if ((await readCapabilities(client, bridge)).hasExit) return
  throw new AndeError('not-possible', NO_EXIT)
}

export type EndBridgeParameters = AccountParameter & TargetChainParameter

/** Ends the bridge permanently and opens the exit. Anyone may do so in the status `ready-to-end`. */
export function endBridge(client: SendingClient, parameters: EndBridgeParameters): Promise<Hash> {
  const { targetChain } = parameters
  return withSender(client, targetChain.sourceId, parameters, async (sender) => {
    const bridge = bridgeOf(client, targetChain)
    await requireExit(client, bridge.address)
    return sender.send(bridge.encode('end'))
  })
}
