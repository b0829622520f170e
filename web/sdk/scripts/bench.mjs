// Measures the time from the call that sends a transfer to its receipt, on a devnet with 200 ms blocks.
// DEVNET_BIN names the directory of the binaries. VALIDATORS (4) and SAMPLES (31) change the run.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createWalletClient, http, publicActions } from 'viem'
import { mnemonicToAccount } from 'viem/accounts'
import { BLOCK_TIME, startDevnet } from '../../test-support/process.mjs'
import { chainFromNode, sendAndWait } from '../dist/index.js'

const [validators, samples] = [
  Number(process.env.VALIDATORS ?? 4),
  Number(process.env.SAMPLES ?? 31),
]
const account = mnemonicToAccount(`${'test '.repeat(11)}junk`, { addressIndex: 5 })
const transfer = { to: account.address, value: 1n }

async function measure(name, send) {
  const times = []
  for (let sample = 0; sample < samples; sample++) {
    // The pauses spread the transfers evenly over one block time.
    await sleep((BLOCK_TIME * sample) / samples)
    const start = performance.now()
    const { status } = await send()
    if (status !== 'success') throw new Error('The transfer reverted.')
    times.push(performance.now() - start)
  }
  times.sort((a, b) => a - b)
  const at = (share) => `${Math.round(times[Math.floor((samples - 1) * share)])} ms`.padStart(8)
  console.log(`${name.padEnd(44)} median ${at(0.5)}   90 % ${at(0.9)}`)
}

console.log(`${validators} validators, ${BLOCK_TIME} ms blocks, ${samples} transfers per client`)
const { dir, stop } = await startDevnet({ validators, epochWindows: 100 })
try {
  const { rpc } = JSON.parse(readFileSync(join(dir, 'devnet.json'), 'utf8')).validators[0]
  const clientOf = (chain) =>
    createWalletClient({ account, chain, transport: http(rpc) }).extend(publicActions)
  const [ande, plain] = [clientOf(await chainFromNode(rpc)), clientOf(undefined)]
  const sendAndPoll = (client) => async () =>
    client.waitForTransactionReceipt({ hash: await client.sendTransaction(transfer) })

  await measure('sendAndWait', () => sendAndWait(ande, transfer))
  await measure('viem polling, with the chain definition', sendAndPoll(ande))
  await measure('viem polling, without the chain definition', sendAndPoll(plain))
} finally {
  await stop()
}
