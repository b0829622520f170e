import type { TestProject } from 'vitest/node'
import { startDevnet } from './process.mjs'

declare module 'vitest' {
  interface ProvidedContext {
    devnetDir: string
  }
}

/** Starts the devnet that all live tests share, unless `DEVNET_DIR` names one that is running. */
export default async function setup(
  project: TestProject,
): Promise<(() => Promise<void>) | undefined> {
  if (process.env.DEVNET_DIR) {
    project.provide('devnetDir', process.env.DEVNET_DIR)
    return
  }
  // For proofs of delay, proposers leave out the senders whose address begins with 0xce.
  const env = { ANDE_FAILPOINT: 'censor-senders:corrupt' }
  const { dir, stop } = await startDevnet({ validators: 4, env })
  project.provide('devnetDir', dir)
  return stop
}
