import type { EIP1193Provider } from 'viem'
import { plain } from '../format.ts'

/** A browser wallet. It chooses its own name and icon, so both are untrusted. */
export type Wallet = { id: string; name: string; icon?: string; provider: EIP1193Provider }

type Announcement = { info?: Record<string, unknown>; provider?: EIP1193Provider } | null

const MAX_WALLETS = 32

function parse(announcement: Announcement): Wallet | undefined {
  const { info, provider } = announcement ?? {}
  const { rdns, name, icon } = info ?? {}
  if (typeof provider?.request !== 'function') return undefined
  if (typeof rdns !== 'string' || typeof name !== 'string') return undefined
  const isEmbedded = typeof icon === 'string' && icon.startsWith('data:image/')
  return { id: rdns, name: plain(name, 60), icon: isEmbedded ? icon : undefined, provider }
}

/** Reports the installed wallets (EIP-6963) whenever one announces itself. */
export function watchWallets(report: (wallets: Wallet[]) => void): () => void {
  const wallets: Wallet[] = []
  const listener = (event: Event) => {
    const wallet = parse((event as CustomEvent<Announcement>).detail)
    if (!wallet || wallets.length >= MAX_WALLETS) return
    if (wallets.some((known) => known.id === wallet.id)) return
    wallets.push(wallet)
    report([...wallets])
  }
  addEventListener('eip6963:announceProvider', listener)
  dispatchEvent(new Event('eip6963:requestProvider'))
  // The browsers inside some phone wallets offer only the older `window.ethereum`.
  const { ethereum } = window as { ethereum?: EIP1193Provider }
  if (wallets.length === 0 && ethereum) {
    report([{ id: 'injected', name: 'Browser wallet', provider: ethereum }])
  }
  return () => removeEventListener('eip6963:announceProvider', listener)
}
