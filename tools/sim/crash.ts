/**
 * `npm run crash`: tests recovery from crashes and from corruption, in three ways:
 *
 * 1. It runs scripted workloads that include flushes, compactions and manifest rotations, and injects a crash before,
 *    during or after every disk operation. It uses six different models of which unsynced data a crash loses.
 * 2. It flips a bit in every byte of small data directories.
 * 3. It truncates each file of a data directory that was closed cleanly.
 *
 * It prints how many crashes were injected and where, which rarely executed code branches were reached, and every
 * violation. Unless `--scripts` is given, it also fails if its coverage has dropped: if too few crashes were injected,
 * or an expected branch was not reached.
 */
import process from 'node:process';
import { enumerateCrashes } from '@torc/sim/runs/crash-enumeration';
import { StorageEngineRun } from '@torc/sim/runs/engine-run';
import { FileTruncationRun } from '@torc/sim/runs/file-truncation-run';
import { BitFlipRun } from '@torc/sim/runs/bit-flip-run';
import { SingleNodeCrashRun } from '@torc/sim/runs/node-run';
import { COMPACTION_FAULT_STEP_WEIGHTS } from '@torc/sim/runs/workload-script';
import { flag, optionalFlag, parseCommandLine } from '../cli/command-line.ts';
import { integer } from '../cli/flag-parsers.ts';
import { Progress } from '../cli/progress.ts';

const options = await parseCommandLine({
  name: 'npm run crash --',
  description: 'Tests recovery from a crash at every disk operation, from bit flips and from truncation.',
  flags: {
    scripts: optionalFlag('--scripts <n>', 'number of workloads (default: 14); skips the coverage check', integer(0)),
    steps: flag('--steps <n>', 'steps in each workload', integer(0), '22'),
    seed: flag('--seed <n>', 'first seed', integer(0), '1'),
  },
});

/**
 * The minimum coverage of a run with the default options. `MIN_POINTS` is the minimum total number of points at which a
 * crash is injected. `MIN_INSIDE` is the minimum number of those points during each kind of operation in `INSIDE`:
 * flushes, compactions and manifest writes.
 */
const MIN_POINTS = 5000;
const MIN_INSIDE = 200;
/**
 * Approximate number of crashes that are injected into one scripted workload of 22 steps, each at a different point. It
 * is used only to estimate progress.
 */
const USUAL_POINTS = 450;
const INSIDE = ['flush', 'compact', 'manifest'];

const BRANCHES = [
  'memtable-flushed',
  'compacted-a-tier',
  'compacted-into-the-bottom',
  'flush-failed',
  'compaction-failed',
  'read-on-the-pool',
  'read-in-a-later-turn',
  'tables-read-from',
  'batch-delayed',
  'batch-written-in-parts',
  'manifest-rolled',
  'manifest-tail-cut',
  'segment-rolled',
  'tail-rewritten',
  'torn-tail-cut',
  'batch-refused-by-full-disk',
  'disk-full',
  'disk-has-room-again',
  'sync-on-the-pool',
  'stopped-by-failed-sync',
  'damage-marked',
];

/**
 * The number of runs of two additional simulations. `HARSH_RUNS` is for the simulation of a node with a full disk and
 * failing syncs. `DAMAGED_RUNS` is for the simulation of the storage engine alone, with corrupt SSTables.
 */
const HARSH_RUNS = 150;
const DAMAGED_RUNS = 20;

let bad = 0;
const first = options.seed;
const checksCounts = options.scripts === undefined;
const scripts = options.scripts ?? 14;
const points = new Map<string, number>();
const struck = new Map<string, number>();
const reached = new Map<string, number>();

function add(into: Map<string, number>, from: ReadonlyMap<string, number>): void {
  for (const [name, count] of from) into.set(name, (into.get(name) ?? 0) + count);
}

function violation(text: string): void {
  bad += 1;
  process.stdout.write(`VIOLATION ${text}\n`);
}

