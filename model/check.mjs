// Simulates the Quint models from a seed, and writes their traces to traces/MODEL.jsonl for the replays.
// `cargo xtask model` runs this script. See docs/contributors/model.md.

import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

/**
 * `traces` and `steps` size a run at scale 1. Each of `faults` is a module with one rule switched off, and the
 * invariant that Quint must then find violated. Only the `quick` faults are searched at scale 1. No code replays
 * the traces of a model that is `designOnly`.
 */
const MODELS = {
  settlement: {
    traces: 20,
    steps: 50,
    faults: [{ module: 'relaunch_unseats_at_once', breaks: 'noMinorityTakeover', quick: true }],
  },
  fallback: {
    traces: 40,
    steps: 25,
    faults: [
      { module: 'fallback_is_not_verified', breaks: 'finalizedBlocksStay', quick: true },
      { module: 'fallback_is_not_verified', breaks: 'fallbackIsAuthorized' },
      { module: 'fallback_on_reorged_blocks', breaks: 'finalizedBlocksStay' },
    ],
  },
  bridge: {
    traces: 150,
    steps: 42,
    designOnly: true,
    faults: [
      { module: 'silence_outvotes_attesters', breaks: 'onlyListedPairsSteal' },
      { module: 'end_counts_from_recording', breaks: 'staleBatchesPostponeNothing', quick: true },
    ],
  },
  parameters: {
    traces: 30,
    steps: 80,
    faults: [
      { module: 'no_horizon', breaks: 'blocksHaveFinalRules', quick: true },
      { module: 'lock_in_without_notice', breaks: 'blocksHaveFinalRules' },
      { module: 'reads_latest_l1_block', breaks: 'blocksHaveFinalRules' },
    ],
  },
  signing: {
    traces: 15,
    steps: 30,
    faults: [
      { module: 'signature_before_sync', breaks: 'noEquivocation' },
      { module: 'forgotten_lock_votes_on', breaks: 'oneCertifiedBlockPerEraAndHeight' },
    ],
  },
};
/** Quint keeps the traces that it writes in memory, and a replay is slower than the simulation. */
const MAX_REPLAYED = 300;

process.chdir(path.dirname(fileURLToPath(import.meta.url)));

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    scale: { type: 'string', default: '1' },
    'if-outdated': { type: 'boolean' },
  },
});
const scale = Number(options.scale);

function quint(args, outputArgs = []) {
  const cli = 'node_modules/@informalsystems/quint/dist/src/cli.js';
  const env = { ...process.env, FORCE_COLOR: '0' };
  const settings = { encoding: 'utf8', env, maxBuffer: Infinity };
  const run = spawnSync(process.execPath, [cli, ...args, ...outputArgs], settings);
  const output = `${run.stdout}${run.stderr}`;
  // Quint prints a whole trace before its verdict.
  const summary = output.slice(Math.max(output.search(/^\[(ok|warning|violation|error)\]/m), 0));
  const fail = (reason) => {
    throw new Error(`${summary}\n${reason}. To repeat, run in model/:\nnpx quint ${args.join(' ')}`);
  };
  return { passed: run.status === 0, summary, fail };
}

/** Both directions of a fault use these arguments, so the correct model passes the search that finds the fault. */
function search(name) {
  const { traces, steps } = MODELS[name];
  const size = [`--max-samples=${traces * scale}`, `--max-steps=${steps}`];
  return ['run', `${name}.qnt`, '--backend=typescript', `--seed=${options.seed}`, ...size];
}

/** Converts a value of the Informal Trace Format (ITF) to plain JSON. A map becomes a sorted list of pairs. */
function plain(value) {
  if (typeof value !== 'object') return value;
  if (Array.isArray(value)) return value.map(plain);
  if ('#bigint' in value) return Number(value['#bigint']);
  if ('#set' in value) return plain(value['#set']);
  if ('#map' in value) return plain(value['#map']).sort(([a], [b]) => a - b);
  // A variant without a value has an empty tuple, which is omitted.
  if ('#tup' in value) return value['#tup'].length === 0 ? undefined : plain(value['#tup']);
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, plain(field)]));
}

/** The variable `replay` of each state, one line each. */
function linesOf(file) {
  const { vars, states } = JSON.parse(fs.readFileSync(file, 'utf8'));
  const replay = vars.find((name) => name.endsWith('::replay'));
  return states.map((state) => `${JSON.stringify(plain(state[replay]))}\n`).join('');
}

/** No invariant may be violated, and some trace must reach each observation. */
function simulate(name) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'ande-model-'));
  try {
    const { traces, designOnly } = MODELS[name];
    const count = designOnly ? 1 : Math.min(traces * scale, MAX_REPLAYED);
    const run = quint(search(name), [`--n-traces=${count}`, `--out-itf=${dir}/{seq}.json`]);
    if (!run.passed) run.fail(`${name} has failed`);
    if (!run.summary.startsWith('[ok]')) run.fail(`the traces of ${name} miss an observation`);
    const report = run.summary.split('\n').filter((line) => /^\[ok\]|^Checked|was observed/.test(line));
    console.log(`${name}: ${report.join('\n    ')}`);
    if (designOnly) return;
    const lines = Array.from({ length: count }, (_, index) => linesOf(`${dir}/${index}.json`));
    fs.mkdirSync('traces', { recursive: true });
    fs.writeFileSync(`traces/${name}.tmp`, lines.join(''));
    fs.renameSync(`traces/${name}.tmp`, `traces/${name}.jsonl`);
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
}

function findFault(name, { module, breaks }) {
  const run = quint([...search(name), `--main=${module}`, `--invariant=${breaks}`]);
  if (!run.summary.startsWith('[violation]')) run.fail(`Quint has not found the fault ${module}`);
  const [, explored] = run.summary.match(/out of (\d+) explored/);
  console.log(`${module}: violates ${breaks} in trace ${explored}, as expected`);
}

function isOutdated(name) {
  const written = fs.statSync(`traces/${name}.jsonl`, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return fs.readdirSync('.').some((file) => /\.(qnt|mjs)$/.test(file) && fs.statSync(file).mtimeMs > written);
}

try {
  if (!Number.isSafeInteger(scale) || scale < 1) throw new Error('--scale must be a positive integer');
  for (const name of positionals.length > 0 ? positionals : Object.keys(MODELS)) {
    if (!Object.hasOwn(MODELS, name)) throw new Error(`the models are ${Object.keys(MODELS).join(', ')}`);
    if (options['if-outdated']) {
      if (!MODELS[name].designOnly && isOutdated(name)) simulate(name);
      continue;
    }
    const types = quint(['typecheck', `${name}.qnt`]);
    if (!types.passed) types.fail(`${name} has a type error`);
    simulate(name);
    for (const fault of MODELS[name].faults) if (fault.quick || scale > 1) findFault(name, fault);
  }
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
