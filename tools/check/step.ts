/** One step of `npm test`, and the selection of steps. */
import type { TestCounts } from './tally.ts';

export interface StepResult {
  readonly ok: boolean;
  /** The step's output. It is printed if the step failed, or with `--verbose`. */
  readonly output: string;
  readonly cpuSeconds?: number;
  /** The test counts. Present only for steps that run tests. */
  readonly tally?: TestCounts;
  /** The slowest tests with their times, one line each, slowest first. */
  readonly slowest?: readonly string[];
  /** The files with failed tests or without a result. Absent if a failure cannot be attributed to a file. */
  readonly failedFiles?: readonly string[] | undefined;
}

/** `npm test` runs `short`, the gate also runs `long`, and the nightly run all three. */
const TIERS = ['short', 'long', 'deep'] as const;
export type Tier = (typeof TIERS)[number];

/**
 * How a step shares the machine:
 * - `static`: runs before all other kinds, which are not run if it fails.
 * - `background`: uses virtual time, so it can run at low priority on the CPU time that the others leave.
 * - `processes`: has real timeouts.
 * - `parallel`: runs many programs at once, which would starve a `processes` step. Only background steps run beside it.
 * - `exclusive`: fails on a busy machine, so no other step runs beside it.
 */
export type StepKind = 'static' | 'background' | 'processes' | 'parallel' | 'exclusive';

export interface Step {
  /** The name for `--only`. A prefix that ends before a colon or slash also selects the step. */
  readonly name: string;
  /** A short description, for `--list`. */
  readonly about: string;
  readonly kind: StepKind;
  readonly tier: Tier;
  /** Names of prerequisite steps. They run first, even if only this step was selected. */
  readonly needs: readonly string[];
  /** `files` limits a step that runs tests to these files. */
  run(files?: readonly string[]): Promise<StepResult>;
}

/** The steps of this tier and of the quicker ones. */
export function stepsUpToTier(all: readonly Step[], last: Tier): readonly Step[] {
  return all.filter(({ tier }) => TIERS.indexOf(tier) <= TIERS.indexOf(last));
}

/** Returns the named steps and their prerequisites, in the order of `all`. Throws if a name matches no step. */
export function selectSteps(all: readonly Step[], names: readonly string[]): readonly Step[] {
  const chosen = new Set<string>();
  const add = (step: Step): void => {
    if (chosen.has(step.name)) return;
    chosen.add(step.name);
    for (const other of all) if (step.needs.includes(other.name)) add(other);
  };
  for (const name of names) {
    const matches = all.filter((step) => step.name.startsWith(name) && /^($|[:/])/.test(step.name.slice(name.length)));
    if (matches.length === 0) throw new UnknownStep(name);
    for (const match of matches) add(match);
  }
  return all.filter((step) => chosen.has(step.name));
}

export class UnknownStep extends Error {
  constructor(name: string) {
    super(`unknown step "${name}"; \`npm test -- --list\` lists them`);
  }
}