const crashes = new Progress('crash points', scripts);
for (let seed = first; seed < first + scripts; seed += 1) {
  let here = 0;
  for await (const run of enumerateCrashes(seed, options.steps)) {
    here += 1;
    crashes.at(seed - first + Math.min(0.99, here / USUAL_POINTS));
    add(points, new Map([[run.loss, 1]]));
    if (run.struck !== undefined) add(struck, new Map([[run.struck, 1]]));
    add(reached, run.reached);
    const { operation, moment } = run.crash;
    for (const problem of run.violations) {
      violation(`seed ${seed}, crash ${moment} operation ${operation} (${run.struck}), ${run.loss}: ${problem}`);
    }
  }
}

let total = 0;
for (const [loss, count] of points) {
  total += count;
  process.stdout.write(`${loss.padEnd(18)} ${String(count).padStart(6)} crash points\n`);
}
process.stdout.write(`${'total'.padEnd(18)} ${String(total).padStart(6)} crash points, ${bad} violations\n`);
for (const [where, count] of [...struck].sort(([, a], [, b]) => b - a))
  process.stdout.write(`crashes in         ${where.padEnd(10)} ${String(count).padStart(6)}\n`);

const others = new Progress('other runs', HARSH_RUNS + DAMAGED_RUNS);
for (let seed = first; seed < first + HARSH_RUNS; seed += 1) {
  others.at(seed - first);
  const run = await new SingleNodeCrashRun({ seed, steps: 80, weights: COMPACTION_FAULT_STEP_WEIGHTS }).run();
  add(reached, run.reached);
  for (const problem of run.violations) violation(`harsh run, seed ${seed}: ${problem}`);
}
for (let seed = first; seed < first + DAMAGED_RUNS; seed += 1) {
  others.at(HARSH_RUNS + seed - first);
  const run = await new StorageEngineRun({ seed, steps: 80, flips: true }).run();
  add(reached, run.reached);
  for (const problem of run.violations) violation(`engine run with flips, seed ${seed}: ${problem}`);
}
process.stdout.write(`other runs         ${HARSH_RUNS} with full disks, ${DAMAGED_RUNS} with damaged tables\n`);

const flips = new Progress('bit flips and cuts', 3);
for (const clean of [true, false]) {
  flips.at(clean ? 0 : 1);
  const result = await new BitFlipRun(first, clean).run();
  add(reached, result.reached);
  for (const problem of result.violations) violation(problem);
  const { flips: flipped, errors, damagedReads, scrubbed } = result;
  const kinds = [...result.bytes].map(([kind, bytes]) => `${kind} ${bytes}`).join(', ');
  process.stdout.write(
    `bit flips          ${String(flipped).padStart(6)} bytes (${kinds}), ${clean ? 'closed cleanly' : 'killed'}: ` +
      `${errors} detected at startup, ${damagedReads} by a read, ${scrubbed} by the scrub, ` +
      `${flipped - errors - damagedReads - scrubbed} cut as torn tail\n`,
  );
}
flips.at(2);
const cut = await new FileTruncationRun(first).run();
for (const problem of cut.violations) violation(problem);
process.stdout.write(
  `files cut short    ${String(cut.cuts).padStart(6)} times, closed cleanly: ${cut.refused} detected at startup\n`,
);
for (const [branch, count] of [...reached].sort(([a], [b]) => a.localeCompare(b)))
  process.stdout.write(`reached            ${branch} ${count}\n`);

if (checksCounts) {
  if (total < MIN_POINTS) violation(`only ${total} crash points`);
  for (const where of INSIDE) {
    const count = struck.get(where) ?? 0;
    if (count < MIN_INSIDE) violation(`only ${count} crash points in ${where}`);
  }
  for (const branch of BRANCHES) if (!reached.has(branch)) violation(`never reached: ${branch}`);
}
process.exitCode = bad === 0 ? 0 : 1;
