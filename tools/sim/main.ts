/**
 * `npm run sim`: simulates whole clusters in virtual time, one per seed. `--seed N --verbose` replays a seed with its
 * trace, which ends with a line `hash HEX`; the same seed gives the same hash. A violation fails the command and prints
 * its seed.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { PLANTED_BUGS, type PlantedBug } from '@torc/base/ports/probe';
import { generatePlan } from '@torc/sim/cluster/plan-generator';
import { parsePlan, type ClusterPlan } from '@torc/sim/cluster/plan';
import { booleanFlag, flag, optionalFlag, parseCommandLine } from '../cli/command-line.ts';
import { anyText, integer, oneOf, positiveNumber } from '../cli/flag-parsers.ts';
import { freshSeed } from './fresh-seed.ts';
import { PLAN_FLAGS, planOptions } from './plan-flags.ts';
import { runSeeds } from './run-seeds.ts';
import { runReplicationSim } from './run-leaders.ts';
import { runScenario } from './run-scenario.ts';
import { shrinkFailingPlan } from './shrink-plan.ts';

const options = await parseCommandLine({
  name: 'npm run sim --',
  description:
    'Runs whole clusters on simulated disks, networks and clocks, injects faults, heals them, and checks the ' +
    'results.',
  flags: {
    seed: optionalFlag('--seed <n>', 'first seed (default: 1)', integer(0)),
    fresh: booleanFlag('--fresh', 'start from a random seed, and print it'),
    seeds: optionalFlag('--seeds <n>', 'number of seeds (default: 20, or 1 with --seed)', integer(0)),
    minutes: optionalFlag('--minutes <m>', 'run new seeds for this time instead of a fixed number', positiveNumber),
    jobs: flag('--jobs <n>', 'number of seeds to run in parallel processes', integer(1), '1'),
    operations: flag('--operations <n>', 'client operations per run', integer(1), '2200'),
    ...PLAN_FLAGS,
    dcs: optionalFlag('--dcs <n>', '1, 2 or 3 data centres (default: random)', oneOf([1, 2, 3])),
    plan: optionalFlag('--plan <file>', 'run a stored plan instead of seeds', anyText),
    verbose: booleanFlag('--verbose', 'print the trace of each run'),
    shrink: booleanFlag('--shrink', 'search for the smallest plan that fails in the same way as the first seed'),
    maxRuns: flag('--runs <n>', 'maximum number of runs for --shrink', integer(1), '300'),
    out: optionalFlag('--out <file>', 'write the shrunk plan to a file instead of printing it', anyText),
    keep: optionalFlag('--keep <words>', 'add the shrunk plan to the corpus, with this description', anyText),
    plant: optionalFlag('--plant <bug>', 'enable a planted bug', oneOf(PLANTED_BUGS)),
    leaders: booleanFlag('--leaders', 'simulate only the replication protocol (thousands of seeds a minute)'),
    scenario: optionalFlag('--scenario <name>', 'run a scripted scenario, such as dc-loss', anyText),
    json: optionalFlag('--json <file>', 'write the totals as JSON', anyText),
  },
});

const first = options.fresh ? freshSeed() : (options.seed ?? 1);
const count = options.seeds ?? (options.seed === undefined ? 20 : 1);
const untilMs = options.minutes === undefined ? undefined : performance.now() + options.minutes * 60_000;
const planted: readonly PlantedBug[] = options.plant === undefined ? [] : [options.plant];

function planOfSeed(seed: number): ClusterPlan {
  const { operations, dcs } = options;
  return generatePlan({ ...planOptions(seed, options), operations, ...(dcs === undefined ? {} : { dcs }) });
}

/**
 * Returns a function that supplies the next simulation plan: the one in the `--plan` file, or else one for each
 * successive seed.
 */
function plans(): () => ClusterPlan | undefined {
  if (options.plan !== undefined) {
    const stored = [parsePlan(JSON.parse(readFileSync(options.plan, 'utf8')))];
    return () => stored.shift();
  }
  let seed = first;
  return () => {
    const goesOn = untilMs === undefined ? seed < first + count : performance.now() < untilMs;
    return goesOn ? planOfSeed(seed++) : undefined;
  };
}

async function main(): Promise<boolean> {
  const { shrink, maxRuns, out, keep, jobs, verbose, scenario } = options;
  if (scenario !== undefined) return runScenario(scenario, verbose);
  if (options.fresh) process.stdout.write(`first seed ${first}\n`);
  if (options.leaders) {
    const goesOn = (done: number): boolean => (untilMs === undefined ? done < count : performance.now() < untilMs);
    return runReplicationSim({ first, goesOn, planted, verbose });
  }
  const next = plans();
  if (shrink) {
    const plan = next();
    return plan === undefined || !(await shrinkFailingPlan(plan, { planted, maxRuns, out, keep }));
  }
  const totals = await runSeeds({ jobs, planted, verbose, next });
  process.stdout.write(`\n${totals.lines().join('\n')}\n`);
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(totals.data, undefined, 2)}\n`);
  return totals.data.violations.length === 0;
}

process.exitCode = (await main()) ? 0 : 1;
