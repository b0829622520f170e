import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { chainFromDevnet, deposit, waitForDeposit, type AndeChain } from '@ande/sdk'
import { createPublicClient, createTestClient, createWalletClient, defineChain, http } from 'viem'
import { encodeAbiParameters, keccak256, parseEther, toHex } from 'viem'
import type { Address, Chain, Hash, Hex, HttpTransport, PrivateKeyAccount } from 'viem'
import type {
  JsonRpcAccount,
  PublicClient,
  TestClient,
  TransactionReceipt,
  WalletClient,
} from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { inject } from 'vitest'
import { andeBinary, BLOCK_TIME, repository } from './process.mjs'

type Node = { address: Address; rpc: string; ws: string; ops: string; pid: number; dir: string }
type Contracts = 'token' | 'consensus' | 'coordinator' | 'bridge' | 'rewards' | 'token_factory'

/** The content of `devnet.json`. */
export type Manifest = Record<Contracts, Address> & {
  sponsor?: Address
  l1_rpc: string
  l1_chain_id: number
  l2_chain_id: number
  lb_rpc: string | null
  validators: (Node & { id: number })[]
  attesters: Node[]
}

export type User = {
  address: Address
  privateKey: Hex
  account: PrivateKeyAccount
  l1Wallet: WalletClient<HttpTransport, Chain, PrivateKeyAccount>
  l2Wallet: WalletClient<HttpTransport, AndeChain, PrivateKeyAccount>
}

export type Funds = {
  /** Wei on L1, before the deposit. Defaults to 100 ether. */
  l1?: bigint
  /** Wei on the rollup. They come through the bridge, which takes a few seconds. */
  l2?: bigint
  stakeTokens?: bigint
  privateKey?: Hex
}

export type Devnet = {
  dir: string
  manifest: Manifest
  /** The rollup. Its RPC URL is that of the first validator. */
  chain: AndeChain
  l1Chain: Chain
  l1: PublicClient<HttpTransport, Chain>
  l2: PublicClient<HttpTransport, AndeChain>
  anvil: TestClient<'anvil', HttpTransport, Chain>
  /** Returns a new account. No two calls share a nonce, so tests can run concurrently. */
  newUser(funds?: Funds): Promise<User>
  /** Waits for an L1 transaction, and fails unless it succeeded. */
  onL1(hash: Hash | Promise<Hash>): Promise<TransactionReceipt>
  /** Waits for a rollup transaction, and fails unless it succeeded. */
  onL2(hash: Hash | Promise<Hash>): Promise<TransactionReceipt>
  /** Returns an L1 wallet that sends as any account, with ether for its gas. */
  impersonate(address: Address): Promise<WalletClient<HttpTransport, Chain, JsonRpcAccount>>
  /** Moves the clock of L1 by some days and an hour, which passes a deadline of whole days. */
  skipDays(days: number): Promise<void>
  /** Runs `ande` and returns its standard output. */
  cli(...args: string[]): Promise<string>
}

/** Returns the devnet that all live tests share. Tests must not stop it or move its clock. */
export function sharedDevnet(): Devnet {
  return attachDevnet(inject('devnetDir'))
}

/** Connects to the devnet in `dir`, such as one that `startDevnet` has started. */
export function attachDevnet(dir: string): Devnet {
  const manifest: Manifest = JSON.parse(readFileSync(join(dir, 'devnet.json'), 'utf8'))
  // Behind the load balancer, a read could reach a node that lacks the previous write.
  const chain = chainFromDevnet(
    { ...manifest, lb_rpc: null, lb_ws: null },
    { blockTime: BLOCK_TIME },
  )
  const l1Chain: Chain = defineChain({
    id: manifest.l1_chain_id,
    name: 'Devnet L1',
    blockTime: 1_000,
    nativeCurrency: chain.nativeCurrency,
    rpcUrls: { default: { http: [manifest.l1_rpc] } },
  })
  const transport = http(undefined, { timeout: 60_000 })
  const l1 = createPublicClient({ chain: l1Chain, transport })
  const l2 = createPublicClient({ chain, transport })
  const anvil = createTestClient({ mode: 'anvil', chain: l1Chain, transport })

  async function newUser(funds: Funds = {}): Promise<User> {
    const { privateKey = newKey() } = funds
    const account = privateKeyToAccount(privateKey)
    const { address } = account
    const l1Wallet = createWalletClient({ account, chain: l1Chain, transport })
    const l2Wallet = createWalletClient({ account, chain, transport })
    await anvil.setBalance({ address, value: funds.l1 ?? parseEther('100') })
    if (funds.stakeTokens) {
      // OpenZeppelin's ERC-20 keeps the balances in slot 0.
      const key = encodeAbiParameters([{ type: 'address' }, { type: 'uint256' }], [address, 0n])
      const value = toHex(funds.stakeTokens, { size: 32 })
      await anvil.setStorageAt({ address: manifest.token, index: keccak256(key), value })
    }
    if (funds.l2) {
      const hash = await deposit(l1Wallet, { l2Client: l2, amount: funds.l2 })
      const { status, description } = await waitForDeposit(l1, { l2Client: l2, hash })
      if (status !== 'delivered') throw new Error(description)
    }
    return { address, privateKey, account, l1Wallet, l2Wallet }
  }

  async function impersonate(address: Address) {
    await anvil.impersonateAccount({ address })
    if (!(await l1.getBalance({ address })))
      await anvil.setBalance({ address, value: parseEther('1') })
    return createWalletClient({ account: address, chain: l1Chain, transport })
  }

  async function skipDays(days: number): Promise<void> {
    const { timestamp } = await l1.getBlock()
    await anvil.setNextBlockTimestamp({ timestamp: timestamp + BigInt(days * 86_400 + 3_600) })
    await anvil.mine({ blocks: 1 })
  }

  const succeeded = (client: typeof l1 | typeof l2) => async (hash: Hash | Promise<Hash>) => {
    const receipt = await client.waitForTransactionReceipt({ hash: await hash })
    if (receipt.status !== 'success') throw new Error(`${receipt.transactionHash} reverted`)
    return receipt
  }
  const cli = async (...args: string[]) =>
    (await promisify(execFile)(andeBinary, args, { cwd: repository })).stdout

  const [onL1, onL2] = [succeeded(l1), succeeded(l2)]
  return {
    dir,
    manifest,
    chain,
    l1Chain,
    l1,
    l2,
    anvil,
    newUser,
    onL1,
    onL2,
    impersonate,
    skipDays,
    cli,
  }
}

/** Returns a new key. The shared devnet's proposers leave out the transactions of a censored key. */
export function newKey({ censored = false } = {}): Hex {
  for (;;) {
    const key = generatePrivateKey()
    if (/^0xce/i.test(privateKeyToAccount(key).address) === censored) return key
  }
}
