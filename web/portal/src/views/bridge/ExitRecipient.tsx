import { getExitRecipient, setExitRecipient } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Address } from 'viem'
import { getCode } from 'viem/actions'
import { parseAddress } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { usePoll } from '../../hooks/poll.ts'
import { usePortal } from '../../portal.ts'
import { Button, Form, HexField } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { Notice, Outcome } from '../../ui/Notice.tsx'
import { confirmed } from '../../wallet/signer.ts'

const INTERVAL_MS = 30_000

/** Asks a contract wallet to name an exit recipient, without which it has no exit. */
export function ExitRecipient({ account: address }: { account: Address }): JSX.Element {
  const portal = usePortal()
  const { l1, l2, chain } = portal
  const action = useAction()
  const [open, setOpen] = useState(false)
  const [text, setText] = useState('')

  async function read(): Promise<boolean> {
    const code = await getCode(l2, { address })
    // Code that starts with 0xef is an EIP-7702 delegation, and that account has a key.
    if (!code || code.startsWith('0xef')) return false
    return (await getExitRecipient(l2, { address })) === null
  }
  const { data: needsRecipient } = usePoll(read, [], INTERVAL_MS)

  const submit = () =>
    action.run(async (progress) => {
      const recipient = parseAddress(text, 'The exit recipient')
      const signers = await portal.signers(progress)
      await confirmed(l2, setExitRecipient(signers.l2, { l1Client: l1, recipient }))
      setOpen(false)
      return `If the bridge ends, your funds go to ${recipient} on L1.`
    })

  return (
    <>
      {needsRecipient && (
        <>
          <Notice tone="warning" title="Your wallet has no exit recipient">
            It is a contract on <bdi>{chain.name}</bdi>. If the bridge ever ends, a contract
            recovers its funds only through an L1 account that it has named beforehand.
            <Button onClick={() => setOpen(true)}>Name an exit recipient</Button>
          </Notice>
          <Dialog title="Name an exit recipient" open={open} onClose={() => setOpen(false)}>
            <Form onSubmit={submit}>
              <HexField
                label="Exit recipient on L1"
                hint="Use an account that you control on L1 and that can receive ETH. It gets your wallet's ETH, WETH and bridged tokens if the bridge ends."
                value={text}
                onChange={setText}
              />
              <Button busy={action.busy}>Name the recipient</Button>
              <Outcome state={action.state} />
            </Form>
          </Dialog>
        </>
      )}
      {action.state.phase === 'done' && <Outcome state={action.state} />}
    </>
  )
}
