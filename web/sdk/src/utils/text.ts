/** The seconds of a day. */
export const DAY = 86_400

/** The last second that a `Date` can represent. */
const MAX_TIME = 8.64e12

/** Formats Unix seconds, for example as `2027-01-05 06:00:00 UTC`. */
export function formatDate(time: bigint | number): string {
  const date = new Date(Math.min(Number(time), MAX_TIME) * 1000)
  return date.toISOString().replace('T', ' ').replace('.000Z', ' UTC')
}

/** Formats a duration in its largest unit of which it has at least two, rounded up. */
export function formatDuration(seconds: number): string {
  const units = [
    [DAY, 'days'],
    [3_600, 'hours'],
    [60, 'minutes'],
  ] as const
  const [size, name] = units.find(([size]) => seconds >= 2 * size) ?? [1, 'seconds']
  const count = Math.ceil(seconds / size)
  return count === 1 ? '1 second' : `${count} ${name}`
}

/** Cuts untrusted text, and replaces control characters and invisible ones. It keeps markup. */
export function printable(text: string, limit = 64): string {
  const start = Array.from(text.slice(0, 2 * limit)).slice(0, limit)
  return start.join('').replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '\ufffd')
}
