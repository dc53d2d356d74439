/**
 * Runs at most one step for each core, in the given order. A step starts once its prerequisites have passed, and may
 * overtake earlier steps only if it could also run beside them. If a prerequisite fails, the step is not run and counts
 * as failed.
 */
import type { Step, StepKind, StepResult } from './step.ts';

export interface FinishedStep {
  readonly step: Step;
  readonly result: StepResult;
  readonly seconds: number;
}

export interface ScheduleOptions {
  readonly cores: number;
  /** Returns the time of a monotonic clock, in milliseconds. */
  readonly nowMs: () => number;
  readonly onFinished: (finished: FinishedStep) => void;
}

/** Returns the results in order of completion. After a failed static step, steps of the other kinds have none. */
export async function schedule(steps: readonly Step[], options: ScheduleOptions): Promise<readonly FinishedStep[]> {
  const finished: FinishedStep[] = [];
  const staticSteps = steps.filter(({ kind }) => kind === 'static');
  const otherSteps = steps.filter(({ kind }) => kind !== 'static');
  await runAll(staticSteps, finished, options);
  if (finished.every(({ result }) => result.ok)) await runAll(otherSteps, finished, options);
  return finished;
}

async function runAll(steps: readonly Step[], finished: FinishedStep[], options: ScheduleOptions): Promise<void> {
  const waiting = new Set(steps);
  const active = new Map<Step, Promise<void>>();
  const mayStart = (step: Step, index: number, queue: readonly Step[]): boolean =>
    active.size < options.cores &&
    [...active.keys(), ...queue.slice(0, index)].every((other) => mayOverlap(step.kind, other.kind)) &&
    ![...active.keys(), ...queue].some(({ name }) => step.needs.includes(name));

  while (waiting.size > 0 || active.size > 0) {
    const step = [...waiting].find(mayStart);
    if (step === undefined) {
      if (active.size === 0) throw new Error(`circular prerequisites: ${[...waiting].map(({ name }) => name).join()}`);
      await Promise.race(active.values());
      continue;
    }
    waiting.delete(step);
    const startMs = options.nowMs();
    const job = runStep(step, finished).then((result) => {
      const entry = { step, result, seconds: (options.nowMs() - startMs) / 1000 };
      active.delete(step);
      finished.push(entry);
      options.onFinished(entry);
    });
    active.set(step, job);
  }
}

function mayOverlap(a: StepKind, b: StepKind): boolean {
  const kinds = [a, b];
  return !kinds.includes('exclusive') && (!kinds.includes('parallel') || kinds.includes('background'));
}

async function runStep(step: Step, finished: readonly FinishedStep[]): Promise<StepResult> {
  const failed = finished.find((other) => !other.result.ok && step.needs.includes(other.step.name));
  if (failed !== undefined) return { ok: false, output: `not run: ${failed.step.name} failed\n` };
  try {
    return await step.run(step.files);
  } catch (error) {
    const output = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return { ok: false, output: `the step threw an exception: ${output}\n` };
  }
}
