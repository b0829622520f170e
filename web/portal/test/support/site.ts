import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import {
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
  createServer,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import { extname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Manifest } from '../../../test-support/devnet.js'

/** The portal must work under any path. */
const PATH = '/some/path/'
const TYPES: Record<string, string> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
}

type Edit = (response: string, request: string) => string

/** A web host for the portal. Like a node, it serves JSON-RPC on the same origin. */
export class Site {
  url = ''
  /** The URL of a proxy for L1, on another origin. */
  l1Url = ''
  /** The text of `portal.json`, which is missing if this is undefined. */
  config?: string
  nodeIsUp = true
  l1IsUp = true
  /** Edits the responses of L1. */
  editL1: Edit = (response) => response
  /** Edits the responses of the node. */
  editNode: Edit = (response) => response
  private readonly closers: (() => void)[] = []

  static async start(dist: string, manifest: Manifest): Promise<Site> {
    const site = new Site()
    const origin = await site.listen((request, response) => {
      if (request.method === 'GET') return site.serve(dist, request, response)
      if (!site.nodeIsUp) return response.destroy()
      return forward(manifest.validators[0]?.rpc ?? '', request, response, site.editNode)
    })
    site.url = origin + PATH
    site.l1Url = await site.listen((request, response) => {
      response.setHeader('access-control-allow-origin', '*')
      response.setHeader('access-control-allow-headers', 'content-type')
      response.setHeader('access-control-max-age', 600)
      if (request.method === 'OPTIONS') return response.end()
      if (!site.l1IsUp) return response.destroy()
      return forward(manifest.l1_rpc, request, response, site.editL1)
    })
    const { consensus, bridge, rewards } = manifest
    const contracts = { consensus, bridge, rewards }
    site.config = JSON.stringify({ name: 'Summit', l1_rpc: site.l1Url, contracts })
    return site
  }

  close(): void {
    this.closers.forEach((close) => close())
  }

  private async listen(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1')
    await once(server, 'listening')
    this.closers.push(() => server.close().closeAllConnections())
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  private async serve(dist: string, { url = '' }: IncomingMessage, response: ServerResponse) {
    const file = new RegExp(`^${PATH}(\\w+\\.\\w+)?(\\?|$)`).exec(url)
    const name = file?.[1] ?? 'index.html'
    const read = () => readFile(join(dist, name)).catch(() => undefined)
    const body = file && (name === 'portal.json' ? this.config : await read())
    response.writeHead(body ? 200 : 404, { 'content-type': TYPES[extname(name)] ?? 'text/plain' })
    response.end(body)
  }
}

async function forward(
  url: string,
  request: IncomingMessage,
  response: ServerResponse,
  edit: Edit,
): Promise<void> {
  const headers = { 'content-type': 'application/json' }
  try {
    const sent = await text(request)
    const upstream = await fetch(url, { method: 'POST', headers, body: sent })
    const body = edit(await upstream.text(), sent)
    response.writeHead(upstream.status, headers).end(body)
  } catch {
    response.destroy()
  }
}
