import { type Address, type Client, erc20Abi } from 'viem'
import { getBalance, readContract } from 'viem/actions'
import { type Unit, exactAmount, plain } from './format.ts'
import { Problem } from './problem.ts'

/** Reads an account's balance of a token, or of ether without one. */
export function balanceOf(client: Client, account: Address, token?: Address): Promise<bigint> {
  return token
    ? readContract(client, {
        address: token,
        abi: erc20Abi,
        functionName: 'balanceOf',
        args: [account],
      })
    : getBalance(client, { address: account })
}

/** Rejects an amount above the balance. `place` names the chain. */
export function requireBalance(balance: bigint, needed: bigint, unit: Unit, place: string): void {
  if (balance >= needed) return
  throw new Problem(
    `Not enough ${plain(unit.symbol, 24)}`,
    `This needs ${exactAmount(needed, unit)}, and you have ${exactAmount(balance, unit)} on ${place}. ` +
      'Enter a smaller amount, or add funds to the account. Keep some ETH for gas.',
  )
}
