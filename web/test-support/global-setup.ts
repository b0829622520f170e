import { fileURLToPath } from 'node:url'
import type { TestProject } from 'vitest/node'
import { andeBinary, startDevnet } from './process.mjs'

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
  // Proofs of delay need validators that leave a transaction out.
  const env = {
    ANDE_NODE_BIN: fileURLToPath(new URL('censoring-node.sh', import.meta.url)),
    DEVNET_NODE: `${andeBinary}-node`,
  }
  const { dir, stop } = await startDevnet({ validators: 4, env })
  project.provide('devnetDir', dir)
  return stop
}
