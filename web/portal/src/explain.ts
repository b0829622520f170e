import { type AndeErrorKind, explainError } from '@ande/sdk'
import { Problem } from './problem.ts'

type Cause = {
  cause?: unknown
  code?: unknown
  message?: unknown
  data?: { originalError?: unknown }
}

const MAX_DEPTH = 16

/** Lists an error and its causes. Wallets throw plain objects, and some nest them in `data`. */
export function causes(error: unknown): Cause[] {
  const found: Cause[] = []
  for (let next = error; next instanceof Object && found.length < MAX_DEPTH;) {
    const cause: Cause = next
    found.push(cause)
    next = cause.cause ?? cause.data?.originalError
  }
  return found
}

const TITLES: Record<AndeErrorKind, string> = {
  'invalid-input': 'Check your input',
  'wrong-chain': 'The network is wrong',
  'missing-contract': 'A contract is missing',
  'insufficient-funds': 'Not enough funds',
  'user-rejected': 'You rejected the request',
  unreachable: 'An endpoint is not responding',
  reverted: 'The contract rejected this',
  unsafe: 'This could lose your funds',
  'not-possible': 'This is not possible now',
  timeout: 'This is taking longer than expected',
  unknown: 'That did not work',
}

/** Turns any error into a title and a remedy. */
export function explain(error: unknown): Problem {
  const problem = causes(error).find((cause) => cause instanceof Problem)
  if (problem) return problem
  const { kind, message } = explainError(error)
  const remedy = kind === 'unknown' ? " Check your wallet's activity, and then try again." : ''
  return new Problem(TITLES[kind], message.replace(/\.?$/, '.') + remedy)
}
