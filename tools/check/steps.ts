/**
 * The steps of all tiers. A test file's path determines how it runs:
 *
 * - Its suffix is its tier, as in `ring.gate.test.ts`. A file without one is a quick test.
 * - `tests/simulated` and the unit tests of packages without I/O run on virtual time, and all others in real time.
 * - Files share a process, which saves loading and optimizing the same code for each. Only real-time files beyond the
 *   quick tier are steps of their own.
 */
import { availableParallelism } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { layers } from '../layers/table.ts';
import { binFolder, root } from '../root.ts';
import { SIMULATION_FLAGS } from '../sim/node-flags.ts';
import { findSystemNodeJs } from '../smoke/system-nodejs.ts';
import { filesUnder } from '../source/files.ts';
import { type BudgetGroup, CALIBRATION_STEP } from './budget.ts';
import { type CommandOptions, runCommand } from './command.ts';
import { featureOf } from './select.ts';
import { type Step, type StepResult, type Tier, TIERS } from './step.ts';
import { emptyTestCounts } from './tally.ts';
import { runTests } from './test-run.ts';

const MINUTE_MS = 60_000;

const NODE = 'node --conditions=torc-src';

/** These fail on a busy machine, because they allow no timeout, election or lag. Nightly files always run alone. */
const EXCLUSIVE_STEPS: ReadonlySet<string> = new Set([
  'extended:process/cache/overfill',
  'extended:process/clients/rails',
  'extended:process/large-values/continuous-writes',
]);

const VIRTUAL_TIME_PACKAGES: ReadonlySet<string> = new Set([
  ...layers.filter(({ pure }) => pure).map(({ name }) => name),
  'sim',
  'tools',
]);

export interface StepOptions {
  /** The first seed of the nightly simulations. Those of the other tiers are fixed. */
  readonly seed: string;
  /** Paths of programs that check the checkout against an earlier release. */
  readonly compatibilityChecks: readonly string[];
}

type StepTraits = Omit<Step, 'run'>;

export function allSteps({ seed, compatibilityChecks }: StepOptions): readonly Step[] {
  return [
    check('build', 'tsc -b: types of the sources, and their declarations', 'tsc -b --pretty false'),
    check('lint', 'oxlint, and the types of tests and tools', 'oxlint --type-aware --type-check --deny-warnings'),
    check('tidy', 'style rules, layering, and links in the docs', `${NODE} tools/tidy/main.ts`),
    check(
      'knip',
      'unused files, exports, dependencies',
      'knip --include-entry-exports --no-progress --no-config-hints',
    ),
    check('format', 'biome format', 'biome format --colors=off .'),
    program(
      { name: CALIBRATION_STEP, about: 'the speed of this machine', kind: 'exclusive', tier: 'gate', needs: [] },
      'node tools/check/calibration.ts',
    ),
    quickProgram('bundle', 'the shipped code, which tests with processes run', 'node tools/with-install.mjs bundle'),
    quickProgram('smoke', "the bundle on the machine's own Node", `${NODE} tools/smoke/main.ts`, ['bundle']),
    ...testSteps(['packages', 'tests', 'tools'].flatMap((folder) => filesUnder(folder, '.test.ts'))),
    ...compatibilityChecks.map((file) => compatibilityStep(file)),
    simulation('gate', 'sim', 'whole clusters under faults, seed 1', 'main.ts --seed 1'),
    simulation('gate', 'seeds', 'whole clusters under faults, seed 2', 'main.ts --seed 2'),
    simulation('gate', 'corpus', 'replay of every simulated run that ever failed', 'corpus.ts'),
    simulation('gate', 'crash', 'crash enumeration of two scripts, and bit flips', 'crash.ts --scripts 2'),
    simulation('extended', 'extended:seeds', 'whole clusters under faults, seeds 3 to 6', 'main.ts --seed 3 --seeds 4'),
    simulation('extended', 'extended:crash', 'crash enumeration of 14 scripts, with its coverage', 'crash.ts'),
    simulation('extended', 'bugs', 'planted bugs are caught', 'bugs.ts --known'),
    ...nightlySteps(seed),
  ];
}

function nightlySteps(seed: string): readonly Step[] {
  const simulate = (name: string, about: string, command: string): Step =>
    simulation('nightly', `nightly:${name}`, about, command);
  const seeds = (name: string, first: number, count: number): Step => ({
    ...simulate(
      name,
      `whole clusters under faults, ${count} seeds from ${first}`,
      `main.ts --seed ${first} --seeds ${count} --jobs ${availableParallelism()}`,
    ),
    kind: 'exclusive',
  });
  const alone = (name: string, about: string, command: string): Step =>
    program(
      { name: `nightly:${name}`, about, kind: 'exclusive', tier: 'nightly', needs: ['bundle'] },
      `${NODE} ${command}`,
    );
  return [
    // The 300 fresh seeds are several steps, so that shards can share them.
    ...[0, 1, 2, 3, 4, 5].map((part) => seeds(`fresh-seeds/${part + 1}`, Number(seed) + 50 * part, 50)),
    seeds('seeds', 7, 64),
    simulate('crash', 'crash enumeration, 40 scripts', `crash.ts --scripts 40 --seed ${seed}`),
    simulate('bugs', 'planted bugs are found without their stored seeds', 'bugs.ts --most 1000'),
    simulate('nodes', 'one node, and one engine', `node-runs.ts --seed ${seed} --runs 1500`),
    simulate(
      'overload',
      'whole clusters under overloads and faults',
      `main.ts --overload --pace hours --seed ${seed} --seeds 8`,
    ),
    simulate('dc-loss', 'a data centre lost and back', 'main.ts --scenario dc-loss'),
    alone(
      'clients',
      'cluster clients in every state, beside a Redis Cluster',
      'tests/process/clients/cluster-matrix.nightly.test.ts --whole',
    ),
    alone(
      'small-disks',
      '2 GB of expiring values on disks of 400 MB',
      'tests/process/cache/small-disks.nightly.test.ts --whole',
    ),
    alone('kubernetes', 'the manifest and the chart, under a real control plane', 'tools/kubernetes/main.ts'),
  ];
}

