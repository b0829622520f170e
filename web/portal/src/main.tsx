import type { AndeChain } from '@ande/sdk'
import { type JSX, render } from 'preact'
import { App } from './App.tsx'
import { defineRollup } from './chains.ts'
import { type Config, connectPolicy, loadConfig } from './config.ts'
import { refreshAll, usePoll } from './hooks/poll.ts'
import { Button } from './ui/controls.tsx'
import { Loading } from './ui/layout.tsx'
import { Failure } from './ui/Notice.tsx'

let loaded: Config | undefined

/** Loads the settings once, and has the browser block requests to any other endpoint. */
async function configure(): Promise<Config> {
  if (loaded) return loaded
  loaded = await loadConfig()
  const policy = document.createElement('meta')
  policy.httpEquiv = 'Content-Security-Policy'
  policy.content = connectPolicy(loaded, location.origin)
  document.head.append(policy)
  return loaded
}

let started: { config: Config; chain: AndeChain } | undefined

async function start(): Promise<typeof started> {
  const config = await configure()
  return (started ??= { config, chain: await defineRollup(config) })
}

/** Shows the portal once its chain is known, and keeps trying until then. */
function Startup(): JSX.Element {
  const { data, error } = usePoll(start, [], () => undefined)
  if (data) return <App {...data} />
  return (
    <main class="startup stack">
      <h1 class="visually-hidden">Portal</h1>
      {error ? <Failure error={error} /> : <Loading />}
      {error ? <Button onClick={refreshAll}>Try again</Button> : null}
    </main>
  )
}

render(<Startup />, document.getElementById('app') as HTMLElement)
