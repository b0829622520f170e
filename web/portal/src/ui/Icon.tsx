import type { JSX } from 'preact'

const PATHS = {
  bridge: 'M4 8h15m-4-4 4 4-4 4M20 16H5m4-4-4 4 4 4',
  stake: 'm12 3 9 5-9 5-9-5zM3 12.5l9 5 9-5M3 17l9 5 9-5',
  force: 'M13 2 4 14h7l-1 8 10-13h-7z',
  network: 'M5 20v-8m7 8V4m7 16V9',
  trust: 'M12 3 4 6v6c0 4.5 3.4 7.7 8 9 4.6-1.3 8-4.5 8-9V6zm-3 9 2.2 2.2L15 10',
  wallet: 'M17 7V4H6a2 2 0 0 0-2 2v12a2 2 0 0 0 2 2h14V8H6a2 2 0 0 1-2-2m12 8h.01',
  check: 'm5 12.5 4.5 4.5L19 7.5',
  alert: 'M12 8v5m0 3.5h.01M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18',
  info: 'M12 16v-5m0-3.5h.01M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18',
  arrow: 'M5 12h14m-6-6 6 6-6 6',
  in: 'M12 4v12m-5-5 5 5 5-5M5 20h14',
  out: 'M12 16V4M7 9l5-5 5 5M5 20h14',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  close: 'm6 6 12 12M18 6 6 18',
}

export type IconName = keyof typeof PATHS

/** A decoration beside a text. Screen readers skip it. */
export function Icon({ name }: { name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  )
}
