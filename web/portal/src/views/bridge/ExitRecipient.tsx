import { type L2Client, getExitRecipient, setExitRecipient } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Address } from 'viem'
import { isContract } from '../../account.ts'
import { parseAddress } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { usePoll } from '../../hooks/poll.ts'
import { usePortal } from '../../portal.ts'
import { Button, Form, HexField } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { Hex } from '../../ui/Hex.tsx'
import { Fact, Facts } from '../../ui/layout.tsx'
import { Notice, Outcome } from '../../ui/Notice.tsx'
import { confirmed } from '../../wallet/signer.ts'

const INTERVAL_MS = 30_000

async function readChoice(l2: L2Client, address: Address) {
  return {
    recipient: await getExitRecipient(l2, { address }),
    isContract: await isContract(l2, address),
  }
}

type Props = {
  account: Address
  /** Shows the choice to every account, and not only to a contract wallet that has made none. */
  isAlwaysShown?: boolean
}

/** Names an exit recipient, without which a contract wallet has no exit. */
export function ExitRecipient({ account, isAlwaysShown }: Props): JSX.Element {
  const portal = usePortal()
  const { l1, l2, chain } = portal
  const action = useAction()
  const [open, setOpen] = useState(false)
  const [text, setText] = useState('')
  const { data: choice } = usePoll(() => readChoice(l2, account), [], INTERVAL_MS)

  const submit = () =>
    action.run(async (progress) => {
      const recipient = parseAddress(text, 'The exit recipient')
      const signers = await portal.signers(progress)
      await confirmed(l2, setExitRecipient(signers.l2, { l1Client: l1, recipient }))
      setOpen(false)
      return `If the bridge ends, your funds go to ${recipient} on L1.`
    })

  const isMissing = choice?.isContract && !choice.recipient
  const button = (
    <Button secondary={!isMissing} onClick={() => setOpen(true)}>
      Name an exit recipient
    </Button>
  )
  return (
    <>
      {isMissing && (
        <Notice tone="warning" title="Your wallet has no exit recipient">
          It is a contract on <bdi>{chain.name}</bdi>. If the bridge ever ends, a contract recovers
          its funds only through an L1 account that it has named beforehand.
          {button}
        </Notice>
      )}
      {isAlwaysShown && choice && !isMissing && (
        <>
          <Facts>
            <Fact name="Your exit pays">
              <Hex value={choice.recipient ?? account} />
            </Fact>
          </Facts>
          {button}
        </>
      )}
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
      {action.state.phase === 'done' && <Outcome state={action.state} takesFocus />}
    </>
  )
}
