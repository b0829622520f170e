import { type NodeStatus, type Validator, stalledSeconds } from '@ande/sdk'
import type { JSX } from 'preact'
import { amount, count, plain } from '../../format.ts'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Hex } from '../../ui/Hex.tsx'
import { Badge, Card, Table, type Tone } from '../../ui/layout.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { L1Prompt } from '../../wallet/prompts.tsx'
import { readRegistry } from '../validators.ts'

const INTERVAL_MS = 60_000

const STATES: Record<Validator['status'], [Tone, string]> = {
  active: ['success', 'Active'],
  jailed: ['warning', 'Jailed'],
  exiting: ['neutral', 'Exiting'],
  exited: ['neutral', 'Exited'],
  tombstoned: ['error', 'Slashed'],
}

export function ValidatorTable({ node }: { node: NodeStatus }): JSX.Element {
  const { l1, chain, canReadL1 } = usePortal()
  const polled = useL1Poll(() => readRegistry(l1, chain), [], INTERVAL_MS)
  const registry = polled.data
  return (
    <Card title="Registered validators" aside={<small>Read from L1</small>}>
      {canReadL1 ? <Pending of={polled} /> : <L1Prompt />}
      {registry && (
        <Table
          caption="Registered validators"
          columns={['Validator', 'On L1', 'Node', 'Objections', 'Stake', 'Owner', 'Endpoint']}
          rows={registry.validators.map(({ id, status, stake, owner, endpoint }) => [
            id,
            <Badge tone={STATES[status][0]}>{STATES[status][1]}</Badge>,
            <Presence id={id} node={node} />,
            <Objections blocks={node.validators?.find((it) => it.id === id)?.objections} />,
            amount(stake, registry.unit),
            <Hex value={owner} />,
            // The validator chooses this text, so it is not a link.
            <bdi>{plain(endpoint, 80)}</bdi>,
          ])}
        />
      )}
      {registry && (
        <small>
          Objections are a validator's blocks that left out a transaction which the node of this
          page required. Only a validator's node counts them, from its last start.
        </small>
      )}
    </Card>
  )
}

/** Says what the node of this page knows about a validator's node. */
function Presence({ id, node }: { id: number; node: NodeStatus }): JSX.Element {
  const member = node.validators?.find((it) => it.id === id)
  if (!member) return <>Not in the set</>
  if (member.connected === false) return <Badge tone="error">Offline</Badge>
  if (member.connected) return <Badge tone="success">Online</Badge>
  if (stalledSeconds(node) !== null) return <>Unknown</>
  // A certificate needs only a quorum, so a slow validator can be missing from it too.
  const signer = member.signer.toLowerCase()
  const hasSigned = node.blocks.some(({ signers }) =>
    signers.some((it) => it.toLowerCase() === signer),
  )
  return hasSigned ? (
    <Badge tone="success">Signing</Badge>
  ) : (
    <Badge tone="warning">Slow or offline</Badge>
  )
}

function Objections({ blocks }: { blocks: number | null | undefined }): JSX.Element {
  if (!blocks) return <>{blocks ?? '–'}</>
  return <Badge tone="warning">{count(blocks)}</Badge>
}
