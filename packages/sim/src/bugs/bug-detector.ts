/** A run of the real code that must report a violation with a planted bug enabled, and none without it. */
import type { PlantedBug } from '@torc/base/ports/probe';

export interface BugDetector {
  readonly name: string;
  /** Relative cost of one run, charged against the run budget of `detectPlantedBugs`. */
  readonly cost: number;
  /**
   * Runs the check with this random seed, and returns the violations found. `planted` lists the bugs to inject: either
   * the bug under test, or none.
   */
  run(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]>;
}
