/** The list of programs in `docs/start/compatibility.md` matches the tests. `TORC_WRITE_PAGES=1` writes it. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { TESTED_PROGRAMS, type TestedProgram } from './tested-programs.ts';

const PAGE = new URL('../../../docs/start/compatibility.md', import.meta.url);
const GENERATED = /(?<=<!-- programs:begin.*-->\n)[^]*?(?=<!-- programs:end -->)/;

function read(path: string): string {
  return readFileSync(new URL(path, import.meta.url), 'utf8');
}

/** The major and minor version that the program's environment pins. */
function versionOf({ library, environment }: TestedProgram): string {
  if (environment === 'system') return 'as installed';
  const locked = `"node_modules/${library}": {\n      "version": "`;
  const manifests = {
    root: ['../../../package-lock.json', locked],
    node: ['node/package-lock.json', locked],
    python: ['python/requirements.txt', `\n${library}==`],
    'python-search': ['python-search/requirements.txt', `\n${library}==`],
    go: ['go/go.mod', `${library} v`],
    java: ['java/pom.xml', `${library}</artifactId><version>`],
  } as const;
  const [path, prefix] = manifests[environment];
  return /^\d+\.\d+/.exec(read(path).split(prefix)[1] ?? '')?.[0] ?? assert.fail(`${path} does not pin ${library}`);
}

function table(): string {
  const rows = new Map<string, string[]>();
  for (const program of TESTED_PROGRAMS) {
    const key = `${program.name} | ${versionOf(program)}`;
    rows.set(key, [...(rows.get(key) ?? []), program.covers]);
  }
  const lines = [...rows].map(([key, covers]) => `| ${key} | ${covers.join('; ')} |\n`);
  return `\n| program | version | tested with |\n|---|---|---|\n${lines.join('')}\n`;
}

test('every program on the compatibility page is run by a test', () => {
  for (const { name, environment, script, test: file } of TESTED_PROGRAMS) {
    if (script === undefined) assert.ok(read(`../${file}`).includes(name), `${file} does not run ${name}`);
    else assert.notEqual(read(`${environment}/${script}`), '');
  }
});

test('docs/start/compatibility.md lists the tested programs', () => {
  const page = readFileSync(PAGE, 'utf8');
  assert.match(page, GENERATED);
  const made = page.replace(GENERATED, table);
  if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(PAGE, made);
  assert.equal(readFileSync(PAGE, 'utf8'), made, 'out of date: npm run docs');
});
