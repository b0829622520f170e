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
    delegates: parsed.type === 'eip7702',
  }
}

/** What the rollup says about a transaction and its sender. */
export type Outlook = {
  nonce: number
  balance: bigint
  baseFee: bigint
  /** The highest gas limit that a block can hold. */
  maxGas: bigint
}

/** Returns the reason why a block would skip a transaction that has not executed, and the remedy. */
export function skipReason(transaction: Decoded, outlook: Outlook): string | undefined {
  const { nonce, value, gas, maxFeePerGas } = transaction
  if (nonce < outlook.nonce) {
    return `The sender has already used nonce ${nonce}. Check what that transaction did before you sign another.`
  }
  const least = leastGas(transaction)
  const fault = [
    nonce > outlook.nonce && `The sender's next nonce is ${outlook.nonce}, not ${nonce}.`,
    outlook.balance < value + gas * maxFeePerGas && 'The sender cannot pay for it.',
    gas < least && `It needs a gas limit of at least ${count(least)}.`,
    gas > outlook.maxGas && `Its gas limit is above ${count(outlook.maxGas)}.`,
    maxFeePerGas < outlook.baseFee &&
      `Its maximum fee is below the base fee of ${amount(outlook.baseFee, GWEI)}.`,
  ].find(Boolean)
  return fault ? `${fault} Correct it and sign again, or you pay the fee for nothing.` : undefined
}

/** Returns the gas that a transaction needs under every fork before any code runs. */
function leastGas({ to, data }: Decoded): bigint {
  const calldata = hexToBytes(data).reduce((gas, byte) => gas + (byte ? 16 : 4), 0)
  return BigInt((to ? 21_000 : 53_000) + calldata)
}
