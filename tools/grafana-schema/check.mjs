// Checks the dashboards against Grafana's published schema, which consists of TypeScript types.
// Each dashboard becomes an object literal, so that the compiler also rejects unknown keys.
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const path = (name) => fileURLToPath(new URL(name, import.meta.url));
const dir = path('../../monitoring/grafana/dashboards/');
const dashboards = readdirSync(dir).map((name) => ({ name, text: readFileSync(dir + name, 'utf8') }));

// The check must reject each of these faults. Otherwise a type has silently become `any`.
const faults = [
  ['"schemaVersion"', '"schemaVersoin"'],
  ['"type": "stat"', '"type": "stats"'],
  ['"colorMode": "value"', '"colorMode": "bright"'],
  ['"drawStyle"', '"drawStile"'],
  ['"placement": "bottom"', '"placement": "left"'],
  ['"rowHeight": 0.8', '"rowHeight": "0.8"'],
  ['"cellHeight": "sm"', '"cellHeight": "small"'],
  ['"refId": "A"', '"refId": 1'],
].map(([right, wrong]) => {
  const dashboard = dashboards.find(({ text }) => text.includes(right));
  if (!dashboard) throw new Error(`no dashboard contains ${right}`);
  return { name: wrong, text: dashboard.text.replace(right, wrong) };
});

// The prefix has no line break, so errors have the line numbers of the JSON file.
const prefix = "import type { Dashboard } from './dashboard'; export const it: Dashboard = ";
const sources = new Map([...dashboards, ...faults].map((it, index) => [path(`${index}.ts`), it]));
const options = {
  strict: true,
  noEmit: true,
  skipLibCheck: true,
  types: [],
  lib: ['lib.es2022.d.ts'],
  // The package's `exports` find no types for an import without a file extension.
  resolvePackageJsonExports: false,
};
const host = ts.createCompilerHost(options);
host.readFile = (file) => (sources.has(file) ? prefix + sources.get(file).text : ts.sys.readFile(file));
const program = ts.createProgram([...sources.keys()], options, host);

const problems = [];
const rejected = new Set();
for (const { file, start, messageText } of ts.getPreEmitDiagnostics(program)) {
  const source = sources.get(file?.fileName);
  if (faults.includes(source)) {
    rejected.add(source);
    continue;
  }
  const line = file ? file.getLineAndCharacterOfPosition(start).line + 1 : 0;
  // The last line of a message is the most specific one.
  const reason = ts.flattenDiagnosticMessageText(messageText, '\n').split('\n').pop().trim();
  problems.push(`${source ? dir + source.name : file?.fileName}:${line}: ${reason}`);
}
for (const { name } of faults.filter((fault) => !rejected.has(fault))) {
  problems.push(`the check accepts a dashboard with ${name}`);
}

const { version } = JSON.parse(readFileSync(path('node_modules/@grafana/schema/package.json'), 'utf8'));
if (!readFileSync(path('../../docker-compose-testnet.yml'), 'utf8').includes(`grafana/grafana:${version}}`)) {
  problems.push(`docker-compose-testnet.yml does not run Grafana ${version}: update package.json in ${path('.')}`);
}
if (problems.length > 0) {
  console.error(`${problems.join('\n')}\nThe dashboards come from crates/operations/monitoring/src/dashboards/render.rs.`);
  process.exit(1);
}
console.log(`    ${dashboards.length} dashboards match Grafana ${version}, and ${faults.length} wrong ones do not`);
