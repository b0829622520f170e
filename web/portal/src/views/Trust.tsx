import { type BridgeTrust, getBridgeTrust } from '@ande/sdk'
import type { JSX } from 'preact'
import { contractOf } from '../chains.ts'
import { ETHER, amount, duration, plain, plural } from '../format.ts'
import { useL1Poll } from '../hooks/l1.ts'
import { usePortal } from '../portal.ts'
import { Hex } from '../ui/Hex.tsx'
import { Badge, Card, Fact, Facts } from '../ui/layout.tsx'
import { Notice } from '../ui/Notice.tsx'
import { Pending } from '../ui/Pending.tsx'
import { L1Prompt } from '../wallet/prompts.tsx'
import { BridgeNotices } from './bridge/BridgeNotices.tsx'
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
  const { chain } = usePortal()
  const { attesters, guardian, owner, ownerDelay } = trust
  const stakes = registry.validators
    .filter(({ status }) => status === 'active')
    .map((it) => it.stake)
  const total = stakes.reduce((sum, stake) => sum + stake, 0n)
  const quorum = smallestQuorum(stakes)
  const approvers = attesters
    ? `${attesters.threshold} of ${plural(attesters.members.length, 'attester')}`
    : 'the verifier'
  const delay = duration(trust.delay)
  return (
    <>
      <BridgeNotices bridge={trust} />
      <Notice tone="info" title="In short">
        Your funds can be stolen by {approvers} together with the owner, or with validators that
        hold two thirds of the stake (today as few as {quorum} of {stakes.length}).{' '}
        {guardian
          ? `The guardian then has ${delay} to stop the theft.`
          : 'No guardian is appointed to stop such a theft.'}{' '}
        The owner can also replace the bridge after 60 days of notice.
      </Notice>
      <Facts look="tiles">
        <Fact name="The bridge holds">{amount(trust.balance, ETHER)}</Fact>
        <Fact name="Deposit cap">{trust.cap === null ? 'Closed' : amount(trust.cap, ETHER)}</Fact>
        <Fact name="Can leave today">{amount(trust.leftToday, ETHER)}</Fact>
        <Fact name="Withdrawal delay">{delay}</Fact>
      </Facts>
      <div class="columns">
        <Card title="Validators" aside={<Badge tone="info">{stakes.length} active</Badge>}>
          <p>
            Validators order transactions and post them to L1. Alone they can steal nothing. With a
            third of the stake they can stop new withdrawals. Forging a withdrawal costs them no
            stake.
          </p>
          <Facts>
            <Fact name="Active stake">{amount(total, registry.unit)}</Fact>
          </Facts>
        </Card>
        <Attesters trust={trust} />
        <Card
          title="Guardian"
          aside={guardian ? <Hex value={guardian} /> : <Badge tone="warning">None</Badge>}
        >
          <p>
            The guardian can cancel a forged withdrawal during the delay of {delay}, and can pause
            all payments for 7 days in every 28. It can steal nothing, but it can hold up honest
            withdrawals in the same way.
          </p>
        </Card>
        <Card
          title="Owner"
          aside={owner ? <Hex value={owner} /> : <Badge tone="neutral">None</Badge>}
        >
          <p>
            The owner appoints the guardian. With 60 days of notice it can replace the bridge or the
            attesters, and take whatever is left. Withdraw within 28 days if this page announces a
            change that you do not trust.
          </p>
          {owner && (
            <Facts>
              <Fact name="Timelock">
                {ownerDelay ? duration(ownerDelay) : 'None: it acts at once'}
              </Fact>
            </Facts>
          )}
        </Card>
        <Card title="If withdrawals stop">
          <p>
            After 30 days without an attested block, anyone can end the bridge. You then recover
            your balance in the last attested block with <code>ande bridge exit</code>, and need
            nobody's permission. Later transactions do not count.
          </p>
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
