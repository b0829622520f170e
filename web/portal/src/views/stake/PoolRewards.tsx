import { type Reward, claimReward, getRewards } from '@ande/sdk'
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { contractOf } from '../../chains.ts'
import { type Unit, amount } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useShared } from '../../hooks/shared.ts'
import { type Portal, usePortal } from '../../portal.ts'
import { Button } from '../../ui/controls.tsx'
import { Notice, Outcome } from '../../ui/Notice.tsx'
import { confirmed } from '../../wallet/signer.ts'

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

type Props = {
  validatorId: number
  unit: Unit
  /** Starts the search without a click. It takes several requests for each epoch, so it runs once. */
  isHolder: boolean
}

/** Shows the rewards in the stake token that a pool has earned, and collects them into the pool. */
export function PoolRewards({ validatorId, unit, isHolder }: Props): JSX.Element {
  const portal = usePortal()
  const { l1, chain: targetChain } = portal
  const [search, action] = [useAction(`rewards:${validatorId}`), useAction()]
  const [found, setFound] = useShared<Found | undefined>(`rewards:${validatorId}`, undefined)
  const isNamed = Boolean(contractOf(targetChain, 'rewards'))
  const check = () => search.run(async () => setFound(await findRewards(portal, validatorId)))
  useEffect(() => {
    if (isNamed && isHolder && !found) check()
  }, [isHolder])

  const collect = () =>
    action.run(async (progress) => {
      const { l1: signer } = await portal.signers(progress)
      try {
        for (const reward of found?.rewards ?? []) {
          await confirmed(l1, claimReward(signer, { targetChain, reward }))
        }
      } finally {
        check()
      }
      return 'The rewards are in the pool. You get your share when you redeem.'
    })

  const total = found?.rewards.reduce((sum, reward) => sum + reward.amount, 0n)
  return (
    <>
      {total ? (
        <Notice
          tone="info"
          title={`The pool has earned ${amount(total, unit)} that nobody has collected`}
        >
          Redeeming pays only collected rewards, and the others expire after 180 days. Anyone can
          collect them into the pool, for gas.
          <Button secondary busy={action.busy || search.busy} onClick={collect}>
            Collect rewards
          </Button>
        </Notice>
      ) : (
        isNamed && (
          <small>
            {found && 'The pool had no uncollected rewards. '}
            <button type="button" class="link" onClick={check}>
              Check for rewards
            </button>
          </small>
        )
      )}
      {(!isNamed || found?.isComplete === false) && (
        <small>
          The portal cannot see all rewards of this pool. Run <code>ande pool collect</code> before
          they expire.
        </small>
      )}
      <Outcome state={search.state} />
      <Outcome state={action.state} takesFocus />
    </>
  )
}
