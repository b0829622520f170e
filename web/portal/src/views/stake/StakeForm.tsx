import { type Pool, depositToPool } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { balanceOf, requireBalance } from '../../balance.ts'
import { type Unit, amount, duration, parseAmount } from '../../format.ts'
import type { Action } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Problem } from '../../problem.ts'
import { AmountField, Checkbox, Form } from '../../ui/controls.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { Submit } from '../../wallet/prompts.tsx'
import { confirmed } from '../../wallet/signer.ts'
import { Risks } from './Risks.tsx'

type Props = { pool: Pool; unit: Unit; action: Action; onStaked(): void }

/** The pool's entry owns `action`, so that its progress stays visible when the dialog closes. */
export function StakeForm({ pool, unit, action, onStaked }: Props): JSX.Element {
  const portal = usePortal()
  const { l1, chain: targetChain, account } = portal
  const [text, setText] = useState('')
  const [accepted, setAccepted] = useState(false)
  const balance = useL1Poll(async () => account && balanceOf(l1, account, pool.token), [account])

  const submit = () =>
    action.run(async (progress) => {
      const value = parseAmount(text, unit)
      if (!accepted) throw new Problem('Confirm the risks', 'Read them, and then tick the box.')
      const { l1: signer } = await portal.signers(progress)
      const held = await balanceOf(l1, signer.account.address, pool.token)
      requireBalance(held, value, unit, l1.chain.name)
      await confirmed(l1, depositToPool(signer, { targetChain, pool: pool.address, amount: value }))
      onStaked()
      return `You staked ${amount(value, unit)}. Return to redeem it when the pool has ended.`
    })

  return (
    <Form onSubmit={submit}>
      <code>{pool.address}</code>
      <AmountField
        label="Amount"
        unit={unit}
        balance={balance.data}
        max={
          balance.data !== undefined && balance.data > pool.capacity ? pool.capacity : balance.data
        }
        value={text}
        onChange={setText}
      />
      <Risks />
      <Checkbox
        label={`I accept these risks, and that my tokens can be locked for up to ${duration(pool.longestWait)}: until the launch, for the term of ${duration(pool.term)}, for the validator's remaining duty and for the unbonding delay.`}
        value={accepted}
        onChange={setAccepted}
      />
      <Submit busy={action.busy}>Stake</Submit>
      <Outcome state={action.state} />
    </Form>
  )
}