function testSteps(allFiles: readonly string[]): readonly Step[] {
  const groups = new Map<string, { readonly traits: StepTraits; readonly files: string[] }>();
  for (const file of allFiles) {
    const traits = traitsOf(file);
    const group = groups.get(traits.name) ?? { traits, files: [] };
    groups.set(traits.name, group);
    group.files.push(file);
  }
  return [...groups.values()].map(({ traits, files }) => {
    return { ...traits, files, run: (chosen = files) => runTests({ ...commandOptionsOf(traits), files: chosen }) };
  });
}

/** Returns the traits of the step that runs a test file. Files with the same step name share a process. */
export function traitsOf(file: string): StepTraits {
  if (file.endsWith('-page.test.ts'))
    return { ...staticTraits('docs', 'generated pages are current'), needs: ['build'] };
  const tier = TIERS.find((name) => file.endsWith(`.${name}.test.ts`)) ?? 'quick';
  const feature = featureOf(file);
  const folder = /^tests\/(\w+)\//.exec(file)?.[1];
  const isVirtual = folder === undefined ? VIRTUAL_TIME_PACKAGES.has(feature) : folder === 'simulated';
  if (folder !== undefined && folder !== 'simulated' && folder !== 'process') {
    throw new Error(`${file} must be in tests/simulated or tests/process`);
  }
  if (isVirtual) {
    // Each further process would compile the whole product again.
    const group = folder === undefined ? feature : tier === 'nightly' ? `${folder}/${feature}` : folder;
    const budget = budgetOf(tier, 'simulated');
    return { name: `${tier}:${group}`, about: 'tests on virtual time', kind: 'background', tier, budget, needs: [] };
  }
  const budget = budgetOf(tier, 'processes');
  if (tier === 'quick') {
    const name = `quick:${folder === undefined ? feature : `${folder}/${feature}`}`;
    return { name, about: 'tests in real time', kind: 'processes', tier, budget, needs: ['bundle'] };
  }
  const name = `${tier}:${file.replace(/^tests\/|^packages\/(\w+\/)test\//, '$1').replace(`.${tier}.test.ts`, '')}`;
  const kind = tier === 'nightly' || EXCLUSIVE_STEPS.has(name) ? 'exclusive' : 'processes';
  return { name, about: file, kind, tier, budget, needs: ['build', 'bundle'] };
}

function budgetOf(tier: Tier, inGate: BudgetGroup): BudgetGroup | undefined {
  return ({ quick: 'static and quick', gate: inGate, extended: 'extended', nightly: undefined } as const)[tier];
}

function compatibilityStep(file: string): Step {
  const traits: StepTraits = {
    name: `compat:${basename(dirname(file))}`,
    about: 'the interface and stored data of an earlier release',
    kind: 'parallel',
    tier: 'gate',
    budget: 'compatibility',
    needs: ['build', 'bundle'],
  };
  const args = [file, '--checkout', root];
  return { ...traits, run: () => execute(traits, findSystemNodeJs()?.path ?? process.execPath, args) };
}

function staticTraits(name: string, about: string): StepTraits {
  return { name, about, kind: 'static', tier: 'gate', budget: 'static and quick', needs: [] };
}

function check(name: string, about: string, command: string): Step {
  return program(staticTraits(name, about), command);
}

function quickProgram(name: string, about: string, command: string, needs: readonly string[] = []): Step {
  return program({ name, about, kind: 'processes', tier: 'quick', budget: 'static and quick', needs }, command);
}

function simulation(tier: Tier, name: string, about: string, command: string): Step {
  const budget = budgetOf(tier, 'seeds and crashes');
  const node = [NODE, ...SIMULATION_FLAGS].join(' ');
  return program({ name, about, kind: 'background', tier, budget, needs: [] }, `${node} tools/sim/${command}`);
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

/** The timeouts only end a hung step. In a step with tests, they restart whenever a test ends. */
function commandOptionsOf({ kind, tier }: StepTraits): CommandOptions {
  const yields = kind === 'background';
  return { yields, timeoutMs: (tier === 'nightly' ? 300 : yields ? 30 : 20) * MINUTE_MS };
}
