/**
 * `npm run sim`: simulates whole clusters in virtual time, one per seed. `--seed N --verbose` replays a seed with its
 * trace, which ends with a line `hash HEX`; the same seed gives the same hash. A violation fails the command and prints
 * its seed.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { PLANTED_BUGS, type PlantedBug } from '@torc/base/ports/probe';
import { TRAFFIC_PATTERNS, generatePlan, seedChangesSharding } from '@torc/sim/cluster/plan-generator';
import { parsePlan, type ClusterPlan } from '@torc/sim/cluster/plan';
import { runSeeds } from './sim/run-seeds.ts';
import { runReplicationSim } from './sim/run-leaders.ts';
import { runScenario } from './sim/run-scenario.ts';
import { shrinkFailingPlan } from './sim/shrink-plan.ts';
import { freshSeed, parseMinutesOption, parseIntegerOption } from './sim/numeric-options.ts';

const help = `npm run sim -- [options]

Runs whole clusters on simulated disks, networks and clocks, injects faults, heals them, and checks the results.

  --seed N         first seed (default: 1)
  --fresh          start from a random seed, and print it
  --seeds N        number of seeds (default: 20, or 1 with --seed)
  --minutes M      run new seeds for M minutes instead of a fixed number
  --jobs J         number of seeds to run in parallel processes (default: 1)
  --operations N   client operations per run (default: 2200)
  --faults N       faults per run (default: 14, plus one per simulated minute or trickle round)
  --changes N      membership changes per run (default: random, up to 0.4 per fault)
  --layouts        keep changing the layout of database 0 in every run (default: in one of four)
  --pace P         dense, bursts or trickle (default: random), or hours for 2 to 4 simulated hours
  --dcs N          1, 2 or 3 data centres (default: random)
  --plan FILE      run a stored plan instead of seeds
  --verbose        print the trace of each run
  --shrink         search for the smallest plan that fails in the same way as the first seed
  --runs N         maximum number of runs for --shrink (default: 300)
  --out FILE       write the shrunk plan to FILE instead of printing it
  --keep WORDS     add the shrunk plan to the corpus, with WORDS as its description
  --plant BUG      enable a planted bug
  --leaders        simulate only the replication protocol, on in-memory stores (thousands of seeds a minute)
  --scenario NAME  run a scripted scenario, such as dc-loss
  --json FILE      write the totals as JSON
  --help           show this help
`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: {
    seed: text,
    fresh: flag,
    seeds: text,
    minutes: text,
    jobs: text,
    operations: text,
    faults: text,
    changes: text,
    layouts: flag,
    pace: text,
    dcs: text,
    plan: text,
    verbose: flag,
    shrink: flag,
    runs: text,
    out: text,
    keep: text,
    plant: text,
    scenario: text,
    leaders: flag,
    json: text,
    help: flag,
  },
});

if (values.help) {
  process.stdout.write(help);
  process.exit(0);
}

function oneOf<T extends string>(name: string, given: string, all: readonly T[]): T {
  const found = all.find((each) => each === given);
  if (found !== undefined) return found;
  process.stderr.write(`--${name} takes one of ${all.join(', ')}, not ${given}\n`);
  process.exit(2);
}

const first = values.fresh ? freshSeed() : parseIntegerOption('seed', values.seed, 1);
const count = parseIntegerOption('seeds', values.seeds, values.seed === undefined ? 20 : 1);
const untilMs =
  values.minutes === undefined ? undefined : performance.now() + parseMinutesOption(values.minutes, 1) * 60_000;
const planted: readonly PlantedBug[] = values.plant === undefined ? [] : [oneOf('plant', values.plant, PLANTED_BUGS)];

function planOfSeed(seed: number): ClusterPlan {
  return generatePlan({
    seed,
    changesLayout: values.layouts || seedChangesSharding(seed),
    operations: parseIntegerOption('operations', values.operations, 2200, 1),
    ...(values.faults === undefined ? {} : { faults: parseIntegerOption('faults', values.faults, 14) }),
    ...(values.changes === undefined ? {} : { changes: parseIntegerOption('changes', values.changes, 0) }),
    ...(values.pace === undefined ? {} : { pace: oneOf('pace', values.pace, TRAFFIC_PATTERNS) }),
    ...(values.dcs === undefined ? {} : { dcs: Number(oneOf('dcs', values.dcs, ['1', '2', '3'])) as 1 | 2 | 3 }),
  });
}

/**
 * Returns a function that supplies the next simulation plan: the one in the `--plan` file, or else one for each
 * successive seed.
 */
function plans(): () => ClusterPlan | undefined {
  if (values.plan !== undefined) {
    const stored = [parsePlan(JSON.parse(readFileSync(values.plan, 'utf8')))];
    return () => stored.shift();
  }
  let seed = first;
  return () => {
    const goesOn = untilMs === undefined ? seed < first + count : performance.now() < untilMs;
    return goesOn ? planOfSeed(seed++) : undefined;
  };
}

async function main(): Promise<boolean> {
  const { shrink, out, keep, verbose, scenario } = values;
  if (scenario !== undefined) return runScenario(scenario, verbose);
  if (values.fresh) process.stdout.write(`first seed ${first}\n`);
  if (values.leaders) {
    const goesOn = (done: number): boolean => (untilMs === undefined ? done < count : performance.now() < untilMs);
    return runReplicationSim({ first, goesOn, planted, verbose });
  }
  const next = plans();
  if (shrink) {
    const plan = next();
    const maxRuns = parseIntegerOption('runs', values.runs, 300, 1);
    return plan === undefined || !(await shrinkFailingPlan(plan, { planted, maxRuns, out, keep }));
  }
  const totals = await runSeeds({ jobs: parseIntegerOption('jobs', values.jobs, 1, 1), planted, verbose, next });
  process.stdout.write(`\n${totals.lines().join('\n')}\n`);
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(totals.data, undefined, 2)}\n`);
  return totals.data.violations.length === 0;
}

process.exitCode = (await main()) ? 0 : 1;
