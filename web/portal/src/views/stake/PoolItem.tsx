import { type Pool, endPool, getPool, getPoolPosition, redeemFromPool } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Address } from 'viem'
import { type Unit, amount, duration, percent, shortHex } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Meter } from '../../ui/charts.tsx'
import { Button } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { Hex } from '../../ui/Hex.tsx'
import { Badge, Fact, Facts, type Tone } from '../../ui/layout.tsx'
import { Notice, Outcome } from '../../ui/Notice.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { confirmed } from '../../wallet/signer.ts'
import { PoolRewards } from './PoolRewards.tsx'
import { StakeForm } from './StakeForm.tsx'

const STAGES: Record<Pool['status'], [Tone, string]> = {
  open: ['success', 'Open'],
  staked: ['info', 'Staked'],
  unbonding: ['warning', 'Unbonding'],
  redeemable: ['neutral', 'Ended'],
}

/** Says what a slash has left. The bond takes the loss before the deposits do. */
function describeSlash({ slash, bond, deposits }: Pool, unit: Unit): string {
  const left = slash?.left ?? null
  if (left === null)
    return 'Redeeming shows what is left of your stake. Uncollected rewards are lost.'
  const ofDeposits = left < deposits ? left : deposits
  return (
    `At most ${amount(ofDeposits, unit)} of the deposits of ${amount(deposits, unit)} are left, and ` +
    `${amount(left - ofDeposits, unit)} of the bond of ${amount(bond, unit)}. Uncollected rewards are lost.`
  )
}

type Props = { address: Address; unit: Unit; onStaked(): void }

export function PoolItem({ address, unit, onStaked }: Props): JSX.Element {
  const portal = usePortal()
  const { l1, account } = portal
  const target = { targetChain: portal.chain, pool: address }
  const action = useAction(`pool:${address}`)
  const [staking, setStaking] = useState(false)
  const polled = useL1Poll(() => getPool(l1, target), [])
  const { data: position } = useL1Poll(
    async () => account && getPoolPosition(l1, { ...target, address: account }),
    [account],
  )
  const pool = polled.data
  if (!pool) {
    return (
      <li>
        <Pending of={polled} />
      </li>
    )
  }

  const redeem = () =>
    action.run(async (progress) => {
      await confirmed(l1, redeemFromPool((await portal.signers(progress)).l1, target))
      return 'The tokens are back in your account. Redeem again if more rewards arrive.'
    })
  const end = () =>
    action.run(async (progress) => {
      await confirmed(l1, endPool((await portal.signers(progress)).l1, target))
      return 'The pool is unbonding. Return afterwards to redeem your shares.'
    })

  const open = () => {
    action.reset()
    setStaking(true)
  }
  const staked = () => {
    setStaking(false)
    onStaked()
  }

  const { status, bond, deposits, capacity, validator } = pool
  const [tone, stage] = pool.slash ? (['error', 'Slashed'] as const) : STAGES[status]
  const isHolder = Boolean(position?.shares) || account === pool.operator
  const canEnd = status === 'staked' && pool.seconds === 0 && Boolean(position?.shares)
  return (
    <li class="stack" aria-label={`Pool ${shortHex(address)}`}>
      <div class="card-head">
        <h3>
          Pool <Hex value={address} />
        </h3>
        <Badge tone={tone}>{stage}</Badge>
      </div>
      {status === 'open' && <Meter fraction={Number(deposits) / Number(deposits + capacity)} />}
      {pool.slash && (
        <Notice tone="error" title="The pool's validator was slashed">
          {describeSlash(pool, unit)}
        </Notice>
      )}
      <Facts look="grid">
        {!pool.slash && <Fact name="Deposits">{amount(deposits, unit)}</Fact>}
        {status === 'open' && <Fact name="Still takes">{amount(capacity, unit)}</Fact>}
        {validator && (
          <Fact name="Validator">{`${validator.id}, ${pool.slash ? 'slashed' : validator.status}`}</Fact>
        )}
        {!pool.slash && <Fact name="Operator's bond">{amount(bond, unit)}</Fact>}
        <Fact name="Term">{duration(pool.term)}</Fact>
        {pool.longestWait > 0 && <Fact name="Locked for up to">{duration(pool.longestWait)}</Fact>}
        <Fact name="Commission">{percent(pool.commissionBps / 10_000)}</Fact>
        <Fact name="Operator">
          <Hex value={pool.operator} />
        </Fact>
      </Facts>
      <p class="muted">{pool.description}</p>
      {polled.error ? <Pending of={polled} /> : null}
      {validator && !pool.slash && (
        <PoolRewards validatorId={validator.id} unit={unit} isHolder={isHolder} />
      )}
      <div class="card-head">
        <strong>
          {position?.shares
            ? `Your ${pool.slash ? 'deposit' : 'stake'}: ${amount(position.shares, unit)}`
            : null}
        </strong>
        {status === 'open' && capacity > 0n && <Button onClick={open}>Stake</Button>}
        {canEnd && (
          <Button secondary busy={action.busy} onClick={end}>
            End the pool
          </Button>
        )}
        {position?.redeemable ? (
          <Button busy={action.busy} onClick={redeem}>
            Redeem {amount(position.redeemable, unit)}
          </Button>
        ) : null}
      </div>
      {!staking && <Outcome state={action.state} takesFocus />}
      <Dialog title="Stake in this pool" open={staking} onClose={() => setStaking(false)}>
        <StakeForm pool={pool} unit={unit} action={action} onStaked={staked} />
      </Dialog>
    </li>
  )
}
