import type { Address, Client } from 'viem'
import { getCode } from 'viem/actions'

/** Returns whether an account is a contract wallet, such as a Safe. */
export async function isContract(client: Client, address: Address): Promise<boolean> {
  const code = await getCode(client, { address })
  // Code that starts with 0xef is an EIP-7702 delegation, and that account has a key.
  return Boolean(code && !code.startsWith('0xef'))
}
