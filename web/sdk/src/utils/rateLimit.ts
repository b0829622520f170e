import { isRateLimit } from '../errors.js'
import { sleep } from './status.js'

/** The milliseconds before each further attempt. */
const PAUSES = [500, 1_000, 2_000, 4_000, 8_000]

/** Repeats a read while the endpoint reports a rate limit, for up to half a minute. */
export async function retryRateLimited<result>(read: () => Promise<result>): Promise<result> {
  for (const pause of PAUSES) {
    try {
      return await read()
    } catch (error) {
      if (!isRateLimit(error)) throw error
    }
    // Without jitter, concurrent reads would meet the limit together again.
    await sleep(pause * (1 + Math.random()))
  }
  return read()
}
