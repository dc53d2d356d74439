/**
 * `npm test`. Runs the steps in parallel, and prints a line for each, the output of those that failed, and the
 * totals. With CI=true a skipped test is a failure, because a skip in CI would go unnoticed.
 */
import { loadFailures, saveFailures, stepsToRepeat } from './failures.ts';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../root.ts';
import { stopAll } from './command.ts';
import { type DeepTests, InvalidPart, parsePart, splitIntoParts } from './rotation.ts';
import { LANES, schedule, type FinishedStep } from './schedule.ts';
import { selectSteps, UnknownStep, stepsUpToTier, type Step } from './step.ts';
import { deepTier, allSteps } from './steps.ts';
import { emptyTestCounts, addTestCounts, summaryLine, type TestCounts } from './tally.ts';

const parts = splitIntoParts(deepTier());

const help = `npm test                        run the short steps
npm test -- --long              also run the long steps (about 50 minutes)
npm test -- --deep              also run the long and the deep steps
npm test -- --deep-part N       like --deep, with only part N of ${parts.length} of the deep steps, as CI does;
                                a commit's hash in place of N chooses the part of that commit
npm test -- --only tests,types  run only these steps and their prerequisites
npm test -- --failed            repeat the steps and test files that failed in the last run
npm test -- --verbose           also print the output of steps that passed, and the time of every test file
npm test -- --list              list the steps
`;

const FAILURES_FILE = join(root, 'build/failures.json');

/** The number of slowest files that are listed for a step of the long or deep tier. */
const SLOWEST_FILES = 10;

async function main(): Promise<number> {
  const typed = process.argv.slice(2);
  const failures = typed.includes('--failed') ? loadFailures(FAILURES_FILE) : undefined;
  if (failures?.steps.length === 0) return print('no step failed in the last run that finished\n');
  const args = [...(failures?.args ?? []), ...typed.filter((arg) => arg !== '--failed')];
  const { values } = parseArgs({
    args,
    options: {
      only: { type: 'string' },
      long: { type: 'boolean', default: false },
      deep: { type: 'boolean', default: false },
      'deep-part': { type: 'string' },
      list: { type: 'boolean', default: false },
      verbose: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return print(help);
  const part = values['deep-part'] === undefined ? undefined : parsePart(values['deep-part'], parts.length);
  const deep = part === undefined ? deepTier() : (parts[part - 1] as DeepTests);
  const steps = allSteps(deep);
  if (part !== undefined) print(describePart(part, deep));
  if (values.list) {
    const lines = steps.map(
      ({ name, about, tier }) => `${name.padEnd(13)}${about}${tier ? ` (--${tier})` : ''}
`,
    );
    return print(lines.join(''));
  }
  const tier = values.deep || part !== undefined ? 'deep' : values.long ? 'long' : 'short';
  // In the longer test tiers, randomized tests run four times as many rounds by default.
  if (tier !== 'short') process.env['TORC_ROUNDS'] ??= '4';
  // With a fixed seed, a new failure comes from the change that is tested. `test:deep` passes a fresh one.
  process.env['TORC_SEED'] ??= failures?.seed ?? '1';
  const chosen = values.only === undefined ? stepsUpToTier(steps, tier) : selectSteps(steps, values.only.split(','));
  return runGate(failures === undefined ? chosen : stepsToRepeat(chosen, failures), args, values.verbose);
}

function describePart(part: number, { files, seeds: { first, count } }: DeepTests): string {
  const repeat = `npm test -- --deep-part ${part} --only deep`;
  const lines = [`seeds ${first} to ${first + count - 1}`, ...files].map((line) => `  ${line}\n`);
  return `part ${part} of ${parts.length} of the deep tier (\`${repeat}\` repeats it):\n${lines.join('')}`;
}

async function runGate(chosen: readonly Step[], args: readonly string[], verbose: boolean): Promise<number> {
  process.on('SIGINT', () => interrupted(130));
  process.on('SIGTERM', () => interrupted(143));
  const startMs = performance.now();
  const onFinished = (finished: FinishedStep): void => show(finished, verbose);
  const finished = await schedule(chosen, { lanes: LANES, nowMs: () => performance.now(), onFinished });
  saveFailures(FAILURES_FILE, args, finished);
  const total = finished.map(({ result }) => countsOf(result)).reduce(addTestCounts, emptyTestCounts);
  const skipsFail = process.env['CI'] === 'true' && total.skipped.length > 0;
  if (total.skipped.length > 0) {
    process.stdout.write(skipsFail ? 'skipped tests are failures when CI=true:\n' : 'skipped:\n');
    for (const name of total.skipped) process.stdout.write(`  ${name}\n`);
  }
  process.stdout.write(`${((performance.now() - startMs) / 1000).toFixed(1)} s\n${summaryLine(total)}\n`);
  return total.failed > 0 || skipsFail || finished.some(({ result }) => !result.ok) ? 1 : 0;
}

/**
 * Returns the test counts of a step. If the step has no test counts and failed, it counts as one failed test, so that
 * the summary of a failed run never says "0 failed".
 */
function countsOf(result: FinishedStep['result']): TestCounts {
  return result.tally ?? { ...emptyTestCounts, failed: result.ok ? 0 : 1 };
}

function show({ step, result, seconds }: FinishedStep, verbose: boolean): void {
  const counts = result.tally === undefined ? '' : `  ${summaryLine(result.tally).replace('torc: ', '')}`;
  process.stdout.write(
    `${result.ok ? 'ok  ' : 'FAIL'} ${step.name.padEnd(12)} ${seconds.toFixed(1).padStart(5)} s${counts}\n`,
  );
  const listed = verbose ? Infinity : step.tier === undefined ? 0 : SLOWEST_FILES;
  for (const line of result.slowest?.slice(0, listed) ?? []) process.stdout.write(`     ${line}\n`);
  if (verbose || !result.ok) process.stdout.write(result.output.replace(/\n?$/, '\n').replaceAll(/^(?=.)/gm, '     '));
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
  const usage =
    error instanceof UnknownStep || error instanceof InvalidPart || (error instanceof TypeError && 'code' in error);
  if (!usage) throw error;
  process.stderr.write(`${error.message}\n${help}`);
  process.exitCode = 2;
}
