import { stalledSeconds } from '@ande/sdk'
import type { Batch, Fees, NodeStatus, ScheduleEntry, ValidatorSet } from '@ande/sdk'
import type { ComponentChildren, JSX } from 'preact'
import type { FeeHistory } from 'viem'
import { ETHER, GWEI, amount, count, percent, plural } from '../../format.ts'
import { Bars, Columns, Lanes, type Span } from '../../ui/charts.tsx'
import { Hex } from '../../ui/Hex.tsx'
import { Card, Fact, Facts, Table, type Tone } from '../../ui/layout.tsx'
import { offlineIds, remainingTolerance } from './presence.ts'

/** The stake chart shows this many validators, and its table shows all. */
const MAX_BARS = 10

type FiguresProps = { of: string; columns: string[]; rows: ComponentChildren[][] }

/** A chart's text alternative. */
function Figures({ of, ...table }: FiguresProps): JSX.Element {
  return (
    <details>
      <summary>
        Show as a table<span class="visually-hidden">: {of}</span>
      </summary>
      <Table caption={of} {...table} />
    </details>
  )
}

function describeTolerance(set: ValidatorSet, node: NodeStatus): string {
  const [offline, tolerance] = [offlineIds(node).length, remainingTolerance(set, node)]
  const lead = offline ? `The node does not reach ${plural(offline, 'validator')}. ` : ''
  const noun = offline ? 'further validator' : 'validator'
  if (tolerance < 0) return `${lead}The others are no quorum.`
  if (stalledSeconds(node) !== null) return `${lead}The node gets no blocks.`
  if (tolerance === 0) return `${lead}The failure of one ${noun} can stall the chain.`
  return `${lead}The chain tolerates the failure of ${plural(tolerance, noun)}.`
}

export function StakeChart({ set, node }: { set: ValidatorSet; node: NodeStatus }): JSX.Element {
  const members = [...set.members].sort((a, b) => b.weight - a.weight)
  const share = (weight: number) => percent(weight / set.totalWeight)
  const data = members
    .slice(0, MAX_BARS)
    .map(({ id, weight }) => ({ label: `Validator ${id}`, value: weight, text: share(weight) }))
  return (
    <Card title="Stake" aside={<small>Epoch {count(set.epoch)}</small>}>
      <Bars
        summary={data.map(({ label, text }) => `${label} has ${text}.`).join(' ')}
        data={data}
      />
      <p class="muted">
        {members.length > MAX_BARS && `These are the largest ${MAX_BARS} of ${members.length}. `}
        {describeTolerance(set, node)}
      </p>
      <Figures
        of="Stake"
        columns={['Validator', 'Voting key', 'Weight', 'Share']}
        rows={members.map((it) => [
          it.id,
          <Hex value={it.signer} />,
          count(it.weight),
          share(it.weight),
        ])}
      />
    </Card>
  )
}

/** Joins consecutive heights that have one proposer. */
function spansOf(schedule: ScheduleEntry[]): Span[] {
  const spans: Span[] = []
  for (const { height, validatorId } of schedule) {
    const [lane, previous] = [`Validator ${validatorId}`, spans.at(-1)]
    if (previous?.lane === lane) previous.last = height
    else spans.push({ lane, first: height, last: height })
  }
  return spans
}

export function ScheduleChart({ schedule }: { schedule: ScheduleEntry[] }): JSX.Element {
  const spans = spansOf(schedule)
  return (
    <Card title="Proposer schedule" aside={<small>Next {plural(schedule.length, 'block')}</small>}>
      <Lanes
        summary={`The next proposers are ${spans.map(({ lane }) => lane).join(', ')}.`}
        spans={spans}
      />
      <Figures
        of="Proposer schedule"
        columns={['Proposer', 'First block', 'Last block']}
        rows={spans.map(({ lane, first, last }) => [lane, count(first), count(last)])}
      />
    </Card>
  )
}

const BATCH_STATES: Record<Batch['state'], [Tone, string]> = {
  created: ['neutral', 'Waiting'],
  submitted: ['neutral', 'Waiting'],
  failed: ['neutral', 'Waiting'],
  included: ['info', 'Posted to L1'],
  finalized: ['success', 'Settled'],
}

export function BatchChart({ batches }: { batches: Batch[] }): JSX.Element {
  const total = batches.reduce((sum, { header }) => sum + header.txCount, 0)
  const data = batches.map(({ index, header, state }) => ({
    label: `Batch ${count(index)}`,
    value: header.txCount,
    text: plural(header.txCount, 'transaction'),
    tone: BATCH_STATES[state][0],
  }))
  return (
    <Card title="Batches" aside={<small>Transactions per batch</small>}>
      <Columns summary={`The newest batches hold ${plural(total, 'transaction')}.`} data={data} />
      <div class="legend" aria-hidden="true">
        {[...new Map(Object.values(BATCH_STATES))].map(([tone, name]) => (
          <span class={tone}>{name}</span>
        ))}
      </div>
      <Figures
        of="Batches"
        columns={['Batch', 'Last block', 'Transactions', 'State']}
        rows={batches
          .toReversed()
          .map(({ index, header, state }) => [
            count(index),
            count(header.endHeight),
            count(header.txCount),
            BATCH_STATES[state][1],
          ])}
      />
    </Card>
  )
}

export function FeeChart({ fees, history }: { fees: Fees; history: FeeHistory }): JSX.Element {
  const blocks = history.gasUsedRatio.map((_, index) => {
    const [base, tip] = [history.baseFeePerGas[index] ?? 0n, history.reward?.[index]?.[0] ?? 0n]
    return { number: count(history.oldestBlock + BigInt(index)), base, tip }
  })
  const data = blocks.map(({ number, base, tip }) => ({
    label: `Block ${number}`,
    value: Number(base + tip),
    text: amount(base + tip, GWEI),
  }))
  return (
    <Card title="Fees" aside={<small>Base fee plus median tip</small>}>
      <Columns summary={`Gas cost ${data.at(-1)?.text} in the latest block.`} data={data} />
      {fees.pricing && (
        <Facts>
          <Fact name="Lowest tip">{amount(fees.pricing.floor, GWEI)}</Fact>
          <Fact name="A transfer costs">{amount(fees.pricing.transferCost, ETHER)}</Fact>
        </Facts>
      )}
      <Figures
        of="Fees"
        columns={['Block', 'Base fee', 'Median tip']}
        rows={blocks
          .toReversed()
          .map((it) => [it.number, amount(it.base, GWEI), amount(it.tip, GWEI)])}
      />
    </Card>
  )
}
