import type { Chain, Client, EIP1193RequestFn } from 'viem'
import { verifyHash as verifyWithViem } from 'viem/actions'
import { isRevert } from './errors.js'

/**
 * Verifies a signature as viem does, but throws if the endpoint or the light client fails a call.
 * viem takes any such failure for an invalid signature.
 */
export const verifyHash: NonNullable<Chain['verifyHash']> = async (client, parameters) => {
  const failures: unknown[] = []
  const request: EIP1193RequestFn = (call, options) =>
    client.request<never>(call as never, options).catch((error: unknown) => {
      if (!isRevert(error)) failures.push(error)
      throw error
    })
  const chain = { ...(parameters.chain ?? client.chain), verifyHash: undefined } as Chain
  const isValid = await verifyWithViem({ ...client, request } as Client, { ...parameters, chain })
  if (!isValid && failures.length > 0) throw failures[0]
  return isValid
}
