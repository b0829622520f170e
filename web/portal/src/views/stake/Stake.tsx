import { filterPools, getPool, getPools, getProposal, getStakingInfo } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { type Address, isAddress } from 'viem'
import { balanceOf } from '../../balance.ts'
import { amount, duration, parseAddress } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { useRemembered } from '../../hooks/remembered.ts'
import { useSearch } from '../../hooks/search.ts'
import { usePortal } from '../../portal.ts'
import { Button, Form, HexField } from '../../ui/controls.tsx'
import { Card, Empty, Fact, Facts } from '../../ui/layout.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { SearchResults } from '../../ui/SearchResults.tsx'
import { L1Prompt } from '../../wallet/prompts.tsx'
import { ProposalNotice } from '../ProposalNotice.tsx'
import { readRegistry, stakeUnit } from '../validators.ts'
import { PoolItem } from './PoolItem.tsx'
import { Risks } from './Risks.tsx'

const LAUNCHED_INTERVAL_MS = 300_000

function FindPool({ onFound }: { onFound(pool: Address): void }): JSX.Element {
  const { l1, chain } = usePortal()
  const action = useAction()
  const [text, setText] = useState('')
  const submit = () =>
    action.run(async () => {
      const pool = parseAddress(text, 'The pool')
      await getPool(l1, { targetChain: chain, pool })
      onFound(pool)
      setText('')
      return 'This is a pool of this chain. It is now first in the list.'
    })
  return (
    <Form onSubmit={submit}>
      <HexField
        label="Pool address"
        hint="Anyone can create a pool. Take the address from an operator that you trust."
        value={text}
        onChange={setText}
      />
      <Button secondary busy={action.busy}>
        Find the pool
      </Button>
      <Outcome state={action.state} />
    </Form>
  )
}

export function Stake(): JSX.Element {
  const { l1, chain: targetChain, account } = usePortal()
  const info = useL1Poll(() => getStakingInfo(l1, { targetChain }), [])
  const token = info.data?.token.address
  const balance = useL1Poll(
    async () => account && token && balanceOf(l1, account, token),
    [account, token],
  )
  const pinned = useRemembered<Address>('pools', (item) => isAddress(item))
  const found = useSearch(l1, (range) => getPools(l1, { ...range, targetChain }), [])
  // A launched pool owns its validator, so the portal finds it however little of the logs it can read.
  const launched = useL1Poll(
    async () => {
      const { owners } = await readRegistry(l1, targetChain)
      return filterPools(l1, { targetChain, addresses: owners })
    },
    [],
    LAUNCHED_INTERVAL_MS,
  )
  const proposal = useL1Poll(() => getProposal(l1, { targetChain }), [])
  const logged = (found.data?.items ?? []).map(({ address }) => address)
  const addresses = [...pinned.items, ...logged, ...(launched.data ?? [])]
  const isKnown = found.data !== undefined || addresses.length > 0
  const pools = {
    ...found,
    data: isKnown ? { ...found.data, items: [...new Set(addresses)] } : undefined,
  }

  const unit = info.data && stakeUnit(info.data)
  const figure = (value?: bigint) => (unit && value !== undefined ? amount(value, unit) : '–')
  const empty = <Empty icon="stake">No operator has created a pool yet.</Empty>
  return (
    <>
      <L1Prompt />
      {proposal.data && <ProposalNotice proposal={proposal.data} now={Date.now() / 1000} />}
      <Facts look="tiles">
        <Fact name="Your balance">{figure(balance.data)}</Fact>
        <Fact name="Total stake">{figure(info.data?.totalStake)}</Fact>
        <Fact name="Needed to launch">{figure(info.data?.minStake)}</Fact>
        <Fact name="Unbonding delay">{info.data ? duration(info.data.unbondingDelay) : '–'}</Fact>
      </Facts>
      <div class="columns with-aside">
        <Card title="Pools">
          {unit ? (
            <SearchResults search={pools} empty={empty}>
              {(items) => (
                <ul class="entries">
                  {items.map((pool) => (
                    <PoolItem
                      key={pool}
                      address={pool}
                      unit={unit}
                      onStaked={() => pinned.add(pool)}
                    />
                  ))}
                </ul>
              )}
            </SearchResults>
          ) : (
            <Pending of={info} l1 />
          )}
        </Card>
        <div class="stack">
          <Card title="Find a pool">
            <FindPool onFound={pinned.add} />
          </Card>
          <Card title="Before you stake">
            <Risks />
          </Card>
        </div>
      </div>
    </>
  )
}
