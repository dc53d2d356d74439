/** One step of `npm test`, and the selection of steps. */
import type { TestCounts } from './tally.ts';

export interface StepResult {
  readonly ok: boolean;
  /** The step's output. It is printed if the step failed, or with `--verbose`. */
  readonly output: string;
  /** The test counts. Present only for steps that run tests. */
  readonly tally?: TestCounts;
  /** The slowest test files with their times, one line each, slowest first. */
  readonly slowest?: readonly string[];
  /** The files with failed tests or without a result. Absent if a failure cannot be attributed to a file. */
  readonly failedFiles?: readonly string[] | undefined;
}

/**
 * The step tiers. `npm test` runs `short`, CI also runs `long` and a part of `deep`, and `npm run test:deep` runs all
 * three.
 */
const TIERS = ['short', 'long', 'deep'] as const;
export type Tier = (typeof TIERS)[number];

export interface Step {
  /**
   * The name by which the step is selected on the command line. The part before a colon selects all steps with that
   * prefix: for example, `tests` also selects `tests:pure`.
   */
  readonly name: string;
  /** A short description, for `--list`. */
  readonly about: string;
  /** Names of prerequisite steps. They run first, even if only this step was selected. */
  readonly needs: readonly string[];
  /** The duration tier, which determines the test runs that include this step. Default: `short`. */
  readonly tier?: Tier;
  /** If true, no other step runs at the same time. */
  readonly isExclusive?: boolean;
  /** If true, the step runs before all other kinds, which are not run if it fails. */
  readonly isPreliminary?: boolean;
  /** `files` limits a step that runs tests to these files. */
  run(files?: readonly string[]): Promise<StepResult>;
}

/** The steps of this tier and of the quicker ones. */
export function stepsUpToTier(all: readonly Step[], last: Tier): readonly Step[] {
  return all.filter(({ tier = 'short' }) => TIERS.indexOf(tier) <= TIERS.indexOf(last));
}

/** Returns the named steps and their prerequisites, in the order of `all`. Throws if a name matches no step. */
export function selectSteps(all: readonly Step[], names: readonly string[]): readonly Step[] {
  const chosen = new Set<string>();
  const add = (step: Step): void => {
    if (chosen.has(step.name)) return;
    chosen.add(step.name);
    for (const step2 of all) if (step.needs.includes(step2.name)) add(step2);
  };
  for (const name of names) {
    const matches = all.filter((step) => step.name === name || step.name.startsWith(`${name}:`));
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
