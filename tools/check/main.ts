/**
 * `npm test`. Runs the steps in parallel, and prints a line for each, the output of those that failed, and the
 * totals. With CI=true a skipped test is a failure, because a skip in CI would go unnoticed.
 */
import { availableParallelism } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../root.ts';
import { freshSeed } from '../sim/fresh-seed.ts';
import { budgetLines, CALIBRATION_STEP, repeatCalibration } from './budget.ts';
import { stopAll } from './command.ts';
import { loadFailures, saveFailures, stepsToRepeat } from './failures.ts';
import { schedule, type FinishedStep } from './schedule.ts';
import { selectByFeature, selectByFile, selectByName, selectShard, UsageError, withPrerequisites } from './select.ts';
import { type Step, type Tier, TIERS } from './step.ts';
import { allSteps } from './steps.ts';
import { occupyCores, repeated } from './stress.ts';
import { emptyTestCounts, addTestCounts, summaryLine, type TestCounts } from './tally.ts';
import { inStartOrder, loadTimes, saveTimes, type TimesByStep } from './times.ts';

const HELP = `npm test                       run the quick tests
npm run check                  run the static checks
npm test -- --gate             run the gate: both of these, and the gate's own tests
npm run test:extended          run the extended tier
npm run test:nightly           run all four tiers, with a fresh seed
npm test -- FILE...            run these test files, of any tier

  --feature backup,import      run only the tests of these features or packages
  --only tidy,gate:process     run only these steps, of any tier
  --shard K/N                  run only part K of N parts of similar duration
  --failed                     repeat the steps and test files that failed in the last run
  --stress N                   repeat each selected step N times while all cores are busy
  --seed N                     use this seed in randomized tests (default: 1, or a fresh one in the nightly run)
  --compat FILE                also run this compatibility check, unless only the extended tier runs; can be repeated
  --verbose                    also print the output of steps that passed, and the times of their files or tests
  --record-times               store each step's duration and CPU time in tools/check/times.json
  --list                       list the steps of all tiers
`;

