/**
 * Runs two kinds of simulation on many seeds: a single node, and the storage engine alone. The runs cover every kind of
 * workload, and include a crash at a random point. Every second storage engine run also has corrupt SSTables.
 * This script is a step of the nightly run. The other tiers run only a few such simulations.
 */
import process from 'node:process';
import { CRASH_TIMINGS_IN_OPERATION } from '@torc/sim/disk/operations';
import { SimRandom } from '@torc/sim/random';
import { StorageEngineRun } from '@torc/sim/runs/engine-run';
import { SingleNodeCrashRun } from '@torc/sim/runs/node-run';
import {
  FLUSH_STEP_WEIGHTS,
  COMPACTION_FAULT_STEP_WEIGHTS,
  DISK_FAULT_STEP_WEIGHTS,
  type RandomWeightsByStepKind,
} from '@torc/sim/runs/workload-script';
import { flag, parseCommandLine } from '../cli/command-line.ts';
import { integer } from '../cli/flag-parsers.ts';

const { first, runs } = await parseCommandLine({
  name: 'node tools/sim/node-runs.ts',
  description: 'Simulates a single node, and the storage engine alone, on many seeds.',
  flags: {
    first: flag('--seed <n>', 'first seed', integer(0), '1'),
    runs: flag('--runs <n>', 'number of seeds', integer(1), '200'),
  },
});

const SHAPES: readonly RandomWeightsByStepKind[] = [
  COMPACTION_FAULT_STEP_WEIGHTS,
  DISK_FAULT_STEP_WEIGHTS,
  FLUSH_STEP_WEIGHTS,
];
const STEPS = 80;

let bad = 0;

function tell(what: string, seed: number, violations: readonly string[]): void {
  if (violations.length > 0) bad += 1;
  for (const violation of violations) process.stdout.write(`VIOLATION ${what}, seed ${seed}: ${violation}\n`);
}

for (let seed = first; seed < first + runs; seed += 1) {
  const random = new SimRandom(seed).fork('harsh run');
  const crash = { operation: 1 + random.below(150), moment: random.pick(CRASH_TIMINGS_IN_OPERATION) };
  const weights = SHAPES[seed % SHAPES.length] as RandomWeightsByStepKind;
  tell('node', seed, (await new SingleNodeCrashRun({ seed, steps: STEPS, weights, crash }).run()).violations);
  tell('engine', seed, (await new StorageEngineRun({ seed, steps: STEPS, flips: seed % 2 === 1 }).run()).violations);
}
process.stdout.write(`${runs} runs of a node and ${runs} of an engine from seed ${first}: ${bad} with violations\n`);
process.exitCode = bad === 0 ? 0 : 1;
