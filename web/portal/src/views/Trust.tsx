import { type BridgeTrust, getBridgeTrust } from '@ande/sdk'
import type { JSX } from 'preact'
import { contractOf } from '../chains.ts'
import { ETHER, amount, count, duration, plain } from '../format.ts'
import { useL1Poll } from '../hooks/l1.ts'
import { usePortal } from '../portal.ts'
import { Hex } from '../ui/Hex.tsx'
import { Badge, Card, Fact, Facts } from '../ui/layout.tsx'
import { Notice } from '../ui/Notice.tsx'
import { Pending } from '../ui/Pending.tsx'
import { L1Prompt } from '../wallet/prompts.tsx'
import { BridgeNotices } from './bridge/BridgeNotices.tsx'
import { ExitRecipient } from './bridge/ExitRecipient.tsx'
import { powersOf } from './powers.ts'
import { type Registry, readRegistry, smallestQuorum } from './validators.ts'

const INTERVAL_MS = 60_000

function Attesters({ trust: { attesters, verifier } }: { trust: BridgeTrust }): JSX.Element {
  if (!attesters) {
    return (
      <Card title="Verifier">
        <p>
          The contract <code>{verifier}</code> must approve withdrawals. It is not a committee of
          attesters, so the portal cannot tell how it decides. Ask the chain's owner.
        </p>
      </Card>
    )
  }
  const { threshold, members } = attesters
  const size = <Badge tone="info">{`${threshold} of ${members.length}`}</Badge>
  return (
    <Card title="Attesters" aside={size}>
      <p>
        Attesters execute every block themselves, and {threshold} must sign before the bridge pays.
        Alone they can steal nothing. Without {members.length - threshold + 1} of them, withdrawals
        stop.
      </p>
      <ul class="stack compact">
        {members.map(({ address, endpoint }) => (
          <li class="card-head">
            <Hex value={address} />
            <bdi class="muted">{plain(endpoint, 80)}</bdi>
          </li>
        ))}
      </ul>
    </Card>
  )
}

function Parties({ trust, registry }: { trust: BridgeTrust; registry: Registry }): JSX.Element {
  const { chain, account } = usePortal()
  const { capabilities, exitBlock, guardian, owner, ownerDelay } = trust
  const stakes = registry.validators
    .filter(({ status }) => status === 'active')
    .map((it) => it.stake)
  const total = stakes.reduce((sum, stake) => sum + stake, 0n)
  const fewest = `today as few as ${smallestQuorum(stakes)} of ${stakes.length}`
  const powers = powersOf(trust, `validators that hold two thirds of the stake (${fewest})`)
  return (
    <>
      <BridgeNotices bridge={trust} />
      <Notice tone="info" title="In short">
        {powers.summary}
      </Notice>
      <Facts look="tiles">
        <Fact name="The bridge holds">{amount(trust.balance, ETHER)}</Fact>
        <Fact name="Deposit cap">{trust.cap === null ? 'Closed' : amount(trust.cap, ETHER)}</Fact>
        {!capabilities.hasAdmin && (
          <Fact name="Can leave today">{amount(trust.leftToday, ETHER)}</Fact>
        )}
        <Fact name="Withdrawal delay">{duration(trust.delay)}</Fact>
      </Facts>
      <div class="columns">
        <Card title="Validators" aside={<Badge tone="info">{stakes.length} active</Badge>}>
          <p>
            Validators order transactions and post them to L1. {powers.validators} Forging a
            withdrawal costs them no stake.
          </p>
          <Facts>
            <Fact name="Active stake">{amount(total, registry.unit)}</Fact>
          </Facts>
        </Card>
        {capabilities.hasVerifier && <Attesters trust={trust} />}
        <Card
          title="Guardian"
          aside={guardian ? <Hex value={guardian} /> : <Badge tone="warning">None</Badge>}
        >
          <p>{powers.guardian}</p>
        </Card>
        <Card
          title="Owner"
          aside={owner ? <Hex value={owner} /> : <Badge tone="neutral">None</Badge>}
        >
          <p>{powers.owner}</p>
          {owner && (
            <Facts>
              <Fact name="Timelock, besides these waits">
                {ownerDelay ? duration(ownerDelay) : 'None'}
              </Fact>
            </Facts>
          )}
        </Card>
        <Card title="If withdrawals stop">
          <p>{powers.freezes}</p>
          {powers.end ? (
            <p>
              After {powers.end} without an attested block, anyone can end the bridge. You then
              recover your balance in the exit block under Bridge or with{' '}
              <code>ande bridge exit</code>, and need nobody's permission. Later transactions do not
              count.
              {capabilities.hasAdmin &&
                ' A contract wallet must have named an exit recipient before that block.'}
            </p>
          ) : (
            <p>This bridge has no exit. Your funds stay in it until the owner replaces it.</p>
          )}
          {exitBlock !== null && (
            <Facts>
              <Fact name="Exit block">{count(exitBlock)}</Fact>
            </Facts>
          )}
          {account && capabilities.hasAdmin && !trust.hasEnded && (
            <ExitRecipient key={account} account={account} isAlwaysShown />
          )}
        </Card>
        <Card title="This site">
          <p>
            You also trust this site, which tells your wallet where to send funds. Compare these L1
            addresses with those that the chain publishes.
          </p>
          <Facts>
            <Fact name="Bridge">
              <code>{trust.address}</code>
            </Fact>
            <Fact name="Consensus">
              <code>{contractOf(chain, 'consensus')}</code>
            </Fact>
          </Facts>
        </Card>
      </div>
    </>
  )
}

export function Trust(): JSX.Element {
  const { l1, chain, canReadL1 } = usePortal()
  const polled = useL1Poll(
    () => Promise.all([getBridgeTrust(l1, { targetChain: chain }), readRegistry(l1, chain)]),
    [],
    INTERVAL_MS,
  )
  const [trust, registry] = polled.data ?? []
  return (
    <>
      {canReadL1 ? <Pending of={polled} /> : <L1Prompt />}
      {trust && registry && <Parties trust={trust} registry={registry} />}
    </>
  )
}
