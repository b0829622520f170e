import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { date } from '../format.ts'
import type { Search } from '../hooks/search.ts'
import { Button } from './controls.tsx'
import { Pending } from './Pending.tsx'

/** Every entry that is shown polls its own status, so a list grows only on request. */
const PAGE_SIZE = 8

type Props<T> = {
  search: Search<T>
  /** Replaces a list without entries, once the search is complete. */
  empty: ComponentChildren
  children(items: T[]): ComponentChildren
}

/** Shows the first entries of a log search, with buttons for the rest. */
export function SearchResults<T>({ search, empty, children }: Props<T>): JSX.Element {
  const [limit, setLimit] = useState(PAGE_SIZE)
  const { items = [], older } = search.data ?? {}
  const hidden = items.length - limit
  return (
    <>
      <Pending of={search} l1 />
      {items.length > 0 ? children(items.slice(0, limit)) : search.data && !older && empty}
      {hidden > 0 && (
        <Button secondary onClick={() => setLimit(limit + PAGE_SIZE)}>
          Show more ({hidden} left)
        </Button>
      )}
      {older && (
        <p class="muted">
          The portal has searched back to {date(older.reach)}
          {older.continues ? ', and continues.' : '. Older entries may be missing.'}
        </p>
      )}
      {older?.error ? <Pending of={older} /> : null}
      {older && !older.continues && (
        <Button secondary onClick={search.searchOlder}>
          Search older blocks
        </Button>
      )}
    </>
  )
}
