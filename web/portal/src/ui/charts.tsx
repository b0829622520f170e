import type { JSX } from 'preact'
import type { Tone } from './layout.tsx'

// Each chart is one image to a screen reader, described by `summary`. Views add the figures as a
// table.

const share = (fraction: number) => `${100 * Math.min(1, fraction || 0)}%`

export function Meter({ fraction }: { fraction: number }): JSX.Element {
  return (
    <div class="meter" aria-hidden="true">
      <span style={{ width: share(fraction) }} />
    </div>
  )
}

export type Datum = { label: string; value: number; text: string; tone?: Tone }

/** Horizontal bars, scaled to the largest value. */
export function Bars({ summary, data }: { summary: string; data: Datum[] }): JSX.Element {
  const max = Math.max(...data.map((it) => it.value))
  return (
    <div class="bars" role="img" aria-label={summary}>
      {data.map(({ label, value, text }) => (
        <div>
          <span>{label}</span>
          <Meter fraction={value / max} />
          <span class="value">{text}</span>
        </div>
      ))}
    </div>
  )
}

/** Columns in the order of time, on an axis from zero to the largest value. */
export function Columns({ summary, data }: { summary: string; data: Datum[] }): JSX.Element {
  const peak = [...data].sort((a, b) => b.value - a.value)[0]
  return (
    <div role="img" aria-label={summary}>
      <div class="axis">{peak?.text}</div>
      <div class="plot">
        {data.map(({ label, value, text, tone }) => (
          <span
            class={tone ?? 'info'}
            title={`${label}: ${text}`}
            style={{ height: share(value / (peak?.value ?? 1)) }}
          />
        ))}
      </div>
      <div class="axis">
        <span>{data[0]?.label}</span>
        <span>{data.at(-1)?.label}</span>
      </div>
    </div>
  )
}

/** A range of blocks that belongs to one lane. Both ends are included. */
export type Span = { lane: string; first: number; last: number }

/** A Gantt chart of consecutive spans. */
export function Lanes({ summary, spans }: { summary: string; spans: Span[] }): JSX.Element {
  const [first, last] = [spans[0]?.first ?? 0, spans.at(-1)?.last ?? 0]
  const length = last - first + 1
  const lanes = [...new Set(spans.map((span) => span.lane))]
  lanes.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  return (
    <div class="lanes" role="img" aria-label={summary}>
      {lanes.map((lane) => (
        <>
          <span>{lane}</span>
          <div class="lane">
            {spans
              .filter((span) => span.lane === lane)
              .map((span) => (
                <span
                  title={`Blocks ${span.first} to ${span.last}`}
                  style={{
                    left: share((span.first - first) / length),
                    width: share((span.last - span.first + 1) / length),
                  }}
                />
              ))}
          </div>
        </>
      ))}
      <div class="axis">
        <span>Next block</span>
        <span>In {length} blocks</span>
      </div>
    </div>
  )
}
