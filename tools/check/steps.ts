/**
 * The steps of `npm test`. A test file that starts processes is a step of its own. Other test files share a process for
 * each package or folder, which saves loading and optimizing the same code for each file.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { layers } from '../layers/table.ts';
import { binFolder, root } from '../root.ts';
import { SIMULATION_FLAGS } from '../sim/node-flags.ts';
import { runSmoke } from '../smoke/step.ts';
import { findSystemNodeJs } from '../smoke/system-nodejs.ts';
import { filesUnder } from '../source/files.ts';
import { type CommandOptions, runCommand } from './command.ts';
import { needsOwnProcess } from './own-process.ts';
import type { Step, StepKind, StepResult, Tier } from './step.ts';
import { emptyTestCounts } from './tally.ts';
import { runTests } from './test-run.ts';

const MINUTE_MS = 60_000;

/** The long files that fail on a busy machine, because they allow no timeout, election or lag. */
const EXCLUSIVE_FILES: ReadonlySet<string> = new Set([
  'packages/cli/test/autoscale/demo.long.test.ts',
  'packages/cli/test/backup/failures.long.test.ts',
  'packages/server/test/clients/rails.long.test.ts',
  'packages/server/test/clients/sentinel.long.test.ts',
  'packages/server/test/eviction/overfill.long.test.ts',
  'packages/server/test/large-values/continuous-writes.long.test.ts',
]);

const SIMULATED_SERVER = 'packages/server/test/simulated-server/';

/** The packages without I/O whose short tests get a process of their own, so that all cores have work. */
const LARGE_SUITES: ReadonlySet<string> = new Set(['commands', 'sim', 'storage']);

const STATIC_STEPS: readonly Step[] = [
  check('build', 'tsc -b: types of the sources, and their declarations', 'tsc -b --pretty false'),
  check('lint', 'oxlint with type-aware rules', 'oxlint --type-aware --deny-warnings'),
  check('types', 'types of tests, tools and examples', 'tsc -p tsconfig.test.json --pretty false'),
  check('tidy', 'style rules, layering, and links in the docs', 'node --conditions=torc-src tools/tidy/main.ts'),
  check('knip', 'unused files, exports, dependencies', 'knip --include-entry-exports --no-progress --no-config-hints'),
  check('format', 'biome format', 'biome format --colors=off .'),
  check('bundle', 'the shipped code, which tests with processes run', 'node tools/with-install.mjs bundle'),
];

export interface StepOptions {
  /** The first seed of the deep tier's simulations. Those of the other tiers are fixed. */
  readonly seed: string;
  /** Paths of programs that check the checkout against an earlier release. */
  readonly compatibilityChecks: readonly string[];
}

export function allSteps({ seed, compatibilityChecks }: StepOptions): readonly Step[] {
  return [
    ...STATIC_STEPS,
    ...testSteps([...filesUnder('packages', '.test.ts'), ...filesUnder('tools', '.test.ts')]),
    ...compatibilityChecks.map((file) => compatibilityStep(file)),
    {
      name: 'smoke',
      about: "the bundle on the machine's own Node",
      kind: 'processes',
      tier: 'short',
      needs: ['bundle'],
      run: runSmoke,
    },
    simulation('short', 'sim', 'whole clusters under faults, seed 1', 'main.ts --seed 1'),
    simulation('long', 'seeds', 'whole clusters under faults, seeds 2 to 15', 'main.ts --seed 2 --seeds 14'),
    simulation('long', 'corpus', 'replay of every simulated run that ever failed', 'corpus.ts'),
    simulation('long', 'crash', 'crash enumeration and bit flips', 'crash.ts'),
    simulation('long', 'bugs', 'planted bugs are caught', 'bugs.ts --known'),
    ...deepSteps(seed),
  ];
}

function deepSteps(seed: string): readonly Step[] {
  const seeds = (name: string, first: string, count: number): Step => {
    const command = `main.ts --seed ${first} --seeds ${count} --jobs ${availableParallelism()}`;
    return simulation('deep', name, `whole clusters under faults, ${count} seeds from ${first}`, command);
  };
  const alone = (name: string, about: string, command: string): Step =>
    program(
      { name, about, kind: 'exclusive', tier: 'deep', needs: ['bundle'] },
      `node --conditions=torc-src ${command}`,
    );
  return [
    seeds('deep:fresh-seeds', seed, 300),
    seeds('deep:seeds', '16', 55),
    simulation('deep', 'deep:crash', 'crash enumeration, 40 scripts', `crash.ts --scripts 40 --seed ${seed}`),
    simulation('deep', 'deep:bugs', 'planted bugs are found without their stored seeds', 'bugs.ts --most 1000'),
    simulation('deep', 'deep:nodes', 'one node, and one engine', `node-runs.ts --seed ${seed} --runs 1500`),
    simulation('deep', 'deep:dc-loss', 'a data centre lost and back', 'main.ts --scenario dc-loss'),
    alone(
      'deep:clients',
      'cluster clients in every state, beside a Redis Cluster',
      'packages/server/test/clients/cluster-matrix.deep.test.ts --whole',
    ),
    alone(
      'deep:small-disks',
      '2 GB of expiring values on disks of 400 MB',
      'packages/server/test/nemesis/small-disks.long.test.ts --whole',
    ),
    alone('deep:kubernetes', 'the manifest and the chart, under a real control plane', 'tools/kubernetes/main.ts'),
  ];
}

