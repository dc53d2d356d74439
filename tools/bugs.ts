/**
 * `npm run bugs`: verifies that the simulation tests can find bugs. It enables each deliberately planted bug in turn,
 * and prints which checker catches it and after how many runs. The command fails if a bug goes undetected, or if a
 * checker also fails without the bug.
 *
 * Finding a rare bug takes hundreds of runs. To speed that up, `--remember` stores the seeds that exposed each bug, and
 * `--known` tries the stored seeds first, which usually finds the bug in one run. `npm test` uses `--known`. If a
 * stored seed no longer exposes its bug, the search continues with other seeds.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { PLANTED_BUGS } from '@torc/base/ports/probe';
import { detectPlantedBugs, type SeedsByBug } from '@torc/sim/bugs/detectors';
import { Progress } from './progress.ts';
import { root } from './root.ts';

const KNOWN_FILE = join(root, 'corpus/bug-seeds.json');

const { values } = parseArgs({
  options: {
    most: { type: 'string', default: '300' },
    only: { type: 'string' },
    known: { type: 'boolean', default: false },
    remember: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

if (values.help) {
  process.stdout.write('npm run bugs -- [--most RUNS] [--only BUG,BUG] [--known] [--remember]\n');
  process.exit(0);
}

const wanted = values.only?.split(',');
const unknown = wanted?.filter((name) => !PLANTED_BUGS.some((bug) => bug === name)) ?? [];
if (unknown.length > 0) {
  process.stderr.write(`unknown bug: ${unknown.join(', ')}; the planted bugs are ${PLANTED_BUGS.join(', ')}\n`);
  process.exit(2);
}
const bugs = PLANTED_BUGS.filter((bug) => wanted === undefined || wanted.includes(bug));
const stored = JSON.parse(readFileSync(KNOWN_FILE, 'utf8')) as SeedsByBug;
const seeds: Record<string, number> = { ...stored };
let missed = 0;
process.stdout.write(`${'bug'.padEnd(40)} ${'caught by'.padEnd(40)} runs  verdict\n`);
const progress = new Progress('bugs', bugs.length);
for await (const { bug, detector: catcher, runs, seed, verdict } of detectPlantedBugs(
  bugs,
  Number(values.most),
  values.known ? stored : {},
  (done) => progress.at(done),
)) {
  if (runs === 0) missed += 1;
  else seeds[bug] = seed;
  process.stdout.write(`${bug.padEnd(40)} ${catcher.padEnd(40)} ${String(runs).padStart(4)}  ${verdict}\n`);
}
if (values.remember) writeFileSync(KNOWN_FILE, `${JSON.stringify(seeds, undefined, 2)}\n`);
process.stdout.write(missed === 0 ? 'every planted bug is caught\n' : `${missed} planted bugs are NOT caught\n`);
process.exitCode = missed === 0 ? 0 : 1;
