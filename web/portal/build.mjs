// Bundles the portal into dist/: flat static files that work under any path.
import { cp, readFile, readdir, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
// The bundle takes the SDK from its source (see tsconfig.json), which needs the generated ABIs.
import '../sdk/scripts/generate.mjs'

const root = import.meta.dirname
const dist = resolve(process.argv[2] ?? join(root, 'dist'))

/** Returns the directories of the npm packages that contributed code to the bundle. */
function bundledPackages(metafile) {
  const directories = Object.values(metafile.outputs)
    .flatMap((output) => Object.entries(output.inputs))
    .filter(([, input]) => input.bytesInOutput > 0)
    .map(([path]) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0])
    .filter((directory) => directory !== undefined)
  return [...new Set(directories)].sort().map((directory) => join(root, directory))
}

async function licenceOf(directory) {
  const { name, version } = JSON.parse(await readFile(join(directory, 'package.json'), 'utf8'))
  const file = (await readdir(directory)).find((entry) => /^licen[cs]e/i.test(entry))
  if (!file) throw new Error(`${name} has no licence file, so the portal cannot bundle it`)
  return `${name} ${version}\n\n${await readFile(join(directory, file), 'utf8')}`
}

const { metafile } = await build({
  absWorkingDir: root,
  entryPoints: [
    { in: 'src/main.tsx', out: 'portal' },
    { in: 'src/styles/index.css', out: 'portal' },
  ],
  outdir: dist,
  bundle: true,
  minify: true,
  format: 'esm',
  target: ['es2022', 'chrome111', 'firefox121', 'safari16.4'],
  legalComments: 'none',
  metafile: true,
})
await cp(join(root, 'public'), dist, { recursive: true })
const licences = await Promise.all(bundledPackages(metafile).map(licenceOf))
await writeFile(join(dist, 'licences.txt'), licences.join(`\n${'-'.repeat(72)}\n\n`))
