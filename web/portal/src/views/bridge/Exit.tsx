import { claimExitItem, endBridge, getExitItems } from '@ande/sdk'
import type { ExitItem } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Address } from 'viem'
import { amount } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Problem } from '../../problem.ts'
import { Button, Checkbox, Form } from '../../ui/controls.tsx'
import { Hex } from '../../ui/Hex.tsx'
import { Card, Empty, Fact, Facts } from '../../ui/layout.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { Submit } from '../../wallet/prompts.tsx'
import { confirmed } from '../../wallet/signer.ts'
import { AddToken } from './AddToken.tsx'
import { type Tokens, unitOf } from './tokens.ts'

const INTERVAL_MS = 300_000

const KINDS: Record<ExitItem['kind'], string> = {
  balance: 'Balance',
  weth: 'WETH, paid as ETH',
  withdrawal: 'Unclaimed withdrawal',
  deposit: 'Deposit that never arrived',
  debt: 'Withheld by the daily limit',
  recipient: 'Proof of the exit recipient',
}

/** Lets anyone end a bridge whose records have stopped for long enough. */
export function EndBridge(): JSX.Element {
  const portal = usePortal()
  const action = useAction()
  const [accepted, setAccepted] = useState(false)
  const submit = () =>
    action.run(async (progress) => {
      if (!accepted)
        throw new Problem('Confirm the consequences', 'Read them, and then tick the box.')
      const { l1: signer } = await portal.signers(progress)
      await confirmed(portal.l1, endBridge(signer, { targetChain: portal.chain }))
    })
  return (
    <Card title="End the bridge">
      <Form onSubmit={submit}>
        <p>Anyone can end the bridge now. Every holder can then recover funds on L1.</p>
        <Checkbox
          label="I understand that this is permanent, and undoes all transactions after the exit block."
          value={accepted}
          onChange={setAccepted}
        />
        <Submit busy={action.busy}>End the bridge</Submit>
        <Outcome state={action.state} />
      </Form>
    </Card>
  )
}

function Items({ account, tokens }: { account: Address; tokens: Tokens }): JSX.Element {
  const portal = usePortal()
  const { l1, l2: l2Client, chain: targetChain } = portal
  const action = useAction()
  const known = tokens.data?.map(({ l1Token }) => l1Token)
  const read = () => getExitItems(l1, { l2Client, address: account, tokens: known })
  const items = useL1Poll(async () => known && read(), [known?.join()], INTERVAL_MS)

  const claim = () =>
    action.run(async (progress) => {
      const { l1: signer } = await portal.signers(progress)
      for (const item of await read())
        await confirmed(l1, claimExitItem(signer, { targetChain, item }))
      return 'The exit has paid these items on L1.'
    })

  return (
    <>
      <Pending of={tokens.error ? tokens : items} l1 />
      {items.data?.length === 0 && <Empty icon="bridge">The exit owes this account nothing.</Empty>}
      {items.data?.length ? (
        <>
          <Facts>
            {items.data.map(({ kind, token, to, amount: value }) => (
              <Fact name={KINDS[kind]}>
                {kind !== 'recipient' && <bdi>{amount(value, unitOf(tokens, token))} </bdi>}
                {to !== account && (
                  <>
                    to <Hex value={to} />
                  </>
                )}
              </Fact>
            ))}
          </Facts>
          <Button busy={action.busy} onClick={claim}>
            Claim on L1
          </Button>
          <small>Your wallet asks for one transaction for each item.</small>
        </>
      ) : null}
      <Outcome state={action.state} takesFocus />
    </>
  )
}

/** Lists and claims what an ended bridge owes the connected account. */
export function Exit({ tokens }: { tokens: Tokens }): JSX.Element {
  const { account } = usePortal()
  const [adding, setAdding] = useState(false)
  const added = (token: Address) => {
    tokens.add(token)
    setAdding(false)
  }
  return (
    <Card title="Recover your funds">
      {account ? (
        <Items key={account} account={account} tokens={tokens} />
      ) : (
        <Empty icon="wallet">Connect a wallet to see what the exit owes it.</Empty>
      )}
      <small>
        If a token is missing,{' '}
        <button type="button" class="link" onClick={() => setAdding(true)}>
          add the token
        </button>
        . If the node does not respond, run <code>ande bridge exit --from-l1</code>.
      </small>
      <AddToken open={adding} onClose={() => setAdding(false)} onAdded={added} />
    </Card>
  )
}
