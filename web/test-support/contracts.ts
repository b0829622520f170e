import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { poolFactoryAbi, poolFactoryAddress, tokenAbi } from '@ande/sdk'
import {
  concat,
  getAddress,
  parseEther,
  parseEventLogs,
  size,
  stringToHex,
  toHex,
  zeroHash,
} from 'viem'
import type { Address, Hex } from 'viem'
import type { Devnet, User } from './devnet.js'
import { repository } from './process.mjs'

const DETERMINISTIC_DEPLOYER = '0x4e59b44847b379578588920cA78FbF26c0B4956C'
/** The storage slots in which OpenZeppelin's ERC-20 keeps its texts. */
const [NAME_SLOT, SYMBOL_SLOT] = [3, 4]

function bytecodeOf(name: string): Hex {
  const file = join(repository, `crates/base/contracts/abi/${name}.json`)
  return JSON.parse(readFileSync(file, 'utf8')).bytecode
}

/** Deploys an ERC-20 token on L1 and gives `owner` a million. A text has at most 31 bytes. */
export async function deployToken(
  devnet: Devnet,
  owner: User,
  { name = 'Test Token', symbol = 'TEST' }: { name?: string; symbol?: string } = {},
): Promise<Address> {
  const { contractAddress } = await devnet.onL1(
    owner.l1Wallet.deployContract({
      abi: tokenAbi,
      bytecode: bytecodeOf('AndeToken'),
      args: [owner.address, parseEther('1000000')],
    }),
  )
  const address = getAddress(contractAddress ?? '')
  for (const [index, text] of [
    [NAME_SLOT, name],
    [SYMBOL_SLOT, symbol],
  ] as const) {
    const length = toHex(2 * size(stringToHex(text)), { size: 1 })
    const value = concat([stringToHex(text, { size: 31 }), length])
    await devnet.anvil.setStorageAt({ address, index, value })
  }
  return address
}

/** Creates an open pool, as `ande pool create` does. `operator` needs `bond` in stake tokens. */
export async function createPool(
  devnet: Devnet,
  operator: User,
  { bond = parseEther('1000'), term = 30n * 86_400n, commissionBps = 500n } = {},
): Promise<Address> {
  const { l1, manifest, onL1 } = devnet
  const wallet = operator.l1Wallet
  const hasFactory = () => l1.getCode({ address: poolFactoryAddress, blockTag: 'pending' })
  if (!(await hasFactory())) {
    const data = concat([zeroHash, bytecodeOf('AndePoolFactory')])
    await onL1(wallet.sendTransaction({ to: DETERMINISTIC_DEPLOYER, data })).catch(
      async (error) => {
        // Another test may have deployed the factory in the meantime.
        if (!(await hasFactory())) throw error
      },
    )
  }
  const token = { address: manifest.token, abi: tokenAbi }
  await onL1(
    wallet.writeContract({ ...token, functionName: 'approve', args: [poolFactoryAddress, bond] }),
  )
  const { logs } = await onL1(
    wallet.writeContract({
      address: poolFactoryAddress,
      abi: poolFactoryAbi,
      functionName: 'create',
      args: [manifest.consensus, bond, term, commissionBps],
    }),
  )
  return getAddress(parseEventLogs({ abi: poolFactoryAbi, logs })[0]?.args.pool ?? '')
}
