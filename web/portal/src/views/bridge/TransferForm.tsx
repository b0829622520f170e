import { type BridgeState, type TokenCap, deposit, getTokenCap, withdraw } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Address } from 'viem'
import { balanceOf, requireBalance } from '../../balance.ts'
import { ETHER, type Unit, amount, duration, parseAddress, parseAmount } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Problem } from '../../problem.ts'
import { AmountField, Checkbox, Choice, Form, HexField } from '../../ui/controls.tsx'
import { Icon } from '../../ui/Icon.tsx'
import { Fact, Facts } from '../../ui/layout.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { Submit } from '../../wallet/prompts.tsx'
import { AddToken } from './AddToken.tsx'
import { AssetField } from './AssetField.tsx'
import type { Direction, Entry } from './history.ts'
import type { Tokens } from './tokens.ts'

const DIRECTIONS: Record<Direction, string> = { deposit: 'Deposit', withdrawal: 'Withdraw' }

/** Describes how much more of an asset the bridge takes. */
function describeCapacity({ cap, balance }: TokenCap, unit: Unit): string {
  return cap === null ? 'Any amount' : amount(cap > balance ? cap - balance : 0n, unit)
}

type TermsProps = { bridge?: BridgeState; isDeposit: boolean; token?: Address; unit?: Unit }

function Terms({ bridge, isDeposit, token, unit }: TermsProps): JSX.Element {
  const { l1, chain } = usePortal()
  const tokenCap = useL1Poll(
    async () => token && getTokenCap(l1, { targetChain: chain, token }),
    [token],
  )
  // Unlike a token's cap, that of the bridge is null while it takes nothing.
  const capacity = bridge?.cap === null ? { cap: 0n, balance: 0n } : token ? tokenCap.data : bridge
  return isDeposit ? (
    <Facts>
      <Fact name="Bridge fee">{bridge ? `${amount(bridge.fee, ETHER)} plus gas` : '–'}</Fact>
      <Fact name="Left under the cap">
        {capacity && unit ? describeCapacity(capacity, unit) : '–'}
      </Fact>
      <Fact name="Arrives">When its L1 block is final</Fact>
      <Fact name="Withdrawal delay">{bridge ? duration(bridge.delay) : '–'}</Fact>
    </Facts>
  ) : (
    <Facts>
      <Fact name="Cost">Gas now, and L1 gas to claim</Fact>
      <Fact name="Wait">{bridge ? `A batch, then ${duration(bridge.delay)}` : '–'}</Fact>
      {!token && bridge && !bridge.capabilities.hasAdmin && (
        <Fact name="Limit left today">{amount(bridge.leftToday, ETHER)}</Fact>
      )}
    </Facts>
  )
}

type Props = { bridge?: BridgeState; tokens: Tokens; onSent(transfer: Entry): void }

export function TransferForm({ bridge, tokens, onSent }: Props): JSX.Element {
  const portal = usePortal()
  const { l1, l2, account } = portal
  const action = useAction()
  const [direction, setDirection] = useState<Direction>('deposit')
  const [selected, setSelected] = useState<Address>()
  const [text, setText] = useState('')
  const [recipient, setRecipient] = useState('')
  const [adding, setAdding] = useState(false)
  const [acceptProposal, setAcceptProposal] = useState<bigint>()

  const isDeposit = direction === 'deposit'
  const proposalId = bridge?.proposal?.id
  const token = tokens.data?.find(({ l1Token }) => l1Token === selected)
  const [source, target] = isDeposit ? [l1, l2] : [l2, l1]
  const held = isDeposit ? token?.l1Token : token?.l2Token
  const balance = useL1Poll(
    async () => account && balanceOf(source, account, held),
    [account, source, held],
  )
  // Without this, an amount that was meant in tokens would be sent as ether.
  const unit = selected ? token : ETHER

  const submit = () =>
    action.run(async (progress) => {
      if (!unit) throw new Problem('The token has not loaded', 'Wait, or choose another asset.')
      const value = parseAmount(text, unit)
      const named = recipient.trim() ? parseAddress(recipient, 'The recipient') : undefined
      const signers = await portal.signers(progress)
      const from = signers.l1.account.address
      requireBalance(await balanceOf(source, from, held), value, unit, source.chain.name)
      const transfer = { amount: value, to: named ?? from, token: selected }
      const hash = isDeposit
        ? await deposit(signers.l1, { ...transfer, l2Client: l2, acceptProposal })
        : await withdraw(signers.l2, { ...transfer, l1Client: l1 })
      onSent({
        ...transfer,
        amount: `${value}`,
        direction,
        hash,
        time: Math.floor(Date.now() / 1000),
      })
      setText('')
      const next = isDeposit ? 'It arrives by itself.' : 'Return to claim it when it is ready.'
      return `Your ${direction} of ${amount(value, unit)} is sent. ${next} You can close this page.`
    })

  const turn = (next: Direction) => {
    setDirection(next)
    action.reset()
  }
  const added = (address: Address) => {
    tokens.add(address)
    setSelected(address)
    setAdding(false)
  }

  return (
    <section class="card" aria-label="New transfer">
      <Form onSubmit={submit}>
        <Choice label="Direction" options={DIRECTIONS} value={direction} onChange={turn} />
        <div class="route">
          <div>
            <small>From</small> <bdi>{source.chain.name}</bdi>
          </div>
          <Icon name="arrow" />
          <div>
            <small>To</small> <bdi>{target.chain.name}</bdi>
          </div>
        </div>
        <AssetField
          tokens={tokens}
          value={selected}
          onChange={setSelected}
          onAdd={() => setAdding(true)}
        />
        <AmountField
          label="Amount"
          unit={unit}
          balance={balance.data}
          value={text}
          onChange={setText}
        />
        {/* Closing the section clears the field, so that no hidden recipient gets the funds. */}
        <details onToggle={(event) => event.currentTarget.open || setRecipient('')}>
          <summary>Send to another account</summary>
          <HexField
            label="Recipient"
            hint={`Use only an account that you control on ${target.chain.name}. A multisig or an exchange's address usually exists on one chain only.`}
            value={recipient}
            onChange={setRecipient}
          />
        </details>
        <Terms bridge={bridge} isDeposit={isDeposit} token={selected} unit={unit} />
        {isDeposit && proposalId !== undefined && (
          <Checkbox
            label={`I trust the owner's proposal ${proposalId}`}
            value={acceptProposal === proposalId}
            onChange={(isTrusted) => setAcceptProposal(isTrusted ? proposalId : undefined)}
          />
        )}
        <Submit busy={action.busy}>{DIRECTIONS[direction]}</Submit>
        <Outcome state={action.state} />
        <small>
          The bridge trusts the validators and the attesters. <a href="#/trust">Read the risks</a>.
        </small>
      </Form>
      <AddToken open={adding} onClose={() => setAdding(false)} onAdded={added} />
    </section>
  )
}
