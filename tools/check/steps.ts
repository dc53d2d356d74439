/**
 * The steps of the gate, in the order in which they are tried. Slow ones stand first where nothing holds them back,
 * so that two lanes end at about the same time.
 */
import { join } from 'node:path';
import { binFolder } from '../root.ts';
import { layers } from '../layers/table.ts';
import { runCommand } from './command.ts';
import { needsOwnProcess } from './own-process.ts';
import { runTests, type TestGroup } from './test-run.ts';
import { runSmoke } from '../smoke/step.ts';
import { filesUnder, packageNames } from '../source/files.ts';
import type { Step, StepResult } from './step.ts';

/** For steps that hang. A machine with other work takes several times as long as a quiet one. */
const stepLimitMs = 3_600_000;

/** Five nodes under load must answer every request within its deadline, which needs the whole machine. */
const ALONE = 'autoscale/demo.long.test.ts';

export const steps: readonly Step[] = [
  command('build', 'tsc -b: types of the sources, and dist', 'tsc', ['-b', '--pretty', 'false']),
  command('format', 'biome format', 'biome', ['format', '--colors=off', '.']),
  command('lint', 'oxlint with type-aware rules', 'oxlint', ['--type-aware', '--deny-warnings']),
  tests('tests:shell', 'server, cli, package: those that start processes', ['build'], () => shellTests(false)),
  tests('tests:pure', 'packages without I/O, and the tools', [], () => pureTests(false)),
  tests('tests:inner', 'server, cli, package: the others', ['build'], innerTests),
  { ...tests('long:pure', 'those that take long', [], () => pureTests(true)), isLong: true },
  // After long:pure, so that its rings of processes do not share the processors with those of tests:shell.
  { ...tests('long:shell', 'those that take long', ['build'], () => longShellTests(false)), isLong: true },
  script('corpus', 'every simulated run that ever failed, again', 'tools/corpus.ts'),
  { ...script('crash', 'crash enumeration and bit flips', 'tools/crash.ts'), isLong: true },
  seeds('sim', 1, 10),
  { ...seeds('long:sim', 11, 60), isLong: true },
  { ...script('bugs', 'planted bugs are caught', 'tools/bugs.ts', ['--known']), isLong: true },
  command('types', 'types of tests, tools and examples', 'tsc', ['-p', 'tsconfig.test.json', '--pretty', 'false']),
  script('tidy', 'house rules and layers', 'tools/tidy/main.ts'),
  command('knip', 'unused files, exports, dependencies', 'knip', [
    '--include-entry-exports',
    '--no-progress',
    '--no-config-hints',
  ]),
  { name: 'smoke', about: "built output on the machine's own Node", needs: ['build'], run: runSmoke },
  // It waits for the long steps, so that nothing runs beside it.
  {
    ...tests('long:alone', 'those with deadlines', ['long:shell', 'long:sim', 'bugs'], () => longShellTests(true)),
    isLong: true,
  },
];

function longShellTests(isAlone: boolean): TestGroup {
  const group = shellTests(true);
  return { ...group, files: group.files.filter((file) => file.endsWith(ALONE) === isAlone) };
}

function command(name: string, about: string, file: string, args: readonly string[]): Step {
  return { name, about, needs: [], run: () => execute(file, args) };
}

function tests(name: string, about: string, needs: readonly string[], group: () => TestGroup): Step {
  return { name, about, needs, run: () => runTests(group()) };
}

function script(name: string, about: string, file: string, args: readonly string[] = []): Step {
  return command(name, about, 'node', ['--conditions=torc-src', file, ...args]);
}

/** Always the same ones, so that the gate judges a change. `test:deep` and `sim:soak` search with fresh ones. */
function seeds(name: string, first: number, count: number): Step {
  const args = ['--seed', String(first), '--seeds', String(count), '--jobs', '2'];
  return script(name, `${count} seeds of whole clusters under faults`, 'tools/sim.ts', args);
}

async function execute(file: string, args: readonly string[]): Promise<StepResult> {
  const { code, output } = await runCommand(join(binFolder, file), args, { timeoutMs: stepLimitMs, yields: true });
  return { ok: code === 0, output };
}

function pureTests(isLong: boolean): TestGroup {
  const files = [...testFilesOf((name) => inOneProcess(name)), ...filesUnder('tools', '.test.ts')];
  return {
    isolation: 'none',
    files: files.filter((file) => takesLong(file) === isLong),
    timeoutMs: stepLimitMs,
    yields: isLong,
  };
}

/** The long ones have a process each: there it is a small part. */
function shellTests(isLong: boolean): TestGroup {
  const files = shellFiles(isLong).filter((file) => isLong || needsOwnProcess(file));
  return { isolation: 'process', files, timeoutMs: stepLimitMs };
}

function innerTests(): TestGroup {
  const files = shellFiles(false).filter((file) => !needsOwnProcess(file));
  return { isolation: 'none', files, timeoutMs: stepLimitMs };
}

function shellFiles(isLong: boolean): readonly string[] {
  return testFilesOf((name) => !inOneProcess(name)).filter((file) => takesLong(file) === isLong);
}

/** Their names say so: what takes many seconds of a processor, and shows once more what quicker tests show. */
function takesLong(file: string): boolean {
  return file.endsWith('.long.test.ts');
}

/** The simulator is not of the pure house, yet its tests are: they touch nothing outside either. */
function inOneProcess(name: string): boolean {
  return name === 'sim' || layers.some((layer) => layer.name === name && layer.pure);
}

function testFilesOf(wanted: (name: string) => boolean): readonly string[] {
  const names = packageNames().filter((name) => wanted(name));
  return names.flatMap((name) => filesUnder(`packages/${name}/test`, '.test.ts'));
}
