import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { type Hash, isHash } from 'viem'
import { useAction } from '../../hooks/action.ts'
import { useShared } from '../../hooks/shared.ts'
import { useRemembered } from '../../hooks/remembered.ts'
import { usePortal } from '../../portal.ts'
import { Button, Choice, Form, HexField } from '../../ui/controls.tsx'
import { ShowHidden, useHidden } from '../../ui/Hidden.tsx'
import { Card, Empty } from '../../ui/layout.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { L1Prompt } from '../../wallet/prompts.tsx'
import { Compose } from './Compose.tsx'
import { type Decoded, decodeSigned } from './decode.ts'
import { ForcedItem } from './ForcedItem.tsx'
import { Review } from './Review.tsx'

const SOURCES = { paste: 'Paste it', wallet: 'Sign it here' }

function Paste({ onSigned }: { onSigned(transaction: Decoded): void }): JSX.Element {
  const { chain } = usePortal()
  const action = useAction()
  const [text, setText] = useShared('signed', '')
  const submit = () => action.run(async () => onSigned(await decodeSigned(text, chain.id)))
  return (
    <Form onSubmit={submit}>
      <HexField
        label="Signed transaction"
        hint={`Sign it for chain ID ${chain.id} without sending it, for example with Foundry's “cast mktx”. It needs no tip.`}
        rows={6}
        value={text}
        onChange={setText}
      />
      <Button>Review</Button>
      <Outcome state={action.state} />
    </Form>
  )
}

export function Force(): JSX.Element {
  const queued = useRemembered<Hash>('forced', isHash)
  const hidden = useHidden('forced')
  const shown = queued.items.filter((hash) => !hidden.items.includes(hash))
  const [source, setSource] = useShared<keyof typeof SOURCES>('source', 'paste')
  const [reviewed, setReviewed] = useState<Decoded>()
  const Source = source === 'paste' ? Paste : Compose
  const onQueued = (hash: Hash) => {
    queued.add(hash)
    setReviewed(undefined)
  }
  return (
    <>
      <L1Prompt />
      <div class="columns with-form">
        <Card title="Transaction to force">
          <Choice label="Source" options={SOURCES} value={source} onChange={setSource} />
          <Source onSigned={setReviewed} />
        </Card>
        <Card title="Forced from this browser">
          {shown.length === 0 && (
            <Empty icon="force">The transactions that you force will appear here.</Empty>
          )}
          <ul class="entries">
            {shown.map((hash) => (
              <ForcedItem key={hash} hash={hash} onHide={() => hidden.add(hash)} />
            ))}
          </ul>
          <ShowHidden hidden={hidden} />
        </Card>
      </div>
      <Review transaction={reviewed} onQueued={onQueued} onClose={() => setReviewed(undefined)} />
    </>
  )
}
