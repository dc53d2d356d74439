/** Enumerates every crash point of a script: one run for each combination of disk operation and loss mode. */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { CrashPoint } from '../disk/operations.ts';
import { FlushCrashRun, type FlushCrashRunResult } from './flush-crash-run.ts';
import {
  CRASH_DATA_LOSS_MODES,
  SingleNodeCrashRun,
  type CrashDataLossMode,
  type NodeActivityAtCrash,
} from './node-run.ts';
import { COMPACTION_STEP_WEIGHTS, type RandomWeightsByStepKind } from './workload-script.ts';

/**
 * Relative frequency of each kind of step in the workload. Restarts are disabled, so that one process runs the whole
 * workload and a crash can be injected at any of that process's disk operations.
 */
const WEIGHTS: RandomWeightsByStepKind = { ...COMPACTION_STEP_WEIGHTS, restart: 0, flush: 16, burst: 20, compact: 6 };

/**
 * Steps to run after the crash: enough to show that the recovered node works. Longer runs after a crash are covered by
 * the random simulations.
 */
const STEPS_AFTER = 6;

export interface CrashRunResult {
  readonly seed: number;
  readonly crash: CrashPoint;
  readonly loss: CrashDataLossMode;
  readonly struck: NodeActivityAtCrash | undefined;
  readonly violations: readonly string[];
  readonly reached: ReadonlyMap<string, number>;
}

/** For each mode of data loss, whether the crash is injected before, during or after the chosen disk operation. */
const MOMENTS: Readonly<Record<CrashDataLossMode, CrashPoint['moment']>> = {
  kept: 'before',
  dropped: 'after',
  random: 'during',
  'torn-last': 'during',
  'directories-lost': 'after',
  process: 'after',
};

export async function* enumerateCrashes(
  seed: number,
  steps: number,
  planted: readonly PlantedBug[] = [],
): AsyncGenerator<CrashRunResult> {
  const base = { seed, steps, weights: WEIGHTS, planted, stepsAfter: STEPS_AFTER };
  const { operations } = await new SingleNodeCrashRun(base).run();
  for (let operation = 1; operation <= operations; operation += 1) {
    for (const loss of CRASH_DATA_LOSS_MODES) {
      const crash: CrashPoint = { operation, moment: MOMENTS[loss] };
      const { violations, reached, struck } = await new SingleNodeCrashRun({ ...base, crash, loss }).run();
      yield { seed, crash, loss, struck, violations, reached };
    }
  }
}

/** Like `enumerateCrashes`, for `FlushCrashRun`. Unless `isExhaustive`, every second operation gets one loss mode. */
export async function* enumerateFlushCrashes(seed: number, isExhaustive: boolean): AsyncGenerator<FlushCrashRunResult> {
  const { operations } = await new FlushCrashRun({ seed, crash: { operation: Infinity, moment: 'before' } }).run();
  for (let operation = 1; operation <= operations; operation += isExhaustive ? 1 : 2) {
    for (const [at, loss] of CRASH_DATA_LOSS_MODES.entries()) {
      if (!isExhaustive && at !== (seed + (operation >> 1)) % CRASH_DATA_LOSS_MODES.length) continue;
      const result = await new FlushCrashRun({ seed, crash: { operation, moment: MOMENTS[loss] }, loss }).run();
      yield { ...result, violations: result.violations.map((what) => `operation ${operation}, ${loss}: ${what}`) };
    }
  }
}
