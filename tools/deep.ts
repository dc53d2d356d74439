/**
 * `npm run test:deep`: the longest test run. It first runs every step of `npm test` with a fresh random seed, including
 * the whole deep tier. It then runs further checks, including:
 * - Cluster simulations with 300 fresh seeds.
 * - The crash recovery test, with more crash points.
 * - The search for each deliberately planted bug, with more runs.
 * - Many simulations of a single node, and of the storage engine alone.
 * - The end-to-end test of the Kubernetes manifest and the Helm chart.
 *
 * The first seed is printed. Pass it as `--seed N` to repeat the run.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { MultiSeedRunTotals, type MultiSeedRunTotalsJson } from '@torc/sim/cluster/run-totals';
import { flag, optionalFlag, parseCommandLine } from './cli/command-line.ts';
import { anyText, integer } from './cli/flag-parsers.ts';
import { freshSeed } from './sim/fresh-seed.ts';
import { runCommand, stopAll } from './check/command.ts';
import { LANES, schedule } from './check/schedule.ts';
import type { Step } from './check/step.ts';
import { binFolder } from './root.ts';

const options = await parseCommandLine({
  name: 'npm run test:deep --',
  description: 'Runs every test, and further checks with fresh seeds.',
  flags: {
    seed: optionalFlag('--seed <n>', 'first seed (default: random)', integer(0)),
    seeds: flag('--seeds <n>', 'number of cluster simulations', integer(1), '300'),
    only: optionalFlag(
      '--only <step>',
      'tests, crash, bugs, nodes, clients, small-disks, dc-loss, kubernetes or seeds',
      anyText,
    ),
  },
});

const SEEDS = options.seeds;
const SEEDS_A_STEP = Math.min(25, SEEDS);
const STEP_LIMIT_MS = 3 * 60 * 60_000;
const CLIENT_MATRIX = '../packages/server/test/clients/cluster-matrix.deep.test.ts';
const SMALL_DISKS = '../packages/server/test/nemesis/small-disks.long.test.ts';

const first = options.seed ?? freshSeed();
const folder = mkdtempSync(join(tmpdir(), 'torc-deep-'));

function step(name: string, about: string, file: string, args: readonly string[]): Step {
  const run = async (): ReturnType<Step['run']> => {
    const argv = ['--conditions=torc-src', join('tools', file), ...args];
    const { code, output } = await runCommand(join(binFolder, 'node'), argv, {
      timeoutMs: STEP_LIMIT_MS,
      env: { TORC_SEED: String(first) },
    });
    // As in the gate, a skip in CI would go unnoticed.
    const skipFails = process.env['CI'] === 'true' && output.startsWith('skipped:');
    return { ok: code === 0 && !skipFails, output };
  };
  return { name, about, needs: [], run };
}

/**
 * Returns a step that runs the cluster simulation on one batch of seeds, and writes the batch's totals to a JSON file.
 */
function seedsFrom(at: number): Step {
  const seed = String(first + at);
  const args = ['--seed', seed, '--seeds', String(SEEDS_A_STEP), '--json', join(folder, `${seed}.json`)];
  return step(`seeds from ${seed}`, 'whole clusters under faults', 'sim/main.ts', args);
}

const all: readonly Step[] = [
  // This step runs alone because it needs both CPUs. Its tests run rings of real processes, which could time out if
  // another step competed for the CPUs.
  { ...step('tests', 'every step of the gate, with this seed', 'check/main.ts', ['--deep']), isExclusive: true },
  step('crash', 'crash enumeration', 'sim/crash.ts', ['--scripts', '40', '--seed', String(first)]),
  step('bugs', 'planted bugs, with more runs each', 'sim/bugs.ts', ['--most', '1000']),
  step('nodes', 'one node, and one engine, from many seeds', 'sim/node-runs.ts', [
    '--seed',
    String(first),
    '--runs',
    '1500',
  ]),
  step('clients', 'cluster clients in every state, beside a Redis Cluster', CLIENT_MATRIX, ['--whole']),
  step('small-disks', '2 GB of expiring values on disks of 400 MB', SMALL_DISKS, ['--whole']),
  step('dc-loss', 'a data centre lost and back', 'sim/main.ts', ['--scenario', 'dc-loss']),
  step('kubernetes', 'the manifest and the chart, under a real control plane', 'kubernetes/main.ts', []),
  ...Array.from({ length: Math.ceil(SEEDS / SEEDS_A_STEP) }, (_, at) => seedsFrom(at * SEEDS_A_STEP)),
];
const steps = all.filter(({ name }) => name.startsWith(options.only ?? ''));
if (steps.length === 0) {
  process.stderr.write(`unknown step: ${options.only}; the steps are ${all.map(({ name }) => name).join(', ')}\n`);
  process.exit(2);
}

process.once('SIGINT', () => {
  stopAll();
  rmSync(folder, { recursive: true });
  process.exit(130);
});

process.stdout.write(`first seed ${first} (npm run test:deep -- --seed ${first} repeats it)\n`);
const began = performance.now();
const finished = await schedule(steps, {
  lanes: LANES,
  nowMs: () => performance.now(),
  onFinished: ({ step: { name }, result, seconds }) => {
    const isSkipped = result.ok && result.output.startsWith('skipped:');
    const verdict = result.ok ? 'ok  ' : 'FAIL';
    process.stdout.write(`${isSkipped ? 'skip' : verdict} ${name} (${seconds.toFixed(0)} s)\n`);
    if (isSkipped || !result.ok) process.stdout.write(result.output);
  },
});

const totals = new MultiSeedRunTotals();
for (const {
  step: { name },
  result,
} of finished) {
  if (!name.startsWith('seeds from') || !result.ok) continue;
  const file = join(folder, `${name.slice('seeds from '.length)}.json`);
  totals.merge(JSON.parse(readFileSync(file, 'utf8')) as MultiSeedRunTotalsJson);
}
rmSync(folder, { recursive: true });
const failed = finished.filter(({ result }) => !result.ok).map(({ step: { name } }) => name);
process.stdout.write(`\n${totals.lines().join('\n')}\n`);
process.stdout.write(`${((performance.now() - began) / 60_000).toFixed(1)} minutes; `);
process.stdout.write(failed.length === 0 ? 'all passed\n' : `FAILED: ${failed.join(', ')}\n`);
process.exitCode = failed.length === 0 ? 0 : 1;
