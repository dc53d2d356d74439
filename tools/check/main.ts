/**
 * `npm test`. Runs the steps in parallel, and prints a line for each, the output of those that failed, and the
 * totals. With CI=true a skipped test is a failure, because a skip in CI would go unnoticed.
 */
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../root.ts';
import { freshSeed } from '../sim/fresh-seed.ts';
import { stopAll } from './command.ts';
import { loadFailures, saveFailures, stepsToRepeat } from './failures.ts';
import { schedule, type FinishedStep } from './schedule.ts';
import { selectSteps, UnknownStep, stepsUpToTier } from './step.ts';
import { allSteps } from './steps.ts';
import { emptyTestCounts, addTestCounts, summaryLine, type TestCounts } from './tally.ts';
import { loadTimes, longestFirst, saveTimes } from './times.ts';

const HELP = `npm test                         run the short steps
npm test -- --long               also run the long steps: the gate
npm run test:deep                run all steps with a fresh seed: the nightly run

  --only tidy,long:cli/backup    run only these steps and their prerequisites
  --failed                       repeat the steps and test files that failed in the last run
  --seed N                       use this seed in randomized tests (default: 1, or a fresh one for test:deep)
  --compat FILE                  also run this compatibility check; can be repeated
  --verbose                      also print the output of steps that passed, and the times of their files or tests
  --record-times                 store the times of this run, by which later runs start the slowest steps first
  --list                         list the steps
`;

const OPTIONS = {
  long: { type: 'boolean' },
  deep: { type: 'boolean' },
  only: { type: 'string' },
  seed: { type: 'string' },
  compat: { type: 'string', multiple: true },
  verbose: { type: 'boolean' },
  'record-times': { type: 'boolean' },
  list: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

const FAILURES_FILE = join(root, 'build/failures.json');

async function main(): Promise<number> {
  const typed = process.argv.slice(2);
  const failures = typed.includes('--failed') ? loadFailures(FAILURES_FILE) : undefined;
  if (failures?.steps.length === 0) return print('no step failed in the last run that finished\n');
  const args = [...(failures?.args ?? []), ...typed.filter((arg) => arg !== '--failed')];
  const { values } = parseArgs({ args, options: OPTIONS });
  if (values.help) return print(HELP);
  const tier = values.deep ? 'deep' : values.long ? 'long' : 'short';
  // With a fixed seed, a new failure comes from the change that is tested.
  const seed = values.seed ?? process.env['TORC_SEED'] ?? String(tier === 'deep' ? freshSeed() : 1);
  const steps = allSteps({ seed, compatibilityChecks: (values.compat ?? []).map((file) => resolve(file)) });
  if (values.list)
    return print(steps.map((step) => `${step.name.padEnd(48)} ${step.tier.padEnd(6)} ${step.about}\n`).join(''));

  process.env['TORC_SEED'] = seed;
  if (tier !== 'short') process.env['TORC_ROUNDS'] ??= '4';
  if (tier === 'deep') print(`seed ${seed} (npm run test:deep -- --seed ${seed} repeats it)\n`);
  const selected = values.only === undefined ? stepsUpToTier(steps, tier) : selectSteps(steps, values.only.split(','));
  const chosen = failures === undefined ? selected : stepsToRepeat(selected, failures);

  process.on('SIGINT', () => interrupted(130));
  process.on('SIGTERM', () => interrupted(143));
  const finished = await schedule(longestFirst(chosen, loadTimes()), {
    cores: availableParallelism(),
    nowMs: () => performance.now(),
    onFinished: (step) => show(step, values.verbose === true),
  });
  saveFailures(FAILURES_FILE, [...args, '--seed', seed], chosen, finished);
  if (values['record-times']) saveTimes(steps, finished);
  return summarize(finished, chosen.length - finished.length);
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
  const isUsageError = error instanceof UnknownStep || (error instanceof TypeError && 'code' in error);
  if (!isUsageError) throw error;
  process.stderr.write(`${error.message}\n${HELP}`);
  process.exitCode = 2;
}
