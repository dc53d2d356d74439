/**
 * The steps of `npm test`, in scheduling order. Several run at a time, and slow ones come as early as their
 * prerequisites allow, so that no slow step is left running alone at the end.
 */
import { join } from 'node:path';
import { binFolder } from '../root.ts';
import { layers } from '../layers/table.ts';
import { runCommand } from './command.ts';
import { needsOwnProcess } from './own-process.ts';
import type { DeepTests, SeedRange } from './rotation.ts';
import { runTests, type TestGroup } from './test-run.ts';
import { SIMULATION_FLAGS } from '../sim/node-flags.ts';
import { runSmoke } from '../smoke/step.ts';
import { filesUnder, packageNames } from '../source/files.ts';
import type { Step, StepResult, Tier } from './step.ts';

/** Timeout for a hung step. It is generous, because a busy machine is several times slower than an idle one. */
const stepLimitMs = 3_600_000;

/**
 * The test file that must not run in parallel with others. It runs five nodes under load, and their requests would time
 * out if they had to share the CPUs.
 */
const EXCLUSIVE_TEST_FILE = 'packages/cli/test/autoscale/demo.long.test.ts';

/** The server's tests on virtual time. They can run at low priority, and need not take a slot of `long:shell`. */
const SIMULATED_SERVER_FOLDER = 'packages/server/test/simulated-server/';

const DEEP_SEEDS: SeedRange = { first: 16, count: 55 };

const STATIC_CHECKS: readonly Step[] = [
  command('build', 'tsc -b: types of the sources, and their declarations', 'tsc', ['-b', '--pretty', 'false']),
  command('lint', 'oxlint with type-aware rules', 'oxlint', ['--type-aware', '--deny-warnings']),
  command('types', 'types of tests, tools and examples', 'tsc', ['-p', 'tsconfig.test.json', '--pretty', 'false']),
  script('tidy', 'style rules and layering', 'tools/tidy/main.ts'),
  command('knip', 'unused files, exports, dependencies', 'knip', [
    '--include-entry-exports',
    '--no-progress',
    '--no-config-hints',
  ]),
  command('format', 'biome format', 'biome', ['format', '--colors=off', '.']),
  command('bundle', 'the shipped code, which tests with processes run', 'node', ['tools/with-install.mjs', 'bundle']),
];

const STEPS_OF_EVERY_CI_RUN: readonly Step[] = [
  ...STATIC_CHECKS.map((step) => ({ ...step, isPreliminary: true })),
  tests('tests:pure', 'packages without I/O, and the tools', [], () => pureTests('short')),
  tests('tests:shell', 'server, cli, package: tests that start processes', ['build'], shortShellTests),
  tests('tests:inner', 'server, cli, package: all other tests', ['build'], innerTests),
  long(tests('long:pure', 'long tests without I/O', [], () => pureTests('long'))),
  // This step is listed after `long:pure` so that it starts later, and is less likely to overlap with the step
  // `tests:shell`. The two steps both run rings of real processes, and would compete for CPU.
  long(tests('long:shell', 'long tests with I/O', ['build', 'bundle'], longShellTests)),
  long(tests('long:inner', 'long tests of the simulated server', [], simulatedServerTests)),
  long(simulation('corpus', 'replay of every simulated run that ever failed', 'tools/sim/corpus.ts')),
  long(simulation('crash', 'crash enumeration and bit flips', 'tools/sim/crash.ts')),
  seeds('sim', { first: 1, count: 1 }),
  long(seeds('long:sim', { first: 2, count: 14 })),
  long(simulation('bugs', 'planted bugs are caught', 'tools/sim/bugs.ts', ['--known'])),
  { name: 'smoke', about: "the bundle on the machine's own Node", needs: ['bundle'], run: runSmoke },
  exclusive(
    long(
      tests('long:alone', 'the demonstration of autoscaling', ['build'], () => inOwnProcesses([EXCLUSIVE_TEST_FILE])),
    ),
  ),
];

export function deepTier(): DeepTests {
  return { files: [...shellFiles('deep'), ...pureFiles('deep')], seeds: DEEP_SEEDS };
}

/** Returns all steps. Those of the deep tier run the given files and seeds. */
export function allSteps({ files, seeds: range }: DeepTests): readonly Step[] {
  return [
    ...STEPS_OF_EVERY_CI_RUN,
    deep(seeds('deep:sim', range)),
    exclusive(deep(tests('deep:shell', 'the slowest tests with processes', ['build'], () => inOwnProcesses(files)))),
  ];
}

