// Removes the previous build, and copies the repository's licences into the package.
import { copyFileSync, rmSync } from 'node:fs'

const at = (path) => new URL(path, import.meta.url)

rmSync(at('../dist'), { recursive: true, force: true })
for (const name of ['LICENSE-APACHE', 'LICENSE-MIT']) {
  copyFileSync(at(`../../../${name}`), at(`../${name}`))
}
