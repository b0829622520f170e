import { type NodeStatus, stalledSeconds } from '@ande/sdk'
import type { JSX } from 'preact'
import { getBlockNumber } from 'viem/actions'
import { date, duration, plain } from '../format.ts'
import { useL1Poll } from '../hooks/l1.ts'
import type { Polled } from '../hooks/poll.ts'
import { usePortal } from '../portal.ts'
import { Failure, Notice } from '../ui/Notice.tsx'

const MAX_TEXT = 300

function NodeNotices({ node }: { node: NodeStatus }): JSX.Element {
  const stalled = stalledSeconds(node)
  const reason = node.warnings[0] && `The node reports: ${plain(node.warnings[0], MAX_TEXT)}.`
  return (
    <>
      {stalled !== null && (
        <Notice tone="error" title={`No new block for ${duration(stalled)}`}>
          The chain has stalled, or the node of this page has lost it. Transactions and deposits
          wait until blocks continue, so do not send funds. {reason}
        </Notice>
      )}
      {stalled === null && !node.ready && (
        <Notice tone="warning" title="The node is not ready">
          The figures on this page may be out of date, so wait before you send funds. {reason}
        </Notice>
      )}
      {node.bridge?.state === 'open' && node.bridge.delays[0] && (
        <Notice tone="warning" title="Withdrawals are delayed">
          The node reports: {plain(node.bridge.delays[0].what, MAX_TEXT)}.
        </Notice>
      )}
      {node.forks.upgrades.map(({ fork, time, changes }) => (
        <Notice tone="info" title="A change of the chain's rules is scheduled">
          <bdi>{plain(changes.join(', ') || fork, MAX_TEXT)}</bdi> applies from {date(time)} at the
          earliest.
        </Notice>
      ))}
    </>
  )
}

/** Shows above every view what concerns the whole chain: outages, stalls and scheduled changes. */
export function ChainNotices({ status }: { status: Polled<NodeStatus> }): JSX.Element {
  const { l1, chain } = usePortal()
  const { error } = useL1Poll(
    async () => chain.sourceId && getBlockNumber(l1, { cacheTime: 0 }),
    [],
  )
  return (
    <>
      {status.error ? (
        <Failure error={status.error} />
      ) : (
        status.data && <NodeNotices node={status.data} />
      )}
      {error ? <Failure error={error} /> : null}
    </>
  )
}
