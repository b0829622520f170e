import { type BridgeState, deposit, getTokenCap, withdraw } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Address } from 'viem'
import { getGasPrice } from 'viem/actions'
import { balanceOf, requireBalance } from '../../balance.ts'
import {
  ETHER,
  type Unit,
  amount,
  date,
  duration,
  parseAddress,
  parseAmount,
} from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useShared } from '../../hooks/shared.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Problem } from '../../problem.ts'
import { AmountField, Checkbox, Choice, Form, HexField } from '../../ui/controls.tsx'
import { Icon } from '../../ui/Icon.tsx'
import { Fact, Facts } from '../../ui/layout.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { Submit } from '../../wallet/prompts.tsx'
import { confirmed } from '../../wallet/signer.ts'
import { AddToken } from './AddToken.tsx'
import { AssetField } from './AssetField.tsx'
import type { Direction, Entry } from './history.ts'
import { capacityOf, largestAmount } from './limits.ts'
import type { Tokens } from './tokens.ts'

const DIRECTIONS: Record<Direction, string> = { deposit: 'Deposit', withdrawal: 'Withdraw' }

/** Returns the result of `capacityOf` for ether or a token, once it is known. */
function useCapacity(bridge?: BridgeState, token?: Address): bigint | null | undefined {
  const { l1, chain } = usePortal()
  const tokenCap = useL1Poll(
    async () => token && getTokenCap(l1, { targetChain: chain, token }),
    [token],
  )
  // Unlike a token's cap, that of the bridge is null while it takes nothing.
  if (bridge?.cap === null) return 0n
  const cap = token ? tokenCap.data : bridge
  return cap && capacityOf(cap)
}

function describeWait({ delay, struckAt, batchesPausedUntil, cap }: BridgeState): string {
  if (struckAt !== null || cap === null) return 'Unknown; see the notice above'
  const batch = batchesPausedUntil
    ? `A batch after ${date(batchesPausedUntil)}`
    : 'A batch that is final on L1'
  return `${batch}, then ${duration(delay)}`
}

type TermsProps = {
  bridge?: BridgeState
  isDeposit: boolean
  token?: Address
  unit?: Unit
  capacity?: bigint | null
}

function Terms({ bridge, isDeposit, token, unit, capacity }: TermsProps): JSX.Element {
  return isDeposit ? (
    <Facts>
      <Fact name="Bridge fee">{bridge ? `${amount(bridge.fee, ETHER)} plus gas` : '–'}</Fact>
      <Fact name="Left under the cap">
        {capacity === null
          ? 'Any amount'
          : unit && capacity !== undefined
            ? amount(capacity, unit)
            : '–'}
      </Fact>
      <Fact name="Arrives">When its L1 block is final</Fact>
      <Fact name="Withdrawal delay">{bridge ? duration(bridge.delay) : '–'}</Fact>
    </Facts>
  ) : (
    <Facts>
      <Fact name="Cost">Gas now, and L1 gas to claim</Fact>
      <Fact name="Wait">{bridge ? describeWait(bridge) : '–'}</Fact>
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
  const action = useAction('transfer')
  const [direction, setDirection] = useShared<Direction>('direction', 'deposit')
  const [selected, setSelected] = useShared<Address | undefined>('asset', undefined)
  const [text, setText] = useShared('amount', '')
  const [recipient, setRecipient] = useShared('recipient', '')
  const [showsRecipient, setShowsRecipient] = useState(recipient !== '')
  const [adding, setAdding] = useState(false)
  const [acceptProposal, setAcceptProposal] = useState<bigint>()

  const isDeposit = direction === 'deposit'
  const proposalId = bridge?.proposal?.id
  const token = tokens.data?.find(({ l1Token }) => l1Token === selected)
  const [source, target] = isDeposit ? [l1, l2] : [l2, l1]
  const held = isDeposit ? token?.l1Token : token?.l2Token
  const funds = useL1Poll(
    async () => account && Promise.all([balanceOf(source, account, held), getGasPrice(source)]),
    [account, source, held],
  )
  const [balance, gasPrice = 0n] = funds.data ?? []
  const capacity = useCapacity(bridge, selected)
  const max =
    bridge && balance !== undefined && capacity !== undefined
      ? largestAmount({ bridge, isDeposit, isEther: !selected, balance, gasPrice, capacity })
      : undefined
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
      await confirmed(source, hash)
      const next = isDeposit ? 'It needs no further step.' : 'Return to claim it when it is ready.'
      return `Your ${direction} of ${amount(value, unit)} is sent. ${next} You can close this page.`
    })

  const turn = (next: Direction) => {
    setDirection(next)
    action.reset()
  }
  // Closing the section clears the field, so that no hidden recipient gets the funds.
  const toggle = (isOpen: boolean) => {
    setShowsRecipient(isOpen)
    if (!isOpen) setRecipient('')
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
          balance={balance}
          max={max}
          value={text}
          onChange={setText}
        />
        <details open={showsRecipient} onToggle={(event) => toggle(event.currentTarget.open)}>
          <summary>Send to another account</summary>
          <HexField
            label="Recipient"
            hint={`Use only an account that you control on ${target.chain.name}. A multisig or an exchange's address usually exists on one chain only.`}
            value={recipient}
            onChange={setRecipient}
          />
        </details>
        <Terms
          bridge={bridge}
          isDeposit={isDeposit}
          token={selected}
          unit={unit}
          capacity={capacity}
        />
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
