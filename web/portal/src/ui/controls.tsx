import type { ComponentChildren, JSX } from 'preact'
import { useId } from 'preact/hooks'
import { formatUnits } from 'viem'
import { type Unit, amount, plain } from '../format.ts'

type ButtonProps = {
  busy?: boolean
  secondary?: boolean
  /** Without a handler, the button submits its form. */
  onClick?(): void
  children: ComponentChildren
}

/** A busy button is not `disabled`, because that would drop the keyboard's focus. */
export function Button({ busy, secondary, onClick, children }: ButtonProps): JSX.Element {
  return (
    <button
      type={onClick ? 'button' : 'submit'}
      class={secondary ? 'button secondary' : 'button'}
      aria-disabled={busy}
      onClick={onClick}
    >
      {children}
    </button>
  )
}

export function Form(props: { onSubmit(): void; children: ComponentChildren }): JSX.Element {
  const submit = (event: Event) => {
    event.preventDefault()
    props.onSubmit()
  }
  return (
    <form class="stack" noValidate onSubmit={submit}>
      {props.children}
    </form>
  )
}

type Input<T> = { label: string; value: T; onChange(value: T): void }

/** Radio buttons that look like tabs. */
export function Choice<T extends string>(
  props: Input<NoInfer<T>> & { options: Record<T, string> },
): JSX.Element {
  const name = useId()
  return (
    <div class="choice" role="radiogroup" aria-label={props.label}>
      {(Object.keys(props.options) as T[]).map((option) => (
        <label>
          <input
            type="radio"
            name={name}
            checked={option === props.value}
            onChange={() => props.onChange(option)}
          />
          {props.options[option]}
        </label>
      ))}
    </div>
  )
}

/** A field for an address, or with `rows` for longer hexadecimal data. */
export function HexField(props: Input<string> & { hint?: string; rows?: number }): JSX.Element {
  const id = useId()
  const attributes = {
    id,
    value: props.value,
    placeholder: '0x…',
    autocomplete: 'off',
    spellcheck: false,
    'aria-describedby': props.hint && `${id}-hint`,
    onInput: (event: { currentTarget: { value: string } }) =>
      props.onChange(event.currentTarget.value),
  }
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      {props.rows ? <textarea rows={props.rows} {...attributes} /> : <input {...attributes} />}
      {props.hint && <small id={`${id}-hint`}>{props.hint}</small>}
    </div>
  )
}

type AmountProps = Input<string> & {
  unit?: Unit
  balance?: bigint
  /** The largest amount that the user can send. Without it, the field has no button "Max". */
  max?: bigint
}

export function AmountField(props: AmountProps): JSX.Element {
  const { unit, balance, max } = props
  const id = useId()
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      <div class="amount">
        <input
          id={id}
          value={props.value}
          inputMode="decimal"
          placeholder="0.0"
          autocomplete="off"
          aria-describedby={`${id}-unit ${id}-balance`}
          onInput={(event) => props.onChange(event.currentTarget.value)}
        />
        <bdi id={`${id}-unit`}>{unit && plain(unit.symbol, 10)}</bdi>
      </div>
      <div class="card-head">
        <small id={`${id}-balance`}>
          Balance: {unit && balance !== undefined ? amount(balance, unit) : '–'}
        </small>
        {unit && max !== undefined && (
          <button
            type="button"
            class="link"
            onClick={() => props.onChange(formatUnits(max, unit.decimals))}
          >
            Max
          </button>
        )}
      </div>
    </div>
  )
}

export function Checkbox({ label, value, onChange }: Input<boolean>): JSX.Element {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={value} onChange={() => onChange(!value)} />
      {label}
    </label>
  )
}
