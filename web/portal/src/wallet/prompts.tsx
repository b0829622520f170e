import type { ComponentChildren, JSX } from 'preact'
import { useAction } from '../hooks/action.ts'
import { usePortal } from '../portal.ts'
import { Button } from '../ui/controls.tsx'
import { Notice, Outcome } from '../ui/Notice.tsx'
import { selectChain } from './signer.ts'

/** A form's submit button, which offers to connect a wallet while there is none. */
export function Submit(props: { busy: boolean; children: ComponentChildren }): JSX.Element {
  const { account, connect } = usePortal()
  return (
    <Button busy={props.busy} onClick={account ? undefined : connect}>
      {account ? props.children : 'Connect a wallet'}
    </Button>
  )
}

/** Explains why L1's data is missing on a portal that has no L1 endpoint of its own. */
export function L1Prompt(): JSX.Element | null {
  const { l1, canReadL1, session, connect } = usePortal()
  const action = useAction()
  if (canReadL1) return null
  const { name } = l1.chain
  const resolve = () =>
    session ? action.run((progress) => selectChain(l1.chain, session, progress)) : connect()
  return (
    <>
      <Notice tone="info" title={`This portal reads ${name} through your wallet`}>
        Some information appears only while the wallet is on that network.
        <Button onClick={resolve}>{session ? `Switch to ${name}` : 'Connect a wallet'}</Button>
      </Notice>
      <Outcome state={action.state} />
    </>
  )
}
