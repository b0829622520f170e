import { type Address, formatUnits, getAddress, isAddress, parseUnits } from 'viem'
import { Problem } from './problem.ts'

/** Ether or a token, as far as amounts are concerned. */
export type Unit = { symbol: string; decimals: number }

export const ETHER: Unit = { symbol: 'ETH', decimals: 18 }
export const GWEI: Unit = { symbol: 'gwei', decimals: 9 }

const SIGNIFICANT_DECIMALS = 4

/** Removes control and direction characters from untrusted text, and limits its length. */
export function plain(text: string, maxLength: number): string {
  const characters = [...text.slice(0, 4 * maxLength).replace(/[\p{Cc}\p{Cf}]/gu, '')]
  if (characters.length <= maxLength) return characters.join('')
  return `${characters.slice(0, maxLength - 1).join('')}…`
}

export function count(value: number | bigint): string {
  return value.toLocaleString('en-US')
}

export function plural(value: number | bigint, noun: string): string {
  return `${count(value)} ${noun}${Number(value) === 1 ? '' : 's'}`
}

export function percent(fraction: number): string {
  return fraction.toLocaleString('en-US', { style: 'percent', maximumFractionDigits: 2 })
}

/** Formats an amount with its symbol. Rounds down, so that a balance is never overstated. */
export function amount(value: bigint, unit: Unit): string {
  const [whole = '0', fraction = ''] = formatUnits(value, unit.decimals).split('.')
  const leadingZeros = whole === '0' ? Math.max(0, fraction.search(/[1-9]/)) : 0
  const shown = fraction.slice(0, leadingZeros + SIGNIFICANT_DECIMALS).replace(/0+$/, '')
  return `${count(BigInt(whole))}${shown && `.${shown}`} ${plain(unit.symbol, 24)}`
}

/** Formats an amount with all of its decimals. */
export function exactAmount(value: bigint, unit: Unit): string {
  return `${formatUnits(value, unit.decimals)} ${plain(unit.symbol, 24)}`
}

/** Parses a positive amount with a decimal point or a decimal comma. */
export function parseAmount(text: string, unit: Unit): bigint {
  if (/^[1-9]\d{0,2},\d{3}$/.test(text.trim())) {
    throw new Problem(
      'The amount is ambiguous',
      'This comma could separate thousands. Enter the number without it, or add a 0 at the end if it is a decimal comma.',
    )
  }
  const digits = text.trim().replace(',', '.')
  if (digits.length > 80 || !/^(\d+\.?\d*|\.\d+)$/.test(digits)) {
    throw new Problem(
      'The amount is not a number',
      'Enter digits and at most one point or comma, such as 0.5.',
    )
  }
  if ((digits.split('.')[1] ?? '').length > unit.decimals) {
    throw new Problem('The amount is too precise', `Use at most ${unit.decimals} decimal places.`)
  }
  const value = parseUnits(digits, unit.decimals)
  if (value === 0n) throw new Problem('The amount is zero', 'Enter an amount above zero.')
  return value
}

/** Formats seconds in the largest unit that fits at least twice. */
export function duration(seconds: number): string {
  const units = { day: 86_400, hour: 3600, minute: 60 }
  const [name, size] = Object.entries(units).find(([, it]) => seconds >= 2 * it) ?? ['second', 1]
  return plural(Math.round(seconds / size), name)
}

/** Formats Unix seconds in the user's time zone. */
export function date(seconds: number | bigint): string {
  const style = { dateStyle: 'medium', timeStyle: 'short' } as const
  return new Date(Number(seconds) * 1000).toLocaleString('en-GB', style)
}

export function shortHex(hex: string): string {
  return `${hex.slice(0, 6)}…${hex.slice(-4)}`
}

/** Parses an address. `name` begins a sentence, as in "The recipient". */
export function parseAddress(text: string, name: string): Address {
  const address = text.trim()
  if (isAddress(address)) return getAddress(address)
  throw new Problem(
    `${name} is not a valid address`,
    'Copy it again. An address is 0x and 40 hexadecimal digits, and its capitals are a checksum.',
  )
}
