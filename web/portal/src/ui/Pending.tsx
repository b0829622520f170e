import type { JSX } from 'preact'
import { explain } from '../explain.ts'
import type { Polled } from '../hooks/poll.ts'
import { usePortal } from '../portal.ts'
import { NODE } from '../transports.ts'
import { Loading } from './layout.tsx'
import { Failure } from './Notice.tsx'

/** Shows a read's failure, or that it has no value yet. */
export function Pending({ of, l1 }: { of: Polled<unknown>; l1?: boolean }): JSX.Element | null {
  const { canReadL1 } = usePortal()
  if (l1 && !canReadL1) return <p class="muted">This needs a wallet that is on L1.</p>
  if (!of.error) return of.data === undefined ? <Loading /> : null
  // The page already reports an outage of the node once, at its top.
  if (!explain(of.error).title.startsWith(NODE)) return <Failure error={of.error} />
  return <p class="muted">This updates when the node responds again.</p>
}
