import { AndeError, type AndeErrorKind } from '@ande/sdk'
import {
  concat,
  decodeFunctionData,
  getAddress,
  parseAbi,
  size,
  toFunctionSelector,
  toHex,
} from 'viem'
import type { Address, Hex, TransactionReceipt } from 'viem'
import { expect } from 'vitest'
import type { Devnet, User } from '../../test-support/devnet.js'

/** Returns a value after asserting that it exists. */
export function present<value>(value: value | null | undefined): value {
  return value ?? expect.unreachable(`expected a value, but got ${value}`)
}

/** Asserts that an action fails with an error of this kind whose message matches. */
export async function expectFailure(
  action: Promise<unknown> | (() => unknown),
  kind: AndeErrorKind,
  message: RegExp,
): Promise<AndeError> {
  const outcome = (async () => (typeof action === 'function' ? action() : action))()
  const error = await outcome.then(
    () => 'the action succeeded',
    (error) => error,
  )
  expect(error).toBeInstanceOf(AndeError)
  expect({ kind: error.kind, message: error.message }).toEqual({
    kind,
    message: expect.stringMatching(message),
  })
  return error
}

const receiverAbi = parseAbi([
  'function receiveMessage(bytes32 id, bytes sender, bytes payload) returns (bytes4)',
])

/** A contract that rejects ether and messages until it is opened, and then logs its calldata. */
const RECEIVER = concat([
  '0x36600114600f57', // With one byte of calldata, jump to 0x0f.
  '0x5f546015575f5ffd', // If slot 0 is set, jump to 0x15, and otherwise revert.
  '0x5b60015f5500', // 0x0f: set slot 0.
  '0x5b365f5f37365fa0', // 0x15: log the calldata,
  `0x63${toFunctionSelector(receiverAbi[0]).slice(2)}60e01b5f5260205ff3`, // and return the selector.
])

export type Receiver = {
  address: Address
  open(): Promise<unknown>
  /** Returns the payload that the contract received in a transaction. */
  payloadIn(receipt: TransactionReceipt): Hex | undefined
}

export async function deployReceiver(
  devnet: Devnet,
  user: User,
  on: 'l1' | 'l2',
): Promise<Receiver> {
  const send = (request: { to?: Address; data: Hex }) =>
    on === 'l1'
      ? devnet.onL1(user.l1Wallet.sendTransaction(request))
      : devnet.onL2(user.l2Wallet.sendTransaction(request))
  const constructor = concat(['0x60', toHex(size(RECEIVER), { size: 1 }), '0x8060095f395ff3'])
  const { contractAddress } = await send({ data: concat([constructor, RECEIVER]) })
  const address = getAddress(contractAddress ?? '')
  return {
    address,
    open: () => send({ to: address, data: '0x01' }),
    payloadIn({ logs }) {
      const log = logs.find((log) => getAddress(log.address) === address)
      return log && decodeFunctionData({ abi: receiverAbi, data: log.data }).args[2]
    },
  }
}
