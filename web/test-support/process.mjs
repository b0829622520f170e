// Starts and stops `ande devnet`. This is plain JavaScript, so that the benchmark can import it.
import { spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

export const BLOCK_TIME = 200
export const repository = fileURLToPath(new URL('../..', import.meta.url))
export const andeBinary = resolve(repository, process.env.DEVNET_BIN ?? 'target/debug', 'ande')

const START_TIMEOUT = 240_000
const STOP_TIMEOUT = 30_000
/** The number of port offsets to try. The devnet rejects an offset with a port that is in use. */
const OFFSETS = 10

/**
 * Starts a devnet with short epochs in a temporary directory, and waits until it is healthy.
 *
 * @param {{ validators: number, attesters?: number, epochWindows?: number, l1FinalAfter?: number, env?: Record<string, string> }} options
 * @returns {Promise<{ dir: string, stop: () => Promise<void> }>}
 */
export async function startDevnet(options) {
  if (!existsSync(andeBinary)) {
    throw new Error(`${andeBinary} does not exist. Run cargo build, or set DEVNET_BIN.`)
  }
  for (let attempt = 1; ; attempt++) {
    try {
      // Higher offsets would reach the ports that the kernel gives to outgoing connections.
      return await start(options, randomInt(100, 2_300))
    } catch (error) {
      if (attempt === OFFSETS || !/in use/.test(error.message)) throw error
    }
  }
}

async function start(
  { validators, attesters = 1, epochWindows = 4, l1FinalAfter = 2, env },
  offset,
) {
  const dir = mkdtempSync(join(tmpdir(), 'ande-web-'))
  const flags = {
    dir,
    validators,
    attesters,
    'port-offset': offset,
    'block-time': `${BLOCK_TIME}ms`,
    'l1-chain-id': 900,
    'l1-final-after': l1FinalAfter,
    rotation: 10,
    'epoch-windows': epochWindows,
    // This ends the devnet even if the test runner is killed.
    'exit-after': '3600s',
  }
  const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`])
  const child = spawn(andeBinary, ['devnet', '--json', ...args], {
    cwd: repository,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let [log, hasEnded] = ['', false]
  child.stderr.on('data', (chunk) => (log = (log + chunk).slice(-4_000)))
  const ended = once(child, 'close').finally(() => (hasEnded = true))
  const terminate = () => child.kill()
  process.once('exit', terminate)

  async function stop() {
    process.off('exit', terminate)
    terminate()
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT)
    await ended
    clearTimeout(timer)
    rmSync(dir, { recursive: true, force: true, maxRetries: 5 })
  }

  const deadline = Date.now() + START_TIMEOUT
  while (!existsSync(join(dir, 'devnet.json'))) {
    if (hasEnded || Date.now() > deadline) {
      await stop()
      throw new Error(`ande devnet did not become healthy:\n${log}`)
    }
    await sleep(100)
  }
  return { dir, stop }
}
