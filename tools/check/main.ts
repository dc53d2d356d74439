/**
 * `npm test`. Runs the steps two at a time, and prints a line for each, the output of those that failed, and the
 * totals. With CI=true a skipped test is a failure, because a skip in CI would go unnoticed.
 */
import { parseArgs } from 'node:util';
import { root } from '../root.ts';
import { stopAll } from './command.ts';
import { type DeepTests, InvalidPart, parsePart, splitIntoParts } from './rotation.ts';
import { schedule, type FinishedStep } from './schedule.ts';
import { currentCommit, seedVariables } from './seeds.ts';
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
npm test -- --verbose           also print the output of steps that passed, and the time of every test file
npm test -- --list              list the steps
`;

const lanes = 2;

/** The number of slowest files that are listed for a step of the long or deep tier. */
const SLOWEST_FILES = 10;

async function main(): Promise<number> {
  const { values } = parseArgs({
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
  Object.assign(process.env, seedVariables(process.env['TORC_SEED'], currentCommit(root)));
  const chosen = values.only === undefined ? stepsUpToTier(steps, tier) : selectSteps(steps, values.only.split(','));
  return runGate(chosen, values.verbose);
}

function describePart(part: number, { files, seeds: { first, count } }: DeepTests): string {
  const repeat = `npm test -- --deep-part ${part} --only deep`;
  const lines = [`seeds ${first} to ${first + count - 1}`, ...files].map((line) => `  ${line}\n`);
  return `part ${part} of ${parts.length} of the deep tier (\`${repeat}\` repeats it):\n${lines.join('')}`;
}

async function runGate(chosen: readonly Step[], verbose: boolean): Promise<number> {
  process.on('SIGINT', () => interrupted(130));
  process.on('SIGTERM', () => interrupted(143));
  const startMs = performance.now();
  const onFinished = (finished: FinishedStep): void => show(finished, verbose);
  const finished = await schedule(chosen, { lanes, nowMs: () => performance.now(), onFinished });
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
