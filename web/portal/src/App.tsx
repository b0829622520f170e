import { type AndeChain, getNodeStatus } from '@ande/sdk'
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { contractOf } from './chains.ts'
import type { Config } from './config.ts'
import { count } from './format.ts'
import { usePoll } from './hooks/poll.ts'
import { PortalContext, useNewPortal } from './portal.ts'
import { Icon, type IconName } from './ui/Icon.tsx'
import { Bridge } from './views/bridge/Bridge.tsx'
import { ChainNotices } from './views/ChainNotices.tsx'
import { Force } from './views/force/Force.tsx'
import { Network } from './views/network/Network.tsx'
import { Stake } from './views/stake/Stake.tsx'
import { Trust } from './views/Trust.tsx'
import { useWallets } from './wallet/session.ts'
import { WalletButton, WalletDialog } from './wallet/WalletDialog.tsx'

type Route = {
  /** The view's path, and the name of its icon. */
  id: IconName
  label: string
  title: string
  lead: string
  View(): JSX.Element
  /** The L1 contract without which the view is hidden. */
  needs?: string
}

const NETWORK: Route = {
  id: 'network',
  label: 'Network',
  title: 'Network',
  lead: 'The validators that order the chain, the batches that they post, and the fees.',
  View: Network,
}

const ROUTES: Route[] = [
  {
    id: 'bridge',
    label: 'Bridge',
    title: 'Bridge ETH and tokens',
    lead: 'Move funds between the settlement chain (L1) and the rollup.',
    View: Bridge,
    needs: 'bridge',
  },
  {
    id: 'stake',
    label: 'Stake',
    title: 'Stake in a pool',
    lead: 'A pool backs one validator for a fixed term, and shares its rewards and its losses.',
    View: Stake,
    needs: 'consensus',
  },
  {
    id: 'force',
    label: 'Force',
    title: 'Force a transaction',
    lead: 'If the validators leave your transaction out, queue it on L1. They must then include it.',
    View: Force,
    needs: 'consensus',
  },
  NETWORK,
  {
    id: 'trust',
    label: 'Trust',
    title: 'Whom the bridge trusts',
    lead: 'The bridge has no fraud or validity proofs. Your funds depend on the parties below.',
    View: Trust,
    needs: 'bridge',
  },
]

const STATUS_INTERVAL_MS = 5_000

function useHash(): string {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const update = () => setHash(location.hash)
    addEventListener('hashchange', update)
    update()
    return () => removeEventListener('hashchange', update)
  }, [])
  return hash
}

export function App({ config, chain }: { config: Config; chain: AndeChain }): JSX.Element {
  const wallets = useWallets()
  const [dialogOpen, setDialogOpen] = useState(false)
  const portal = useNewPortal(config, chain, wallets.session, () => setDialogOpen(true))
  const status = usePoll(() => getNodeStatus(portal.l2), [], STATUS_INTERVAL_MS)

  const hash = useHash()
  const routes = ROUTES.filter(({ needs }) => !needs || contractOf(chain, needs))
  const route = routes.find(({ id }) => hash === `#/${id}`) ?? routes[0] ?? NETWORK
  const heading = useRef<HTMLHeadingElement>(null)
  const previous = useRef(route)
  useLayoutEffect(() => {
    document.title = `${route.label} · ${chain.name}`
    // A screen reader announces the new view, and the next Tab enters it.
    if (previous.current !== route) heading.current?.focus()
    previous.current = route
  }, [route])

  return (
    <PortalContext.Provider value={portal}>
      <header>
        <button type="button" class="button skip" onClick={() => heading.current?.focus()}>
          Skip to content
        </button>
        <div class="brand">
          <img src="icon.svg" alt="" width="30" height="30" />
          <bdi>{chain.name}</bdi>
        </div>
        <nav aria-label="Views">
          {routes.map(({ id, label }) => (
            <a href={`#/${id}`} aria-current={id === route.id && 'page'}>
              <Icon name={id} />
              {label}
            </a>
          ))}
        </nav>
        <WalletButton />
      </header>
      <main class="stack">
        <div>
          <h1 ref={heading} tabIndex={-1}>
            {route.title}
          </h1>
          <p class="lead">{route.lead}</p>
        </div>
        <ChainNotices status={status} />
        <route.View />
      </main>
      <footer>
        <span>
          Chain ID {chain.id}
          {status.data && ` · Block ${count(status.data.chain.latest)}`}
        </span>
        <a href="licences.txt">Open-source licences</a>
      </footer>
      <WalletDialog wallets={wallets} open={dialogOpen} onClose={() => setDialogOpen(false)} />
    </PortalContext.Provider>
  )
}
