/**
 * Runs the steps of `npm test` in parallel, with a fixed number of slots ("lanes"). A step starts as soon as a slot is
 * free and its prerequisites have passed. A step with `isExclusive` occupies all slots. If a prerequisite fails, the
 * step is not run and counts as failed.
 */
import { availableParallelism } from 'node:os';
import type { Step, StepResult } from './step.ts';

/**
 * How many steps run at a time, and how many files of a step that starts processes. Such a file uses several cores, but
 * also spends much of its time waiting.
 */
export const LANES: number = Math.max(2, Math.floor(availableParallelism() / 2));

export interface FinishedStep {
  readonly step: Step;
  readonly result: StepResult;
  readonly seconds: number;
}

export interface ScheduleOptions {
  readonly lanes: number;
  /** Returns the time of a monotonic clock, in milliseconds. */
  readonly nowMs: () => number;
  readonly onFinished: (finished: FinishedStep) => void;
}

export async function schedule(steps: readonly Step[], options: ScheduleOptions): Promise<readonly FinishedStep[]> {
  const waiting = [...steps];
  const finished: FinishedStep[] = [];
  const verdicts = new Map<string, boolean>();
  const present = new Set(steps.map((step) => step.name));

  const finish = (step: Step, result: StepResult, seconds: number): void => {
    const entry = { step, result, seconds };
    verdicts.set(step.name, result.ok);
    finished.push(entry);
    options.onFinished(entry);
  };
  const active = new Map<Promise<void>, Step>();
  const preliminary = steps.filter((step) => step.isPreliminary === true).map((step) => step.name);
  const needsOf = ({ isPreliminary, needs }: Step): readonly string[] =>
    isPreliminary === true ? needs : [...new Set([...preliminary, ...needs])];
  const mayStart = (step: Step): boolean =>
    needsOf(step).every((need) => !present.has(need) || verdicts.has(need)) &&
    [...active.values()].every((other) => other.isExclusive !== true && step.isExclusive !== true);
  const takeReady = (): Step | undefined => {
    const at = waiting.findIndex(mayStart);
    return at < 0 ? undefined : waiting.splice(at, 1)[0];
  };

  while (waiting.length > 0 || active.size > 0) {
    const step = active.size < options.lanes ? takeReady() : undefined;
    if (step === undefined) {
      if (active.size === 0) throw new Error(`circular dependency between steps: ${waiting.map((s) => s.name).join()}`);
      await Promise.race(active.keys());
      continue;
    }
    const broken = needsOf(step).filter((need) => verdicts.get(need) === false);
    if (broken.length > 0) {
      finish(step, { ok: false, output: `not run: ${broken.join(', ')} failed\n` }, 0);
      continue;
    }
    const job: Promise<void> = runStep(step, options).then(([result, seconds]) => {
      active.delete(job);
      finish(step, result, seconds);
    });
    active.set(job, step);
  }
  return finished;
}

async function runStep(step: Step, options: ScheduleOptions): Promise<[StepResult, number]> {
  const startMs = options.nowMs();
  try {
    return [await step.run(), (options.nowMs() - startMs) / 1000];
  } catch (error) {
    const output = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return [{ ok: false, output: `the step threw an exception: ${output}\n` }, (options.nowMs() - startMs) / 1000];
  }
}
