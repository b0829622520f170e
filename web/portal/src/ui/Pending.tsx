import type { JSX } from 'preact'
import { explain } from '../explain.ts'
import type { Polled } from '../hooks/poll.ts'
import { usePortal } from '../portal.ts'
import { L1_ENDPOINT, NODE } from '../transports.ts'
import { Loading } from './layout.tsx'
import { Failure } from './Notice.tsx'

/** Shows a read's failure, or that it has no value yet. */
export function Pending({ of, l1 }: { of: Polled<unknown>; l1?: boolean }): JSX.Element | null {
  const { canReadL1 } = usePortal()
  if (l1 && !canReadL1) return <p class="muted">This needs a wallet that is on L1.</p>
  if (!of.error) return of.data === undefined ? <Loading /> : null
  // The page reports the outage of an endpoint once, at its top.
  const { title } = explain(of.error)
  const endpoint = [NODE, L1_ENDPOINT].find((name) => title.startsWith(name))
  if (!endpoint) return <Failure error={of.error} />
  return <p class="muted">{endpoint} must respond again before this updates.</p>
}
