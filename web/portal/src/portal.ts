import type { AndeChain } from '@ande/sdk'
import { createContext } from 'preact'
import { useContext, useMemo } from 'preact/hooks'
import { createClient } from 'viem'
import type { Account, Address, Chain, Client, Transport } from 'viem'
import { defineL1 } from './chains.ts'
import type { Config } from './config.ts'
import type { Progress } from './hooks/action.ts'
import { Problem } from './problem.ts'
import {
  NODE,
  type Request,
  endpoint,
  l1Endpoint,
  throughWallet,
  transportOf,
} from './transports.ts'
import type { Session } from './wallet/session.ts'
import { selectChain, signerFor } from './wallet/signer.ts'

export type Signers = {
  l1: Client<Transport, Chain, Account>
  l2: Client<Transport, AndeChain, Account>
}

/** The chains and the wallet, as every view uses them. */
export type Portal = {
  chain: AndeChain
  l1: Client<Transport, Chain, undefined>
  l2: Client<Transport, AndeChain, undefined>
  /** Is false while L1 is read through a wallet that is absent or on another network. */
  canReadL1: boolean
  session?: Session
  account?: Address
  /** Opens the choice of wallets. */
  connect(): void
  signers(progress: Progress): Promise<Signers>
}

export const PortalContext = createContext<Portal | undefined>(undefined)

export function usePortal(): Portal {
  return useContext(PortalContext) as Portal
}

function readerOf<C extends Chain>(chain: C, request: Request): Client<Transport, C, undefined> {
  // With CCIP-Read, any token contract could make the page fetch a URL.
  return createClient({ chain, transport: transportOf(request), ccipRead: false })
}

/** Builds the context. The readers keep their identity until their source changes. */
export function useNewPortal(
  config: Config,
  chain: AndeChain,
  session: Session | undefined,
  connect: () => void,
): Portal {
  const { rpc, l1Rpc } = config
  const provider = l1Rpc ? undefined : session?.wallet.provider
  const l2 = useMemo(() => readerOf(chain, endpoint(NODE, rpc)), [])
  const l1 = useMemo(() => {
    const l1Chain = defineL1(chain, config)
    return readerOf(l1Chain, l1Rpc ? l1Endpoint(l1Chain, l1Rpc) : throughWallet(l1Chain, provider))
  }, [provider])

  async function signers(progress: Progress): Promise<Signers> {
    if (!session) throw new Problem('Connect a wallet', 'Connect a wallet and try again.')
    // A transaction on the rollup also begins with checks on L1.
    if (!l1Rpc) await selectChain(l1.chain, session, progress)
    return { l1: signerFor(l1, session, progress), l2: signerFor(l2, session, progress) }
  }

  const canReadL1 = l1Rpc !== undefined || session?.chainId === l1.chain.id
  return { chain, l1, l2, canReadL1, session, account: session?.account, connect, signers }
}
