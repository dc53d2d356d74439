/**
 * `npm run docs`: regenerates every page that is derived from the code. The gate fails if one is out of date.
 *
 * Most pages and golden files are written by the test that checks them, when `TORC_WRITE_PAGES` is 1.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { apiPages } from '../api/pages.ts';
import { diagram, withDiagram } from '../layers/diagram.ts';
import { binFolder, root } from '../root.ts';
import { filesUnder, packageNames } from '../source/files.ts';
import { BENCHMARKS_CHART, BENCHMARKS_PAGE, benchmarkChart } from './benchmark-chart.ts';
import { JSON_PAGE, jsonPage } from './json-page.ts';

function run(program: string, args: readonly string[]): void {
  const env = { ...process.env, TORC_WRITE_PAGES: '1' };
  if (spawnSync(join(binFolder, program), args, { cwd: root, stdio: 'inherit', env }).status !== 0) process.exit(1);
}

function read(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

const architecture = withDiagram(read('ARCHITECTURE.md'), diagram(packageNames()));
if (architecture === undefined) throw new Error('ARCHITECTURE.md lacks the markers layers:begin and layers:end');
writeFileSync(join(root, 'ARCHITECTURE.md'), architecture);

writeFileSync(join(root, BENCHMARKS_CHART), benchmarkChart(read(BENCHMARKS_PAGE)));

// The references of the API and of JSON are made from the declarations that the compiler emits.
run('tsc', ['-b']);
for (const { path, text } of apiPages()) writeFileSync(join(root, path), text);
writeFileSync(join(root, JSON_PAGE), jsonPage());

const tests = ['packages', 'tests'].flatMap((folder) => filesUnder(folder, '.test.ts'));
const writers = tests.filter((path) => /TORC_WRITE_PAGES|generated-page/.test(read(path)));
run('node', ['--conditions=torc-src', '--test', '--test-reporter=dot', ...writers]);
process.stdout.write('docs: regenerated; review the changes with git diff\n');
