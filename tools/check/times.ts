/**
 * The recorded durations of the slow steps, in `times.json`. Steps start longest first, so that no slow step is left
 * running alone at the end. An outdated or missing entry only makes the run longer.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FinishedStep } from './schedule.ts';
import type { Step } from './step.ts';

const TIMES_FILE = join(import.meta.dirname, 'times.json');

const MIN_RECORDED_SECONDS = 20;

export type SecondsByStep = Readonly<Record<string, number>>;

export function loadTimes(): SecondsByStep {
  return JSON.parse(readFileSync(TIMES_FILE, 'utf8')) as SecondsByStep;
}

/** Updates the times of the finished steps, and drops those of steps that are not in `all`. */
export function saveTimes(all: readonly Step[], finished: readonly FinishedStep[]): void {
  const known = { ...loadTimes(), ...Object.fromEntries(finished.map((one) => [one.step.name, secondsOf(one)])) };
  const entries = all.map(({ name }) => [name, Math.round(known[name] ?? 0)] as const);
  const times = Object.fromEntries(entries.filter(([, seconds]) => seconds >= MIN_RECORDED_SECONDS));
  writeFileSync(TIMES_FILE, `${JSON.stringify(times, undefined, 2)}\n`);
}

/** The duration of a background step depends on the steps beside it, so its CPU time is recorded instead. */
function secondsOf({ step, result, seconds }: FinishedStep): number {
  return step.kind === 'background' ? (result.cpuSeconds ?? seconds) : seconds;
}

/** Exclusive and parallel steps come first, because later they would wait for the lanes to drain. */
export function longestFirst(steps: readonly Step[], times: SecondsByStep): readonly Step[] {
  const priority = ({ kind }: Step): number => ['parallel', 'exclusive'].indexOf(kind);
  return steps.toSorted((a, b) => priority(b) - priority(a) || (times[b.name] ?? 0) - (times[a.name] ?? 0));
}
