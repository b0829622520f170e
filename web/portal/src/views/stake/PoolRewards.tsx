import { type Reward, claimReward, getRewards } from '@ande/sdk'
import type { JSX } from 'preact'
import { contractOf } from '../../chains.ts'
import { type Unit, amount } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { type Portal, usePortal } from '../../portal.ts'
import { Button } from '../../ui/controls.tsx'
import { Notice, Outcome } from '../../ui/Notice.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { confirmed } from '../../wallet/signer.ts'

/** The search takes several requests for each epoch. */
const INTERVAL_MS = 600_000
/** Anyone can fund a program, so the search is limited. */
const MAX_PAGES = 10

type Found = { rewards: Reward[]; isComplete: boolean }

async function findRewards(
  { l1, chain: targetChain }: Portal,
  validatorId: number,
): Promise<Found> {
  let page = await getRewards(l1, { targetChain, validatorId })
  const rewards = [...page.items]
  for (let count = 1; page.next && count < MAX_PAGES; count++) {
    page = await getRewards(l1, { targetChain, validatorId, ...page.next })
    rewards.push(...page.items)
  }
  return { rewards, isComplete: page.next === null }
}

/** Shows the rewards in the stake token that a pool has earned, and collects them into the pool. */
export function PoolRewards({
  validatorId,
  unit,
}: {
  validatorId: number
  unit: Unit
}): JSX.Element {
  const portal = usePortal()
  const { l1, chain: targetChain } = portal
  const action = useAction()
  const isNamed = Boolean(contractOf(targetChain, 'rewards'))
  const found = useL1Poll(
    async () => (isNamed ? findRewards(portal, validatorId) : undefined),
    [],
    INTERVAL_MS,
  )
  const total = found.data?.rewards.reduce((sum, reward) => sum + reward.amount, 0n)

  const collect = () =>
    action.run(async (progress) => {
      const { l1: signer } = await portal.signers(progress)
      for (const reward of (await findRewards(portal, validatorId)).rewards) {
        await confirmed(l1, claimReward(signer, { targetChain, reward }))
      }
      return 'The rewards are in the pool. You get your share when you redeem.'
    })

  return (
    <>
      {found.error ? <Pending of={found} /> : null}
      {total ? (
        <Notice
          tone="info"
          title={`The pool has earned ${amount(total, unit)} that nobody has collected`}
        >
          Redeeming pays only collected rewards, and the others expire after 180 days. Anyone can
          collect them into the pool, for gas.
          <Button secondary busy={action.busy} onClick={collect}>
            Collect rewards
          </Button>
        </Notice>
      ) : null}
      {(!isNamed || found.data?.isComplete === false) && (
        <small>
          The portal cannot see all rewards of this pool. Run <code>ande pool collect</code> before
          they expire.
        </small>
      )}
      <Outcome state={action.state} takesFocus />
    </>
  )
}
