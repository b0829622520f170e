import { erc20Abi, formatEther, type Address, type Hash } from 'viem'
import { gateAddress, type L1Client, type L2Client } from '../chain.js'
import { AndeError } from '../errors.js'
import { gateAbi, tokenGateAbi } from '../generated/abis.js'
import { contractAt, ethCall, unlessReverted } from '../utils/contract.js'
import { requireTokens, withRollupSender } from '../utils/sender.js'
import { validAddress, validAmount } from '../utils/validate.js'
import { checkAcceptsEther, checkRecipient, checkRoute, checkTokenRecipient } from './checks.js'
import { checkWithdrawal, unsafe } from './checks.js'
import type { TransferParameters } from './deposit.js'
import { bridgeOf, getBridgeState } from './state.js'
import { usablePair, type PairAddresses } from './tokens.js'

/**
 * A gas limit that suffices for any message number. An estimate holds only for the next number,
 * which another transaction may take first.
 */
export const WITHDRAWAL_GAS = 1_000_000n

export type WithdrawParameters = TransferParameters & { l1Client: L1Client }

/** Starts a withdrawal of ether or tokens to L1. After the delay, `claimWithdrawal` completes it. */
export function withdraw(client: L2Client, parameters: WithdrawParameters): Promise<Hash> {
  const { l1Client, token, force } = parameters
  const targetChain = client.chain
  return withRollupSender(client, targetChain.id, parameters, async (sender) => {
    const amount = validAmount('amount', parameters.amount)
    const to = validAddress('to', parameters.to ?? sender.address)
    const bridge = bridgeOf(l1Client, targetChain).address
    await checkRoute(l1Client, client, bridge, force)
    const state = await getBridgeState(l1Client, { targetChain })
    checkWithdrawal(state, force)
    if (!force) await checkRecipient(client, l1Client, to)

    if (token === undefined) {
      if (amount > state.balance) {
        const message = `The bridge holds only ${formatEther(state.balance)} ETH. Withdraw less.`
        throw new AndeError('not-possible', message)
      }
      if (!force) await checkAcceptsEther(l1Client, { from: bridge, to, value: amount })
      const call = contractAt(client, gateAbi, gateAddress).encode('withdraw', to)
      return sender.send({ ...call, value: amount, gas: WITHDRAWAL_GAS })
    }
    const pair = await usablePair(l1Client, { l2Client: client, token })
    const l2Token = contractAt(client, tokenGateAbi, pair.l2Token)
    requireTokens(sender.address, await l2Token.read('balanceOf', sender.address), amount)
    if (!force) {
      checkTokenRecipient(to, [pair.l1Token, pair.tokenBridge, pair.l2Token, bridge, gateAddress])
      await checkTokenPays(l1Client, pair, to, amount)
    }
    return sender.send({ ...l2Token.encode('withdraw', to, amount), gas: WITHDRAWAL_GAS })
  })
}

/** The rollup burns the tokens at once, so the payment on L1 is simulated first. */
async function checkTokenPays(
  l1Client: L1Client,
  { l1Token, tokenBridge }: PairAddresses,
  to: Address,
  amount: bigint,
): Promise<void> {
  const transfer = contractAt(l1Client, erc20Abi, l1Token).encode('transfer', to, amount)
  const result = await unlessReverted(ethCall(l1Client, { ...transfer, from: tokenBridge }))
  // Some tokens return nothing, and some return false instead of reverting.
  if (result === null || /^0x0+$/.test(result)) {
    throw unsafe(`The token rejects this transfer to ${to} on L1. Choose another recipient.`)
  }
}
