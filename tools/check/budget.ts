/**
 * The CPU budgets of the groups of steps. They are stated for the reference machine, which has two cores of a 2.0 GHz
 * Xeon, and scaled to this machine by the CPU time of the calibration step. Exceeding one is only a warning, because
 * the speed of a shared machine varies.
 */
import type { FinishedStep } from './schedule.ts';

/** The gate's groups add up to 2,850 s, which take 30 minutes on two cores at 80 % utilization. */
const BUDGETS_CPU_SECONDS = {
  'static and quick': 550,
  'seeds and crashes': 150,
  simulated: 540,
  compatibility: 500,
  processes: 1110,
  extended: 4800,
} as const;

export type BudgetGroup = keyof typeof BUDGETS_CPU_SECONDS;

export const CALIBRATION_STEP = 'calibration';

/** The CPU time of `calibration.ts` on the reference machine. */
export const REFERENCE_CPU_SECONDS = 2.4;

/** One run can be off by a third on a shared machine, so the scale is its median with these runs at the end. */
const CALIBRATION_REPEATS = 4;

/** Runs the calibration step again, if it has run. */
export async function repeatCalibration(finished: readonly FinishedStep[]): Promise<readonly FinishedStep[]> {
  const first = finished.find(({ step }) => step.name === CALIBRATION_STEP);
  const repeats: FinishedStep[] = [];
  while (first !== undefined && repeats.length < CALIBRATION_REPEATS)
    repeats.push({ ...first, result: await first.step.run(first.step.files) });
  return repeats;
}

/** Returns a line for each group that has finished steps, and a warning for each that exceeded its budget. */
export function budgetLines(finished: readonly FinishedStep[]): readonly string[] {
  const samples = finished.flatMap(({ step, result }) => (step.name === CALIBRATION_STEP && result.cpuSeconds) || []);
  if (samples.length === 0) return [];
  const scale = (samples.sort((a, b) => a - b)[samples.length >>> 1] as number) / REFERENCE_CPU_SECONDS;
  const lines = [`CPU seconds and budgets, which are ${scale.toFixed(2)} times those of the reference machine:`];
  const warnings: string[] = [];
  for (const [group, referenceSeconds] of Object.entries(BUDGETS_CPU_SECONDS)) {
    const members = finished.filter(({ step }) => step.budget === group);
    if (members.length === 0) continue;
    const used = Math.round(members.reduce((sum, { result }) => sum + (result.cpuSeconds ?? 0), 0));
    const budget = Math.round(referenceSeconds * scale);
    lines.push(`  ${group.padEnd(18)} ${String(used).padStart(5)} of ${String(budget).padStart(5)}`);
    if (used > budget) {
      warnings.push(
        `warning: "${group}" is ${used - budget} s over budget: replace a test, or move it to the next tier`,
      );
    }
  }
  return [...lines, ...warnings];
}
