/**
 * Replays the regression corpus. The corpus contains every simulation that has ever failed, each with a note on the bug
 * that it found. There are two kinds of entry:
 *
 * - A single-node simulation is stored as a seed, the relative frequencies (weights) of the simulated operations, and
 *   an optional crash point. To run one that is not in the corpus, pass `--seed N --steps N --weights SHAPE`.
 * - A cluster simulation is stored as a minimized plan. Add one with `npm run sim -- --seed N --shrink --keep WORDS`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parsePlan } from '@torc/sim/cluster/plan';
import { runSeed } from '@torc/sim/cluster/seed-run';
import type { CrashPoint } from '@torc/sim/disk/operations';
import { type CrashDataLossMode, SingleNodeCrashRun } from '@torc/sim/runs/node-run';
import {
  FLUSH_STEP_WEIGHTS,
  COMPACTION_FAULT_STEP_WEIGHTS,
  DISK_FAULT_STEP_WEIGHTS,
  BASE_STEP_WEIGHTS,
  COMPACTION_STEP_WEIGHTS,
  type RandomWeightsByStepKind,
} from '@torc/sim/runs/workload-script';
import { flag, optionalFlag, parseCommandLine } from '../cli/command-line.ts';
import { integer, oneOf } from '../cli/flag-parsers.ts';
import { root } from '../root.ts';
import { CORPUS_FILE } from './shrink-plan.ts';

const WEIGHTS: Readonly<Record<string, RandomWeightsByStepKind>> = {
  plain: BASE_STEP_WEIGHTS,
  harsh: DISK_FAULT_STEP_WEIGHTS,
  tables: COMPACTION_STEP_WEIGHTS,
  'harsh-tables': COMPACTION_FAULT_STEP_WEIGHTS,
  flushing: FLUSH_STEP_WEIGHTS,
};

interface CorpusRun {
  readonly seed: number;
  readonly steps: number;
  readonly weights: string;
  readonly change: Partial<RandomWeightsByStepKind>;
  /**
   * The point at which the simulated node first crashes. This field and the next two are documented in
   * `SingleNodeCrashRunOptions`.
   */
  readonly crash?: CrashPoint;
  readonly loss?: CrashDataLossMode;
  readonly stepsAfter?: number;
  readonly found: string;
}

const options = await parseCommandLine({
  name: 'npm run corpus --',
  description: 'Replays every simulation that has ever failed.',
  flags: {
    seed: optionalFlag('--seed <n>', 'run only the single-node simulation with this seed', integer(0)),
    steps: flag('--steps <n>', 'number of steps, with --seed', integer(0), '80'),
    weights: flag('--weights <name>', Object.keys(WEIGHTS).join(', '), oneOf(Object.keys(WEIGHTS)), 'plain'),
  },
});

function chosenRuns(): readonly CorpusRun[] {
  const { seed, steps, weights } = options;
  if (seed === undefined) {
    return JSON.parse(readFileSync(join(root, 'corpus/node-runs.json'), 'utf8')) as readonly CorpusRun[];
  }
  return [{ seed, steps, weights, change: {}, found: 'selected by --seed' }];
}

let bad = 0;
for (const { seed, steps, weights, change, found, ...crash } of chosenRuns()) {
  const base = WEIGHTS[weights];
  if (base === undefined) throw new RangeError(`unknown --weights: ${weights}`);
  const result = await new SingleNodeCrashRun({ seed, steps, weights: { ...base, ...change }, ...crash }).run();
  const verdict = result.violations[0] ?? `good: ${result.writes} writes, ${result.incarnations} starts`;
  if (result.violations.length > 0) bad += 1;
  process.stdout.write(`seed ${seed} (${steps} steps, ${weights}): ${verdict} (${found})\n`);
}

interface ClusterCorpusRun {
  readonly found: string;
  readonly plan: unknown;
}

/**
 * Returns the cluster simulations in the regression corpus. Returns an empty list if `--seed` was given, because that
 * option runs only one single-node simulation.
 */
function clusterRuns(): readonly ClusterCorpusRun[] {
  if (options.seed !== undefined) return [];
  return JSON.parse(readFileSync(CORPUS_FILE, 'utf8')) as readonly ClusterCorpusRun[];
}

for (const { plan, found } of clusterRuns()) {
  const run = await runSeed(parsePlan(plan));
  if (run.violations.length > 0) bad += 1;
  const verdict = run.violations[0] ?? `good: ${run.operations.writes} writes, ${run.operations.reads} reads`;
  process.stdout.write(`cluster, seed ${run.seed}: ${verdict} (${found})\n`);
}
process.exitCode = bad === 0 ? 0 : 1;
