import { zeroAddress, type Address, type Hash } from 'viem'
import { checkAcceptsEther, checkRecipient, checkRoute, ENDED } from '../bridge/checks.js'
import type { ForceParameter } from '../bridge/checks.js'
import { bridgeOf } from '../bridge/state.js'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { readCapabilities, readCondition } from '../compat/bridge.js'
import { AndeError } from '../errors.js'
import { gateAbi } from '../generated/abis.js'
import { contractAt, unlessReverted } from '../utils/contract.js'
import { withRollupSender, type AccountParameter } from '../utils/sender.js'
import { validAddress } from '../utils/validate.js'

/** Returns the L1 account that a rollup account has named for its exit, or `null`. */
export async function getExitRecipient(
  client: L2Client,
  { address }: { address: Address },
): Promise<Address | null> {
  const gate = contractAt(client, gateAbi, gateAddress)
  const named = await unlessReverted(gate.read('exitRecipient', validAddress('address', address)))
  return named === zeroAddress ? null : named
}

export type SetExitRecipientParameters = AccountParameter &
  ForceParameter & {
    l1Client: L1Client
    /** An account on L1 that can receive ether, or `null` to name none. */
    recipient: Address | null
  }

/**
 * Names the L1 account that receives the sender's ether, WETH and tokens if the bridge ends. A
 * contract has no other exit. The choice counts once the exit block includes it.
 */
export function setExitRecipient(
  client: L2Client,
  parameters: SetExitRecipientParameters,
): Promise<Hash> {
  const { l1Client, recipient, force } = parameters
  return withRollupSender(client, client.chain.id, parameters, async (sender) => {
    const to = recipient === null ? zeroAddress : validAddress('recipient', recipient)
    const bridge = bridgeOf(l1Client, client.chain).address
    await checkRoute(l1Client, client, bridge, force)
    if (!(await readCapabilities(l1Client, bridge)).hasAdmin) {
      const message = 'This bridge has no exit recipients. Keep the funds in an account with a key.'
      throw new AndeError('not-possible', message)
    }
    if ((await readCondition(l1Client, bridge)).hasEnded) throw new AndeError('not-possible', ENDED)
    if (recipient !== null && !force) {
      await checkRecipient(client, l1Client, to)
      // The bridge can be empty, and an account that rejects ether also rejects a call without any.
      await checkAcceptsEther(l1Client, { from: bridge, to, value: 0n })
    }
    return sender.send(contractAt(client, gateAbi, gateAddress).encode('setExitRecipient', to))
  })
}
