import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { shortHex } from '../format.ts'
import { Icon } from './Icon.tsx'

/** An address or a hash, with a button that copies it. Use `full` where the user must check it. */
export function Hex({ value, full }: { value: string; full?: boolean }): JSX.Element {
  const [copied, setCopied] = useState(false)
  // Browsers offer the clipboard only to secure pages.
  if (!isSecureContext) return <code>{value}</code>
  const copy = () => navigator.clipboard.writeText(value).then(() => setCopied(true))
  return (
    <span class="hex">
      <code title={value}>{full ? value : shortHex(value)}</code>
      <button
        type="button"
        class="icon-button"
        aria-label={`${copied ? 'Copied' : 'Copy'} ${shortHex(value)}`}
        onClick={copy}
        onBlur={() => setCopied(false)}
      >
        <Icon name={copied ? 'check' : 'copy'} />
      </button>
    </span>
  )
}
