/**
 * Runs two kinds of simulation on many seeds: a single node, and the storage engine alone. The runs cover every kind of
 * workload, and include a crash at a random point. Every second storage engine run also has corrupt SSTables.
 * `test:deep` runs this script; `npm test` does only a few such simulations.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { CRASH_MOMENTS } from '@torc/sim/disk/operations';
import { SimRandom } from '@torc/sim/random';
import { EngineRun } from '@torc/sim/runs/engine-run';
import { NodeRun } from '@torc/sim/runs/node-run';
import {
  FLUSH_STEP_WEIGHTS,
  COMPACTION_FAULT_STEP_WEIGHTS,
  DISK_FAULT_STEP_WEIGHTS,
  type StepWeights,
} from '@torc/sim/runs/script';
import { parseIntegerOption } from './sim/numeric-options.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { seed: text, runs: text, help: { type: 'boolean', default: false } } });

if (values.help) {
  process.stdout.write('node tools/node-runs.ts [--seed N] [--runs N]\n');
  process.exit(0);
}

const SHAPES: readonly StepWeights[] = [COMPACTION_FAULT_STEP_WEIGHTS, DISK_FAULT_STEP_WEIGHTS, FLUSH_STEP_WEIGHTS];
const STEPS = 80;

const first = parseIntegerOption('seed', values.seed, 1);
const runs = parseIntegerOption('runs', values.runs, 200, 1);
let bad = 0;

function tell(what: string, seed: number, violations: readonly string[]): void {
  if (violations.length > 0) bad += 1;
  for (const violation of violations) process.stdout.write(`VIOLATION ${what}, seed ${seed}: ${violation}\n`);
}

for (let seed = first; seed < first + runs; seed += 1) {
  const random = new SimRandom(seed).fork('harsh run');
  const crash = { operation: 1 + random.below(150), moment: random.pick(CRASH_MOMENTS) };
  const weights = SHAPES[seed % SHAPES.length] as StepWeights;
  tell('node', seed, (await new NodeRun({ seed, steps: STEPS, weights, crash }).run()).violations);
  tell('engine', seed, (await new EngineRun({ seed, steps: STEPS, flips: seed % 2 === 1 }).run()).violations);
}
process.stdout.write(`${runs} runs of a node and ${runs} of an engine from seed ${first}: ${bad} with violations\n`);
process.exitCode = bad === 0 ? 0 : 1;