const OPTIONS = {
  static: { type: 'boolean' },
  gate: { type: 'boolean' },
  extended: { type: 'boolean' },
  nightly: { type: 'boolean' },
  feature: { type: 'string' },
  only: { type: 'string' },
  shard: { type: 'string' },
  stress: { type: 'string' },
  seed: { type: 'string' },
  compat: { type: 'string', multiple: true },
  verbose: { type: 'boolean' },
  'record-times': { type: 'boolean' },
  list: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

const FAILURES_FILE = join(root, 'build/failures.json');
const TIMES_FILE = join(import.meta.dirname, 'times.json');

type CommandLine = ReturnType<typeof parseArgs<{ options: typeof OPTIONS; allowPositionals: true }>>;

async function main(): Promise<number> {
  const typed = process.argv.slice(2);
  const failures = typed.includes('--failed') ? loadFailures(FAILURES_FILE) : undefined;
  if (failures?.steps.length === 0) return print('no step failed in the last run that finished\n');
  const args = [...(failures?.args ?? []), ...typed.filter((arg) => arg !== '--failed')];
  const commandLine = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const { values } = commandLine;
  if (values.help) return print(HELP);
  const tiers = tiersOf(commandLine);
  // With a fixed seed, a new failure comes from the change that is tested.
  const seed = values.seed ?? process.env['TORC_SEED'] ?? String(tiers.includes('nightly') ? freshSeed() : 1);
  const all = allSteps({ seed, compatibilityChecks: (values.compat ?? []).map((file) => resolve(file)) });
  if (values.list)
    return print(all.map((step) => `${step.name.padEnd(56)} ${step.tier.padEnd(8)} ${step.about}\n`).join(''));

  process.env['TORC_SEED'] = seed;
  if (tiers.includes('nightly')) print(`seed ${seed} (npm run test:nightly -- --seed ${seed} repeats it)\n`);
  const times = loadTimes(TIMES_FILE);
  const wanted = select(all, commandLine, times);
  const selected = failures === undefined ? wanted : stepsToRepeat(wanted, failures);
  if (selected.length === 0) return print('no step is selected\n');
  if (selected.some(({ tier }) => tier === 'extended' || tier === 'nightly')) process.env['TORC_ROUNDS'] ??= '4';
  const chosen = withPrerequisites(all, values.stress === undefined ? selected : underStress(selected, values.stress));

  process.on('SIGINT', () => interrupted(130));
  process.on('SIGTERM', () => interrupted(143));
  const finished = await schedule(inStartOrder(chosen, times), {
    cores: availableParallelism(),
    nowMs: () => performance.now(),
    onFinished: (step) => show(step, values.verbose === true),
  });
  saveFailures(FAILURES_FILE, [...args, '--seed', seed], chosen, finished);
  if (values['record-times']) saveTimes(TIMES_FILE, all, finished);
  // The nightly run repeats the gate's tests with more rounds, for which the budgets are not meant.
  if (!tiers.includes('nightly'))
    for (const line of budgetLines([...finished, ...(await repeatCalibration(finished))])) print(`${line}\n`);
  return summarize(finished, chosen.length - finished.length);
}

function tiersOf({ values }: CommandLine): readonly Tier[] {
  if (values.nightly) return TIERS;
  const gate: readonly Tier[] = values.gate || values.static ? ['quick', 'gate'] : [];
  if (values.extended) return [...gate, 'extended'];
  return gate.length > 0 ? gate : ['quick'];
}

function select(all: readonly Step[], commandLine: CommandLine, times: TimesByStep): readonly Step[] {
  const { values, positionals } = commandLine;
  const tiers = tiersOf(commandLine);
  // Two kinds of the gate's steps also run without it: the extended tier needs the calibration for its budget, and
  // `npm test` runs the checks that --compat names.
  const isAdded = ({ name, budget }: Step): boolean =>
    tiers.includes('extended') ? name === CALIBRATION_STEP : budget === 'compatibility';
  let steps: readonly Step[] = all.filter((step) => tiers.includes(step.tier) || isAdded(step));
  if (values.static) steps = steps.filter(({ kind }) => kind === 'static');
  if (values.only !== undefined) steps = selectByName(all, values.only.split(','));
  if (positionals.length > 0) steps = selectByFile(all, positionals.map(fromRoot));
  if (values.feature !== undefined) steps = selectByFeature(steps, values.feature.split(','));
  return values.shard === undefined ? steps : selectShard(steps, values.shard, times);
}

/** npm runs scripts in the root, and passes the caller's directory in INIT_CWD. */
function fromRoot(file: string): string {
  const caller = process.env['INIT_CWD'] ?? root;
  return relative(root, resolve(caller.startsWith(root) ? caller : root, file));
}

function underStress(steps: readonly Step[], count: string): readonly Step[] {
  if (!/^[1-9]\d*$/.test(count)) throw new UsageError(`--stress needs a number of runs, not "${count}"`);
  occupyCores(availableParallelism());
  return steps.map((step) => repeated(step, Number(count)));
}

/** Prints the totals, and returns the exit code. */
function summarize(finished: readonly FinishedStep[], notRunCount: number): number {
  const total = finished.map(({ result }) => countsOf(result)).reduce(addTestCounts, emptyTestCounts);
  const skipsFail = process.env['CI'] === 'true' && total.skipped.length > 0;
  if (total.skipped.length > 0) {
    print(skipsFail ? 'skipped tests are failures when CI=true:\n' : 'skipped:\n');
    for (const name of total.skipped) print(`  ${name}\n`);
  }
  const failed = finished.filter(({ result }) => !result.ok).map(({ step }) => step.name);
  if (failed.length > 0) print(`failed: ${failed.join(', ')}\n\`npm test -- --failed\` repeats them\n`);
  if (notRunCount > 0) print(`${notRunCount} steps were not run, because a static check failed\n`);
  print(`${process.uptime().toFixed(1)} s\n${summaryLine(total)}\n`);
  return failed.length > 0 || skipsFail ? 1 : 0;
}

/** A failed step without test counts counts as one failed test, so that a failed run never says "0 failed". */
function countsOf(result: FinishedStep['result']): TestCounts {
  return result.tally ?? { ...emptyTestCounts, failed: result.ok ? 0 : 1 };
}

function show({ step, result, seconds }: FinishedStep, verbose: boolean): void {
  const counts = result.tally === undefined ? '' : `: ${summaryLine(result.tally).replace('torc: ', '')}`;
  const times = `${seconds.toFixed(0).padStart(4)} s, CPU ${(result.cpuSeconds?.toFixed(0) ?? '?').padStart(3)} s`;
  print(`${result.ok ? 'ok  ' : 'FAIL'} ${times}  ${step.name}${counts}\n`);
  if (verbose) for (const line of result.slowest ?? []) print(`    ${line}\n`);
  if (verbose || !result.ok) print(result.output.replace(/(?<=.)$/, '\n').replaceAll(/^(?=.)/gm, '     '));
}

function interrupted(code: number): void {
  stopAll();
  process.exit(code);
}

function print(text: string): number {
  process.stdout.write(text);
  return 0;
}

try {
  process.exitCode = await main();
} catch (error) {
  const isUsageError = error instanceof UsageError || (error instanceof TypeError && 'code' in error);
  if (!isUsageError) throw error;
  process.stderr.write(`${error.message}\n${HELP}`);
  process.exitCode = 2;
}
