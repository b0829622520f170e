import { erc20Abi, formatEther, zeroHash } from 'viem'
import type { Account, Address, Chain, Client, Hash, Transport } from 'viem'
import { parseAccount } from 'viem/accounts'
import { estimateGas, getBalance, getBlock, getChainId, sendTransaction } from 'viem/actions'
import { AndeError, explainError } from '../errors.js'
import { contractAt, ethCall, unlessReverted, type Call } from './contract.js'
import { confirmTransaction } from './transaction.js'
import { validAddress } from './validate.js'

/**
 * Returns the gas to add to an estimate. Another user's transaction can make ours write further
 * storage slots, for example by entering the forced queue first. Unused gas is not charged.
 */
type GasMargin = (client: Client) => Promise<bigint>

const rollupMargin: GasMargin = () => Promise.resolve(100_000n)

/**
 * The margins of a node's own L1 transactions (`spare_gas` in Rust), which also cover the launch of
 * the chain. Blocks have an access list since Amsterdam, which makes new state far more expensive.
 */
const l1Margin: GasMargin = async (client) => {
  const block = await getBlock(client)
  return 'blockAccessListHash' in block && block.blockAccessListHash ? 1_500_000n : 300_000n
}

/** A client that can send transactions. */
export type SendingClient = Client<Transport, Chain | undefined, Account | undefined>

export type AccountParameter = {
  /** The sender. Defaults to the client's account. */
  account?: Account | Address
  maxFeePerGas?: bigint
  maxPriorityFeePerGas?: bigint
}

export type ApprovalParameter = {
  /** Is called before the wallet is asked for an ERC-20 approval, which is a separate transaction. */
  onApproval?: (approval: { token: Address; spender: Address; amount: bigint }) => void
}

/** An account on a verified chain. */
export type Sender = {
  address: Address
  /** Simulates a call, so that a revert costs nothing and is explained, and then sends it. */
  send(call: Call): Promise<Hash>
  /** Checks the token balance, and approves exactly `amount` unless the allowance covers it. */
  approve(token: Address, spender: Address, amount: bigint): Promise<void>
}

/** Runs `action` on L1 after checking the client's account and network, and explains any error. */
export function withSender<result>(
  client: SendingClient,
  l1ChainId: number | undefined,
  parameters: AccountParameter & ApprovalParameter,
  action: (sender: Sender) => Promise<result>,
): Promise<result> {
  return run(client, l1Margin, l1ChainId, parameters, action)
}

/** Like `withSender`, on the rollup. */
export function withRollupSender<result>(
  client: SendingClient,
  chainId: number,
  parameters: AccountParameter & ApprovalParameter,
  action: (sender: Sender) => Promise<result>,
): Promise<result> {
  return run(client, rollupMargin, chainId, parameters, action)
}

async function run<result>(
  client: SendingClient,
  margin: GasMargin,
  chainId: number | undefined,
  parameters: AccountParameter & ApprovalParameter,
  action: (sender: Sender) => Promise<result>,
): Promise<result> {
  try {
    const given = parameters.account ?? client.account
    if (!given || !client.chain) {
      const message = 'Sending needs a client with a chain and an account. Set both on the client.'
      throw new AndeError('invalid-input', message)
    }
    if (chainId === undefined) {
      const message = 'The chain definition names no L1. Define the chain from network.json.'
      throw new AndeError('missing-contract', message)
    }
    const connected = client.chain.id === chainId ? await getChainId(client) : client.chain.id
    if (connected !== chainId) {
      throw new AndeError(
        'wrong-chain',
        `The wallet is on chain ${connected}. Switch it to chain ${chainId} and try again.`,
      )
    }
    return await action(senderOf(client, margin, parseAccount(given), parameters))
  } catch (error) {
    throw explainError(error)
  }
}

function senderOf(
  client: SendingClient,
  margin: GasMargin,
  account: Account,
  { onApproval, maxFeePerGas, maxPriorityFeePerGas }: AccountParameter & ApprovalParameter,
): Sender {
  const address = validAddress('account', account.address)

  async function send(call: Call): Promise<Hash> {
    if (call.value) await requireEther(client, address, call.value)
    return simulateAndSend(call).catch(async (error: unknown) => {
      if (explainError(error).kind !== 'insufficient-funds') throw error
      throw tooLittleEther(client, address, await getBalance(client, { address }), call.value)
    })
  }

  async function simulateAndSend(call: Call): Promise<Hash> {
    await ethCall(client, { ...call, from: address })
    const gas =
      call.gas ??
      (await estimateGas(client, { ...call, account: address })) + (await margin(client))
    const fees = { maxFeePerGas, maxPriorityFeePerGas }
    return sendTransaction(client, { ...call, ...fees, gas, account, chain: client.chain })
  }

  async function approve(token: Address, spender: Address, amount: bigint): Promise<void> {
    const erc20 = contractAt(client, erc20Abi, token)
    requireTokens(address, await erc20.read('balanceOf', address), amount)
    const allowance = await erc20.read('allowance', address, spender)
    if (allowance >= amount) return
    // USDT rejects a change from one nonzero allowance to another, and BNB an approval of zero.
    const direct = { ...erc20.encode('approve', spender, amount), from: address }
    const returned = allowance ? await unlessReverted(ethCall(client, direct)) : '0x'
    const isRefused = returned === null || returned === zeroHash
    for (const value of isRefused ? [0n, amount] : [amount]) {
      onApproval?.({ token, spender, amount: value })
      // After a timeout the approval could still land, and nobody would send the next transaction.
      await confirmTransaction(client, {
        hash: await send(erc20.encode('approve', spender, value)),
      })
    }
  }

  return { address, send, approve }
}

export async function requireEther(client: Client, address: Address, value: bigint): Promise<void> {
  const balance = await getBalance(client, { address })
  if (balance < value) throw tooLittleEther(client, address, balance, value)
}

function tooLittleEther(client: Client, address: Address, balance: bigint, value = 0n): AndeError {
  const has = `${address} has ${formatEther(balance)} ETH on ${client.chain?.name ?? 'this chain'}`
  const message = value
    ? `${has}, but needs ${formatEther(value)} ETH plus gas. Use a lower amount, or add ether to the account.`
    : `${has}, which does not cover the gas. Add ether to the account.`
  return new AndeError('insufficient-funds', message)
}

export function requireTokens(owner: Address, balance: bigint, amount: bigint): void {
  if (balance >= amount) return
  throw new AndeError(
    'insufficient-funds',
    `${owner} has too few tokens: ${balance} of ${amount} in the smallest unit. Use a lower amount.`,
  )
}