type StepTraits = Omit<Step, 'run'>;

function testSteps(files: readonly string[]): readonly Step[] {
  const groups = new Map<string, { readonly traits: StepTraits; readonly files: string[] }>();
  for (const file of files) {
    const traits = traitsOf(file);
    const group = groups.get(traits.name) ?? { traits, files: [] };
    groups.set(traits.name, group);
    group.files.push(file);
  }
  return [...groups.values()].map(({ traits, files: all }) => {
    return { ...traits, run: (chosen = all) => runTests({ ...commandOptionsOf(traits), files: chosen }) };
  });
}

/** Returns the traits of the step that runs a test file. Files with the same step name share a process. */
function traitsOf(file: string): StepTraits {
  const tier = /\.(long|deep)\.test\.ts$/.exec(file)?.[1] as Tier | undefined;
  const path = file.replace(/^packages\/(\w+)\/test/, '$1').replace(/(\.long|\.deep)?\.test\.ts$/, '');
  const [owner = '', folder = ''] = path.split('/');
  const step = (kind: StepKind, name: string, about: string, needs: readonly string[] = []): StepTraits => {
    return { name: `${tier ?? 'tests'}:${name}`, about, kind, tier: tier ?? 'short', needs };
  };
  if (tier === undefined && checksGeneratedPage(file)) {
    return { ...step('static', '', 'the generated pages are up to date', ['build']), name: 'docs' };
  }
  const isPure = owner === 'sim' || owner === 'tools' || layers.some(({ name, pure }) => name === owner && pure);
  if (tier === undefined && isPure)
    return step('background', LARGE_SUITES.has(owner) ? owner : 'pure', 'tests without I/O');
  if (tier === undefined && file.startsWith(SIMULATED_SERVER))
    return step('background', 'simulated-server', 'tests without I/O');
  if (tier === undefined && !needsOwnProcess(file))
    return step('processes', 'inner', 'other tests without processes', ['build']);
  if (isPure || file.startsWith(SIMULATED_SERVER)) {
    return step('background', owner === 'sim' || !isPure ? `${owner}/${folder}` : owner, 'tests on virtual time');
  }
  const kind = tier === 'deep' || EXCLUSIVE_FILES.has(file) ? 'exclusive' : 'processes';
  return step(kind, path, file, ['build', 'bundle']);
}

function checksGeneratedPage(file: string): boolean {
  return /TORC_WRITE_PAGES|generated-page\.ts|api\/pages\.ts|benchmark-chart\.ts/.test(
    readFileSync(join(root, file), 'utf8'),
  );
}

function compatibilityStep(file: string): Step {
  const [name, about] = [`compat:${basename(dirname(file))}`, 'the interface and stored data of an earlier release'];
  const args = [file, '--checkout', root];
  const traits: StepTraits = { name, about, kind: 'parallel', tier: 'short', needs: ['build', 'bundle'] };
  return { ...traits, run: () => execute(traits, findSystemNodeJs()?.path ?? process.execPath, args) };
}

function check(name: string, about: string, command: string): Step {
  return program({ name, about, kind: 'static', tier: 'short', needs: [] }, command);
}

function simulation(tier: Tier, name: string, about: string, command: string): Step {
  const node = ['node', '--conditions=torc-src', ...SIMULATION_FLAGS].join(' ');
  return program({ name, about, kind: 'background', tier, needs: [] }, `${node} tools/sim/${command}`);
}

/** `command` is a program in `node_modules/.bin` and its arguments, separated by spaces. */
function program(traits: StepTraits, command: string): Step {
  const [file = '', ...args] = command.split(' ');
  return { ...traits, run: () => execute(traits, join(binFolder, file), args) };
}

async function execute(traits: StepTraits, file: string, args: readonly string[]): Promise<StepResult> {
  const { code, output, cpuSeconds } = await runCommand(file, args, commandOptionsOf(traits));
  const skipped = /^skipped: (.*)/.exec(output)?.[1];
  if (code !== 0 || skipped === undefined) return { ok: code === 0, output, cpuSeconds };
  return { ok: true, output, cpuSeconds, tally: { ...emptyTestCounts, skipped: [`${traits.name} (${skipped})`] } };
}

/** The timeouts only end a hung step. A background step gets little CPU time until the other steps have finished. */
function commandOptionsOf({ kind, tier }: StepTraits): CommandOptions {
  const yields = kind === 'background';
  return { yields, timeoutMs: (tier === 'deep' ? 300 : yields ? 60 : 20) * MINUTE_MS };
}
