import { getBridgeState } from '@ande/sdk'
import type { JSX } from 'preact'
import { useL1Poll } from '../../hooks/l1.ts'
import { usePortal } from '../../portal.ts'
import { Empty, Card } from '../../ui/layout.tsx'
import { Pending } from '../../ui/Pending.tsx'
import { L1Prompt } from '../../wallet/prompts.tsx'
import { BridgeNotices } from './BridgeNotices.tsx'
import { EndBridge, Exit } from './Exit.tsx'
import { ExitRecipient } from './ExitRecipient.tsx'
import { useSentTransfers } from './history.ts'
import { useTokens } from './tokens.ts'
import { TransferForm } from './TransferForm.tsx'
import { Transfers } from './Transfers.tsx'

export function Bridge(): JSX.Element {
  const { l1, chain, account } = usePortal()
  const bridge = useL1Poll(() => getBridgeState(l1, { targetChain: chain }), [])
  const tokens = useTokens()
  const sent = useSentTransfers()
  const { endsAt, now = 0, hasEnded, hasMoved } = bridge.data ?? {}
  const canEnd = !hasEnded && !hasMoved && Boolean(endsAt && endsAt <= now)
  return (
    <>
      <L1Prompt />
      {bridge.data && <BridgeNotices bridge={bridge.data} />}
      {bridge.error ? <Pending of={bridge} /> : null}
      {canEnd && <EndBridge />}
      {account && bridge.data?.capabilities.hasAdmin && !hasEnded && (
        <ExitRecipient key={account} account={account} />
      )}
      <div class="columns with-form">
        {hasEnded ? (
          <Exit tokens={tokens} />
        ) : (
          <TransferForm bridge={bridge.data} tokens={tokens} onSent={sent.add} />
        )}
        <Card title="Your transfers">
          {account ? (
            <Transfers key={account} account={account} tokens={tokens} sent={sent.items} />
          ) : (
            <Empty icon="wallet">Connect a wallet to see its deposits and withdrawals.</Empty>
          )}
        </Card>
      </div>
    </>
  )
}
