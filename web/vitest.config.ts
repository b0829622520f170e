import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'

const source = fileURLToPath(new URL('sdk/src', import.meta.url))

export default defineConfig({
  resolve: {
    alias: [
      { find: /^@ande\/sdk$/, replacement: `${source}/index.ts` },
      { find: /^@ande\/sdk\/(\w+)$/, replacement: `${source}/$1/index.ts` },
    ],
  },
  test: {
    globalSetup: 'test-support/generate.ts',
    projects: [
      {
        test: {
          name: 'unit',
          include: ['**/*.test.ts'],
          exclude: ['**/node_modules', '**/*.live.*'],
        },
      },
      {
        test: {
          name: 'live',
          include: ['**/*.live.test.ts'],
          globalSetup: 'test-support/global-setup.ts',
          testTimeout: 300_000,
          hookTimeout: 300_000,
          // Live tests often wait for blocks, but more browsers and devnets would starve each other.
          maxWorkers: 4,
          maxConcurrency: 12,
          sequence: { groupOrder: 1 },
          expect: { poll: { timeout: 120_000, interval: 500 } },
        },
      },
    ],
  },
})
