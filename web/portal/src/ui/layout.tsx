import type { ComponentChildren, JSX } from 'preact'
import { useId } from 'preact/hooks'
import { Icon, type IconName } from './Icon.tsx'

type Parent = { children: ComponentChildren }

export function Card(props: Parent & { title: string; aside?: ComponentChildren }): JSX.Element {
  const id = useId()
  return (
    <section class="card" aria-labelledby={id}>
      <div class="card-head">
        <h2 id={id}>{props.title}</h2>
        {props.aside}
      </div>
      {props.children}
    </section>
  )
}

/** A list of `Fact`s: as rows, in a grid, or as large tiles. */
export function Facts({
  look = 'facts',
  children,
}: Parent & { look?: 'facts' | 'grid' | 'tiles' }): JSX.Element {
  return <dl class={look}>{children}</dl>
}

export function Fact({ name, children }: Parent & { name: string }): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}

export type Tone = 'neutral' | 'info' | 'success' | 'warning' | 'error'

export function Badge({ tone, children }: Parent & { tone: Tone }): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>
}

/** Fills the place of a list that has no entries. */
export function Empty({ icon, children }: Parent & { icon: IconName }): JSX.Element {
  return (
    <div class="empty">
      <Icon name={icon} />
      {children}
    </div>
  )
}

export function Loading(): JSX.Element {
  return (
    <p class="empty" role="status">
      <span class="spinner" />
      Loading…
    </p>
  )
}

type TableProps = { caption: string; columns: string[]; rows: ComponentChildren[][] }

/** A table whose rows become labelled blocks on a phone. */
export function Table({ caption, columns, rows }: TableProps): JSX.Element {
  return (
    <table>
      <caption class="visually-hidden">{caption}</caption>
      <thead>
        <tr>
          {columns.map((column) => (
            <th scope="col">{column}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((cells) => (
          <tr>
            {cells.map((cell, index) => (
              <td data-column={columns[index]}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}
