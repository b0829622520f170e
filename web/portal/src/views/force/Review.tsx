import { type L2Client, forceTransaction, getForcedQueue, getNodeStatus } from '@ande/sdk'
import type { JSX } from 'preact'
import { type Hash, size } from 'viem'
import { getBlock, getTransactionCount } from 'viem/actions'
import { balanceOf } from '../../balance.ts'
import { ETHER, amount, plural } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePoll } from '../../hooks/poll.ts'
import { usePortal } from '../../portal.ts'
import { Form } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { Hex } from '../../ui/Hex.tsx'
import { Fact, Facts } from '../../ui/layout.tsx'
import { Notice, Outcome } from '../../ui/Notice.tsx'
import { Submit } from '../../wallet/prompts.tsx'
import { type Decoded, skipReason } from './decode.ts'
import { rememberSummary, wasQueued } from './summaries.ts'

const CHECK_INTERVAL_MS = 5_000

type Props = { transaction: Decoded; onQueued(hash: Hash): void }

/** Asks the node whether queuing the transaction would be in vain. */
async function findWarning(
  l2: L2Client,
  transaction: Decoded,
): Promise<{ title: string; text: string } | undefined> {
  const { from: address, hash } = transaction
  const [nonce, balance, block, { chain }] = await Promise.all([
    getTransactionCount(l2, { address }),
    balanceOf(l2, address),
    getBlock(l2),
    getNodeStatus(l2),
  ])
  const receipt = await l2.request({ method: 'eth_getTransactionReceipt', params: [hash] })
  if (receipt) {
    const text = `Block ${BigInt(receipt.blockNumber)} includes it. Do not send it again.`
    return { title: 'This transaction has already executed', text }
  }
  const rules = { fork: chain.fork, baseFee: block.baseFeePerGas ?? 0n, blockGas: block.gasLimit }
  const text = skipReason(transaction, { nonce, balance, ...rules })
  return text ? { title: 'A block would skip this transaction', text } : undefined
}

function Details({ transaction, onQueued }: Props): JSX.Element {
  const portal = usePortal()
  const { l1, l2, chain: targetChain } = portal
  const { raw, hash, from, to, value, nonce, gas, maxFeePerGas, data } = transaction
  const action = useAction()
  const queue = useL1Poll(() => getForcedQueue(l1, { targetChain }), [])
  // This only warns, because the node may be down or may be the party that censors.
  const warning = usePoll(() => findWarning(l2, transaction), [raw], CHECK_INTERVAL_MS)

  const submit = () =>
    action.run(async (progress) => {
      const signers = await portal.signers(progress)
      const queued = await forceTransaction(signers.l1, { targetChain, serializedTransaction: raw })
      rememberSummary(queued, transaction)
      onQueued(queued)
    })

  return (
    <Form onSubmit={submit}>
      <Facts>
        <Fact name="From">
          <code>{from}</code>
        </Fact>
        <Fact name="To">{to ? <code>{to}</code> : 'A new contract'}</Fact>
        <Fact name="Amount">{amount(value, ETHER)}</Fact>
        <Fact name="Data">
          {data === '0x' ? 'None' : `${plural(size(data), 'byte')}, from ${data.slice(0, 10)}`}
        </Fact>
        <Fact name="Nonce">{nonce}</Fact>
        <Fact name="Gas, at most">{amount(gas * maxFeePerGas, ETHER)}</Fact>
        <Fact name="Hash">
          <Hex value={hash} />
        </Fact>
        <Fact name="Queue fee">{queue.data ? amount(queue.data.fee, ETHER) : '–'}</Fact>
      </Facts>
      <small>
        Your wallet pays the queue fee on L1, a quarter more in case the fee rises, and gas. Nothing
        is refunded.
      </small>
      {wasQueued(transaction) && (
        <Notice tone="warning" title="You have already sent this transaction to the queue">
          Check its entry in the list first. Queuing it again costs the fee again.
        </Notice>
      )}
      {transaction.delegates && (
        <Notice tone="warning" title="This transaction delegates an account">
          It gives a contract full control of an account (EIP-7702).
        </Notice>
      )}
      <div role="status" class="live">
        {warning.data && (
          <Notice tone="warning" title={warning.data.title}>
            {warning.data.text}
          </Notice>
        )}
      </div>
      <Submit busy={action.busy}>Queue on L1</Submit>
      <Outcome state={action.state} />
    </Form>
  )
}

/** Shows what a signed transaction does, before the user pays to queue it. */
export function Review(
  props: Partial<Props> & Pick<Props, 'onQueued'> & { onClose(): void },
): JSX.Element {
  const { transaction, onQueued, onClose } = props
  return (
    <Dialog title="Review the transaction" open={transaction !== undefined} onClose={onClose}>
      {transaction && <Details transaction={transaction} onQueued={onQueued} />}
    </Dialog>
  )
}
