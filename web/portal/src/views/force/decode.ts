import {
  getAddress,
  hexToBytes,
  isHex,
  keccak256,
  parseTransaction,
  recoverTransactionAddress,
  size,
} from 'viem'
import type { Address, Hash, Hex, TransactionSerialized } from 'viem'
import { GWEI, amount, count } from '../../format.ts'
import { Problem } from '../../problem.ts'

/** The limit of the forced queue. */
const MAX_BYTES = 32_768
/** The highest gas limit of a transaction from Osaka on (EIP-7825). */
const MAX_GAS = 2n ** 24n

/** The fields of a signed transaction that a user should check. */
export type Decoded = {
  raw: Hex
  hash: Hash
  from: Address
  /** Is absent if the transaction creates a contract. */
  to?: Address
  value: bigint
  nonce: number
  gas: bigint
  maxFeePerGas: bigint
  data: Hex
  /** The gas for its access list and its authorizations. */
  listGas: number
  /** Whether it hands control of an account to a contract (EIP-7702). */
  delegates: boolean
}

async function parse(raw: Hex) {
  try {
    const serializedTransaction = raw as TransactionSerialized
    const from = await recoverTransactionAddress({ serializedTransaction })
    return { ...parseTransaction(raw), from }
  } catch {
    return undefined
  }
}

/** Decodes a pasted transaction. The queue keeps its fee for any bytes, so this is strict. */
export async function decodeSigned(text: string, chainId: number): Promise<Decoded> {
  const raw = text.replace(/\s+/g, '') as Hex
  if (isHex(raw) && size(raw) > MAX_BYTES) {
    const remedy = `The queue takes at most ${count(MAX_BYTES)} bytes. Sign one with less data.`
    throw new Problem('The transaction is too large', remedy)
  }
  const parsed = isHex(raw) && raw.length % 2 === 0 && (await parse(raw))
  if (!parsed) {
    throw new Problem(
      'This is not a signed transaction',
      'Paste the whole signed transaction, which begins with 0x. Its hash is not enough. Never paste a private key.',
    )
  }
  if (parsed.chainId !== chainId) {
    const signedFor = parsed.chainId ? `chain ID ${parsed.chainId}` : 'no chain ID'
    const remedy = `It names ${signedFor}. Sign it again for chain ID ${chainId}.`
    throw new Problem('The transaction is for another chain', remedy)
  }
  if (parsed.type === 'eip4844') {
    throw new Problem('The rollup takes no blob transactions', 'Sign an ordinary transaction.')
  }
  const accesses = (parsed.accessList ?? []).map((it) => 2_400 + 1_900 * it.storageKeys.length)
  const authorizations = 25_000 * (parsed.authorizationList?.length ?? 0)
  return {
    raw,
    hash: keccak256(raw),
    from: parsed.from,
    to: parsed.to ? getAddress(parsed.to) : undefined,
    value: parsed.value ?? 0n,
    nonce: parsed.nonce ?? 0,
    gas: parsed.gas ?? 0n,
    maxFeePerGas: parsed.maxFeePerGas ?? parsed.gasPrice ?? 0n,
    data: parsed.data ?? '0x',
    listGas: accesses.reduce((sum, gas) => sum + gas, authorizations),
    delegates: parsed.type === 'eip7702',
  }
}

/** What the rollup says about a transaction and its sender. */
export type Outlook = {
  nonce: number
  balance: bigint
  baseFee: bigint
  /** The gas limit of a block. */
  blockGas: bigint
  /** The hard fork in force. */
  fork: string | null
}

/** Returns the reason why a block would skip a transaction that has not executed, and the remedy. */
export function skipReason(transaction: Decoded, outlook: Outlook): string | undefined {
  const { nonce, value, gas, maxFeePerGas } = transaction
  if (nonce < outlook.nonce) {
    return `The sender has already used nonce ${nonce}. Check what that transaction did before you sign another.`
  }
  const { fork, blockGas } = outlook
  const least = leastGas(transaction, fork !== 'cancun')
  const isCapped = fork !== 'cancun' && fork !== 'prague' && MAX_GAS < blockGas
  const most = isCapped ? MAX_GAS : blockGas
  const fault = [
    nonce > outlook.nonce && `The sender's next nonce is ${outlook.nonce}, not ${nonce}.`,
    outlook.balance < value + gas * maxFeePerGas && 'The sender cannot pay for it.',
    gas < least && `It needs a gas limit of at least ${count(least)}.`,
    gas > most && `Its gas limit is above ${count(most)}.`,
    maxFeePerGas < outlook.baseFee &&
      `Its maximum fee is below the base fee of ${amount(outlook.baseFee, GWEI)}.`,
  ].find(Boolean)
  return fault ? `${fault} Correct it and sign again, or you pay the fee for nothing.` : undefined
}

/** Returns a transaction's intrinsic gas, or the floor for its data (EIP-7623) if that is higher. */
function leastGas({ to, data, listGas }: Decoded, hasFloor: boolean): bigint {
  const bytes = hexToBytes(data)
  const tokens = bytes.reduce((sum, byte) => sum + (byte ? 4 : 1), 0)
  const creation = to ? 0 : 32_000 + 2 * Math.ceil(bytes.length / 32)
  return BigInt(21_000 + Math.max(4 * tokens + creation + listGas, hasFloor ? 10 * tokens : 0))
}
