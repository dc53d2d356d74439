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

export function saveTimes(finished: readonly FinishedStep[]): void {
  const slow = finished.filter(({ seconds }) => seconds >= MIN_RECORDED_SECONDS).sort((a, b) => b.seconds - a.seconds);
  const times = Object.fromEntries(slow.map(({ step, seconds }) => [step.name, Math.round(seconds)]));
  writeFileSync(TIMES_FILE, `${JSON.stringify(times, undefined, 2)}\n`);
}

/** Sorts steps for the scheduler. Exclusive steps come first, while background steps can use the time that they leave. */
export function longestFirst(steps: readonly Step[], times: SecondsByStep): readonly Step[] {
  const rank = ({ kind, name }: Step): number => (kind === 'exclusive' ? Number.MAX_VALUE : (times[name] ?? 0));
  return steps.toSorted((a, b) => rank(b) - rank(a));
}
