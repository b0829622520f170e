import { claimExitItem, endBridge, getExitItems } from '@ande/sdk'
import type { ExitItem } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { type Address, getAddress, isAddress } from 'viem'
import { amount } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Problem } from '../../problem.ts'
import { Button, Checkbox, Form, HexField } from '../../ui/controls.tsx'
import { Hex } from '../../ui/Hex.tsx'
import { Card, Empty } from '../../ui/layout.tsx'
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

/** `holder` is the account on the rollup. The connected account pays the gas. */
function Items({ holder, tokens }: { holder: Address; tokens: Tokens }): JSX.Element {
  const portal = usePortal()
  const { l1, l2: l2Client, chain: targetChain } = portal
  const action = useAction('exit')
  const known = tokens.data?.map(({ l1Token }) => l1Token)
  const items = useL1Poll(
    async () => known && getExitItems(l1, { l2Client, address: holder, tokens: known }),
    [known?.join()],
    INTERVAL_MS,
  )
  // Each item has its own button, because a recipient that rejects one must not block the others.
  const claim = (item: ExitItem) =>
    action.run(async (progress) => {
      await confirmed(l1, claimExitItem((await portal.signers(progress)).l1, { targetChain, item }))
      return 'Your transaction is confirmed.'
    })
  // Until the recipient is proved, the contract would pay the balances to the holder's L1 address.
  const lacksProof = items.data?.some(({ kind }) => kind === 'recipient')
  const isBlocked = ({ kind }: ExitItem) => lacksProof && (kind === 'balance' || kind === 'weth')

  return (
    <>
      <Pending of={tokens.error ? tokens : items} l1 />
      {items.data?.length === 0 && (
        <Empty icon="bridge">
          The exit owes this account nothing in ETH and the listed tokens.
        </Empty>
      )}
      <ul class="stack">
        {items.data?.map((item) => (
          <li key={item.call.data} class="card-head" aria-label={KINDS[item.kind]}>
            <div>
              {item.kind !== 'recipient' && (
                <strong>
                  <bdi>{amount(item.amount, unitOf(tokens, item.token))}</bdi>
                </strong>
              )}
              <small class="meta">
                <span>{KINDS[item.kind]}</span>
                {item.to !== holder && (
                  <span>
                    To <Hex value={item.to} />
                  </span>
                )}
              </small>
            </div>
            {isBlocked(item) ? (
              <small>After the proof</small>
            ) : (
              <Button busy={action.busy} onClick={() => claim(item)}>
                Claim
              </Button>
            )}
          </li>
        ))}
      </ul>
      <Outcome state={action.state} takesFocus />
    </>
  )
}

/** Lists and claims what an ended bridge owes the connected account, or another one. */
export function Exit({ tokens }: { tokens: Tokens }): JSX.Element {
  const { account } = usePortal()
  const [text, setText] = useState('')
  const [adding, setAdding] = useState(false)
  const added = (token: Address) => {
    tokens.add(token)
    setAdding(false)
  }
  const other = text.trim()
  const holder = other ? (isAddress(other) ? getAddress(other) : undefined) : account
  return (
    <Card title="Recover your funds">
      {holder ? (
        <Items key={holder} holder={holder} tokens={tokens} />
      ) : (
        <Empty icon="wallet">
          {other
            ? 'This is not a valid address.'
            : 'Connect a wallet to see what the exit owes it.'}
        </Empty>
      )}
      <HexField
        label="Another account on the rollup (optional)"
        hint="Enter a contract wallet that has named an exit recipient. Your wallet only pays the gas."
        value={text}
        onChange={setText}
      />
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
