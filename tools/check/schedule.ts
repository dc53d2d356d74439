/**
 * Runs steps in parallel, in the given order. A step starts once its prerequisites have passed and its kind has a free
 * lane. If a prerequisite fails, the step is not run and counts as failed.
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
  const mayStart = ({ kind, needs }: Step): boolean =>
    hasFreeLane(kind, [...active.keys()], options.cores) &&
    ![...waiting, ...active.keys()].some(({ name }) => needs.includes(name));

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

/** Each kind has a lane for each core. A step with processes keeps about one core busy, and times out with less. */
function hasFreeLane(kind: StepKind, active: readonly Step[], cores: number): boolean {
  if (kind === 'exclusive' || active[0]?.kind === 'exclusive') return active.length === 0;
  if (kind === 'parallel') return active.every((step) => step.kind === 'background');
  if (kind === 'processes' && active.some((step) => step.kind === 'parallel')) return false;
  return active.filter((step) => step.kind === kind).length < cores;
}

async function runStep(step: Step, finished: readonly FinishedStep[]): Promise<StepResult> {
  const failed = finished.find((other) => !other.result.ok && step.needs.includes(other.step.name));
  if (failed !== undefined) return { ok: false, output: `not run: ${failed.step.name} failed\n` };
  try {
    return await step.run();
  } catch (error) {
    const output = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return { ok: false, output: `the step threw an exception: ${output}\n` };
  }
}
