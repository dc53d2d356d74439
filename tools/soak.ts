/**
 * `npm run sim:soak`: runs cluster simulations with many seeds, in several processes, for a given time. It prints
 * progress and a final summary. Ctrl-C stops it and prints the summary so far.
 *
 * Each violation is printed at once, with the command that reproduces it, and makes this command fail. With `--sum`, it
 * adds up the totals that earlier invocations have saved.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { TRAFFIC_PATTERNS, generatePlan, seedChangesSharding } from '@torc/sim/cluster/plan-generator';
import { RunTotals, type RunTotalsJson } from '@torc/sim/cluster/run-totals';
import type { SeedResult } from '@torc/sim/cluster/seed-run';
import { SeedPool } from './sim/seed-pool.ts';
import { freshSeed, parseMinutesOption, parseIntegerOption } from './sim/numeric-options.ts';

const help = `npm run sim:soak -- [options]

  --minutes M      duration (default: 10)
  --hours H        run until H hours have been simulated, however long that takes
  --seed N         first seed (default: random)
  --jobs J         number of parallel processes (default: 2)
  --pace P         pace of all seeds, as for npm run sim
  --faults N       faults per seed, as for npm run sim
  --changes N      membership changes per seed, as for npm run sim
  --layouts        change layouts in every seed, as for npm run sim
  --json FILE      write the totals as JSON
  --sum FILE ...   add up files written by --json, without running any seeds
  --help           show this help
`;

const text = { type: 'string' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    minutes: text,
    hours: text,
    seed: text,
    jobs: text,
    pace: text,
    faults: text,
    changes: text,
    layouts: { type: 'boolean', default: false },
    json: text,
    sum: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

/** Interval between progress lines when the output is not a terminal. */
const LINE_EVERY_MS = 15_000;

const totals = new RunTotals();
const began = performance.now();

function minutesSoFar(): number {
  return (performance.now() - began) / 60_000;
}

function progress(minutes: number): string {
  const { seeds, counting, operations, violations } = totals.data;
  const asked = (operations['reads'] ?? 0) + (operations['writes'] ?? 0);
  const time = `${minutesSoFar().toFixed(1)}${Number.isFinite(minutes) ? ` of ${minutes}` : ''} min`;
  const sums = `${seeds} seeds (${counting} count), ${totals.hours.toFixed(2)} simulated hours, ${asked} operations`;
  return `${time}: ${sums}, ${violations.length} with violations`;
}

function summary(): void {
  const perMinute = totals.hours / Math.max(minutesSoFar(), 1 / 60_000);
  const lines = [...totals.lines(), `speed: ${perMinute.toFixed(2)} simulated hours a minute`];
  process.stdout.write(`\n${lines.join('\n')}\n`);
  store();
}

function store(): void {
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(totals.data, undefined, 2)}\n`);
}

function told(run: SeedResult): void {
  totals.add(run);
  for (const violation of run.violations) process.stdout.write(`\nVIOLATION seed ${run.seed}: ${violation}\n`);
  if (run.violations.length === 0) return;
  const given = (['pace', 'faults', 'changes'] as const).filter((name) => values[name] !== undefined);
  const flags = given.map((name) => ` --${name} ${values[name]}`).join('');
  process.stdout.write(`  npm run sim -- --seed ${run.seed}${flags}${values.layouts ? ' --layouts' : ''} --shrink\n`);
}

async function soak(): Promise<void> {
  const hours = parseIntegerOption('hours', values.hours, Number.MAX_SAFE_INTEGER, 1);
  const isTimed = values.minutes !== undefined || values.hours === undefined;
  const minutes = isTimed ? parseMinutesOption(values.minutes, 10) : Number.POSITIVE_INFINITY;
  const pace = TRAFFIC_PATTERNS.find((one) => one === values.pace);
  if (values.pace !== undefined && pace === undefined) {
    process.stderr.write(`--pace takes one of ${TRAFFIC_PATTERNS.join(', ')}, not ${values.pace}\n`);
    process.exitCode = 2;
    return;
  }
  const faults = values.faults === undefined ? {} : { faults: parseIntegerOption('faults', values.faults, 0) };
  const changes = values.changes === undefined ? {} : { changes: parseIntegerOption('changes', values.changes, 0) };
  let seed = parseIntegerOption('seed', values.seed, freshSeed());
  process.stdout.write(`first seed ${seed}\n`);
  const pool = new SeedPool({
    jobs: parseIntegerOption('jobs', values.jobs, 2, 1),
    planted: [],
    next: () =>
      minutesSoFar() < minutes && totals.hours < hours
        ? generatePlan({
            changesLayout: values.layouts || seedChangesSharding(seed),
            seed: seed++,
            ...faults,
            ...changes,
            ...(pace === undefined ? {} : { pace }),
          })
        : undefined,
    onRun: told,
  });
  const isTerminal = process.stdout.isTTY;
  const tick = (): void => void process.stdout.write(isTerminal ? `\r${progress(minutes)} ` : `${progress(minutes)}\n`);
  const timer = setInterval(tick, isTerminal ? 500 : LINE_EVERY_MS);
  // Ctrl-C discards the runs in progress, and still summarizes the finished ones.
  process.once('SIGINT', () => pool.stop());
  await pool.run();
  clearInterval(timer);
  summary();
}

if (values.help) process.stdout.write(help);
else if (values.sum) {
  for (const file of positionals) totals.merge(JSON.parse(readFileSync(file, 'utf8')) as RunTotalsJson);
  process.stdout.write(`${totals.lines().join('\n')}\n`);
  store();
} else await soak();
if (totals.data.violations.length > 0) process.exitCode = 1;
