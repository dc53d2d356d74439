/** One step of `npm test`, and the tiers and kinds of steps. */
import type { BudgetGroup } from './budget.ts';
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

/** In order of cost. `npm test` runs the first tier, the gate the first two, and the nightly run all four. */
export const TIERS = ['quick', 'gate', 'extended', 'nightly'] as const;
export type Tier = (typeof TIERS)[number];

/**
 * How a step shares the machine:
 * - `static`: runs before all other kinds, which are not run if it fails.
 * - `background`: uses virtual time, so it runs at low priority.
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
  /** The budget against which the step's CPU time counts, if any. */
  readonly budget?: BudgetGroup | undefined;
  /** Names of prerequisite steps. They run first, even if only this step was selected. */
  readonly needs: readonly string[];
  /** The test files. Absent if the step runs another program. */
  readonly files?: readonly string[] | undefined;
  run(files?: readonly string[]): Promise<StepResult>;
}
