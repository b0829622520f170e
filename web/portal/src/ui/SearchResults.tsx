import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Search } from '../hooks/search.ts'
import { Button } from './controls.tsx'
import { Pending } from './Pending.tsx'

/** Every entry that is shown polls its own status, so a list grows only on request. */
const PAGE_SIZE = 8

type Props<T> = {
  search: Search<T>
  /** Replaces a list without entries. */
  empty: ComponentChildren
  children(items: T[]): ComponentChildren
}

/** Shows the first entries of a log search, with buttons for the rest. */
export function SearchResults<T>({ search, empty, children }: Props<T>): JSX.Element {
  const [limit, setLimit] = useState(PAGE_SIZE)
  const { items = [], hasOlder } = search.data ?? {}
  const hidden = items.length - limit
  return (
    <>
      <Pending of={search} l1 />
      {items.length > 0 ? children(items.slice(0, limit)) : search.data && empty}
      {(hidden > 0 || hasOlder) && (
        <Button
          secondary
          onClick={hidden > 0 ? () => setLimit(limit + PAGE_SIZE) : search.searchOlder}
        >
          {hidden > 0 ? `Show more (${hidden} hidden)` : 'Search older blocks'}
        </Button>
      )}
    </>
  )
}
