/**
 * `npm run bugs`: verifies that the simulation tests can find bugs. It enables each deliberately planted bug in turn,
 * and prints which checker catches it and after how many runs. The command fails if a bug goes undetected, or if a
 * checker also fails without the bug.
 *
 * Finding a rare bug takes hundreds of runs. To speed that up, `--remember` stores the seeds that exposed each bug, and
 * `--known` tries the stored seeds first, which usually finds the bug in one run. The extended tier uses `--known`.
 * If a stored seed no longer exposes its bug, the search continues with other seeds.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { PLANTED_BUGS } from '@torc/base/ports/probe';
import { detectPlantedBugs, type KnownSeedsByPlantedBug } from '@torc/sim/bugs/detection';
import { booleanFlag, flag, optionalFlag, parseCommandLine } from '../cli/command-line.ts';
import { integer, subsetOf } from '../cli/flag-parsers.ts';
import { Progress } from '../cli/progress.ts';
import { root } from '../root.ts';

const KNOWN_FILE = join(root, 'corpus/bug-seeds.json');

const options = await parseCommandLine({
  name: 'npm run bugs --',
  description: 'Enables each planted bug in turn, and fails unless a checker detects it.',
  flags: {
    maxRuns: flag('--most <runs>', 'maximum number of runs for each bug', integer(1), '300'),
    only: optionalFlag('--only <list>', 'bugs to enable (default: all)', subsetOf(PLANTED_BUGS)),
    known: booleanFlag('--known', 'try the stored seeds first'),
    remember: booleanFlag('--remember', 'store the seeds that exposed the bugs'),
  },
});

const bugs = options.only ?? PLANTED_BUGS;
const stored = JSON.parse(readFileSync(KNOWN_FILE, 'utf8')) as KnownSeedsByPlantedBug;
const seeds: Record<string, number> = { ...stored };
let missed = 0;
process.stdout.write(`${'bug'.padEnd(40)} ${'caught by'.padEnd(40)} runs  verdict\n`);
const progress = new Progress('bugs', bugs.length);
for await (const { bug, detector: catcher, runs, seed, verdict } of detectPlantedBugs(
  bugs,
  options.maxRuns,
  options.known ? stored : {},
  (done) => progress.at(done),
)) {
  if (runs === 0) missed += 1;
  else seeds[bug] = seed;
  process.stdout.write(`${bug.padEnd(40)} ${catcher.padEnd(40)} ${String(runs).padStart(4)}  ${verdict}\n`);
}
if (options.remember) writeFileSync(KNOWN_FILE, `${JSON.stringify(seeds, undefined, 2)}\n`);
process.stdout.write(missed === 0 ? 'every planted bug is caught\n' : `${missed} planted bugs are NOT caught\n`);
process.exitCode = missed === 0 ? 0 : 1;