function long(step: Step): Step {
  return { ...step, tier: 'long' };
}

function deep(step: Step): Step {
  return { ...step, tier: 'deep' };
}

function exclusive(step: Step): Step {
  return { ...step, isExclusive: true };
}

function command(name: string, about: string, file: string, args: readonly string[]): Step {
  return { name, about, needs: [], run: () => execute(file, args) };
}

function tests(name: string, about: string, needs: readonly string[], group: () => TestGroup): Step {
  return { name, about, needs, run: (files) => runTests({ ...group(), ...(files && { files }) }) };
}

function script(name: string, about: string, file: string, args: readonly string[] = []): Step {
  return command(name, about, 'node', ['--conditions=torc-src', file, ...args]);
}

function simulation(name: string, about: string, file: string, args: readonly string[] = []): Step {
  return command(name, about, 'node', ['--conditions=torc-src', ...SIMULATION_FLAGS, file, ...args]);
}

/**
 * Returns a step that simulates clusters with `count` consecutive seeds. The seeds are fixed, so that a new failure can
 * only come from a code change. `test:deep` and `sim:soak` use fresh seeds instead.
 */
function seeds(name: string, { first, count }: SeedRange): Step {
  const args = ['--seed', String(first), '--seeds', String(count), '--jobs', '2'];
  return script(name, `whole clusters under faults, seeds ${first} to ${first + count - 1}`, 'tools/sim/main.ts', args);
}

async function execute(file: string, args: readonly string[]): Promise<StepResult> {
  const { code, output } = await runCommand(join(binFolder, file), args, { timeoutMs: stepLimitMs, yields: true });
  return { ok: code === 0, output };
}

function pureTests(tier: Tier): TestGroup {
  const files = pureFiles(tier);
  return tier === 'short' ? { isolation: 'none', files, timeoutMs: stepLimitMs } : onVirtualTime(files);
}

function simulatedServerTests(): TestGroup {
  return onVirtualTime(shellFiles('long').filter((file) => file.startsWith(SIMULATED_SERVER_FOLDER)));
}

function onVirtualTime(files: readonly string[]): TestGroup {
  return { isolation: 'none', files, nodeFlags: SIMULATION_FLAGS, timeoutMs: stepLimitMs, yields: true };
}

function shortShellTests(): TestGroup {
  return inOwnProcesses(shellFiles('short').filter((file) => needsOwnProcess(file)));
}

/** Every long file with I/O gets its own process, because startup is a small part of a long test's time. */
function longShellTests(): TestGroup {
  const files = shellFiles('long').filter(
    (file) => file !== EXCLUSIVE_TEST_FILE && !file.startsWith(SIMULATED_SERVER_FOLDER),
  );
  return inOwnProcesses(files);
}

function innerTests(): TestGroup {
  const files = shellFiles('short').filter((file) => !needsOwnProcess(file));
  return { isolation: 'none', files, timeoutMs: stepLimitMs };
}

function inOwnProcesses(files: readonly string[]): TestGroup {
  return { isolation: 'process', files, timeoutMs: stepLimitMs };
}

function pureFiles(tier: Tier): readonly string[] {
  const files = [...testFilesOf((name) => inOneProcess(name)), ...filesUnder('tools', '.test.ts')];
  return files.filter((file) => tierOf(file) === tier);
}

function shellFiles(tier: Tier): readonly string[] {
  return testFilesOf((name) => !inOneProcess(name)).filter((file) => tierOf(file) === tier);
}

function tierOf(file: string): Tier {
  if (file.endsWith('.deep.test.ts')) return 'deep';
  return file.endsWith('.long.test.ts') ? 'long' : 'short';
}

/**
 * Whether a package's tests can share one process. This holds for pure (I/O-free) packages, and for the simulator,
 * whose tests do no I/O either.
 */
function inOneProcess(name: string): boolean {
  return name === 'sim' || layers.some((layer) => layer.name === name && layer.pure);
}

function testFilesOf(wanted: (name: string) => boolean): readonly string[] {
  const names = packageNames().filter((name) => wanted(name));
  return names.flatMap((name) => filesUnder(`packages/${name}/test`, '.test.ts'));
}
