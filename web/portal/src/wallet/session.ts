import { useEffect, useState } from 'preact/hooks'
import { type Address, getAddress } from 'viem'
import { Problem } from '../problem.ts'
import { recall, remember } from '../storage.ts'
import { type Wallet, watchWallets } from './discovery.ts'

/** A connected wallet, with the account and the network that it has selected. */
export type Session = { wallet: Wallet; account: Address; chainId: number }

export type Wallets = {
  installed: Wallet[]
  session?: Session
  connect(wallet: Wallet): Promise<void>
  disconnect(): void
}

const LAST_WALLET = 'wallet'

/** Reads the wallet's state without a prompt. A locked wallet has no session. */
async function readSession(wallet: Wallet): Promise<Session | undefined> {
  const [account] = await wallet.provider.request({ method: 'eth_accounts' })
  if (!account) return undefined
  const chainId = Number(await wallet.provider.request({ method: 'eth_chainId' }))
  return { wallet, account: getAddress(account), chainId }
}

/** Follows the chosen wallet, and reconnects it when the user returns to the page. */
export function useWallets(): Wallets {
  const [installed, setInstalled] = useState<Wallet[]>([])
  const [chosenId, setChosenId] = useState(() => recall(LAST_WALLET))
  const [session, setSession] = useState<Session>()
  const chosen = installed.find((wallet) => wallet.id === chosenId)

  useEffect(() => watchWallets(setInstalled), [])
  useEffect(() => {
    if (!chosen) return undefined
    let newest = 0
    const update = async () => {
      const ticket = ++newest
      const current = await readSession(chosen).catch(() => undefined)
      if (ticket === newest) setSession(current)
    }
    void update()
    chosen.provider.on('accountsChanged', update)
    chosen.provider.on('chainChanged', update)
    return () => {
      newest++
      chosen.provider.removeListener('accountsChanged', update)
      chosen.provider.removeListener('chainChanged', update)
    }
  }, [chosen])

  function choose(next?: Session): void {
    remember(LAST_WALLET, next?.wallet.id ?? '')
    setChosenId(next?.wallet.id)
    setSession(next)
  }

  async function connect(wallet: Wallet): Promise<void> {
    await wallet.provider.request({ method: 'eth_requestAccounts' })
    const next = await readSession(wallet)
    if (!next) throw new Problem('The wallet shared no account', 'Unlock it and try again.')
    choose(next)
  }

  return { installed, session, connect, disconnect: () => choose() }
}
