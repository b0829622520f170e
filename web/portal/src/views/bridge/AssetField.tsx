import type { JSX } from 'preact'
import { useId } from 'preact/hooks'
import type { Address } from 'viem'
import { plain, shortHex } from '../../format.ts'
import { Pending } from '../../ui/Pending.tsx'
import type { Tokens } from './tokens.ts'

type Props = {
  tokens: Tokens
  /** The token's address on L1. Ether has none. */
  value?: Address
  onChange(value?: Address): void
  onAdd(): void
}

export function AssetField({ tokens, value, onChange, onAdd }: Props): JSX.Element {
  const id = useId()
  const token = tokens.data?.find(({ l1Token }) => l1Token === value)
  return (
    <div class="field">
      <div class="card-head">
        <label for={id}>Asset</label>
        <button type="button" class="link" onClick={onAdd}>
          Add a token
        </button>
      </div>
      <select
        id={id}
        value={value ?? ''}
        onChange={(event) => onChange((event.currentTarget.value as Address) || undefined)}
      >
        <option value="">ETH</option>
        {value && !token && <option value={value}>{shortHex(value)}</option>}
        {tokens.data?.map(({ l1Token, symbol }) => (
          <option key={l1Token} value={l1Token}>
            {plain(symbol, 24)} ({shortHex(l1Token)})
          </option>
        ))}
      </select>
      {token && (
        <small>
          Anyone can list a token and name it “<bdi>{token.name}</bdi>”. Check its address on L1:{' '}
          <code>{token.l1Token}</code>
        </small>
      )}
      {tokens.error ? <Pending of={tokens} /> : null}
    </div>
  )
}
