/**
 * The recorded duration and CPU time of every step, in `times.json`. They determine the order of the steps and the
 * shards, so an outdated or missing entry only makes a run longer.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { FinishedStep } from './schedule.ts';
import { type Step, type Tier, TIERS } from './step.ts';

export type TimesByStep = Readonly<Record<string, { readonly seconds: number; readonly cpuSeconds: number }>>;

/** The assumed duration of a step without an entry. */
const DEFAULT_SECONDS: Readonly<Record<Tier, number>> = { quick: 5, gate: 20, extended: 20, nightly: 300 };

export function loadTimes(path: string): TimesByStep {
  return JSON.parse(readFileSync(path, 'utf8')) as TimesByStep;
}

/** Updates the times of the steps that passed with all their files, and drops those of steps that are not in `all`. */
export function saveTimes(path: string, all: readonly Step[], finished: readonly FinishedStep[]): void {
  const times = { ...loadTimes(path) };
  for (const { step, result, seconds } of finished) {
    const isWhole = all.some(({ name, files }) => name === step.name && files?.length === step.files?.length);
    if (result.ok && isWhole) times[step.name] = { seconds, cpuSeconds: result.cpuSeconds ?? 0 };
  }
  const lines = all.flatMap(({ name }) => {
    const entry = times[name];
    if (entry === undefined) return [];
    return `  "${name}": { "seconds": ${Math.ceil(entry.seconds)}, "cpuSeconds": ${Math.ceil(entry.cpuSeconds)} }`;
  });
  writeFileSync(path, `{\n${lines.join(',\n')}\n}\n`);
}

export function expectedSeconds({ name, tier }: Step, times: TimesByStep): number {
  return times[name]?.seconds ?? DEFAULT_SECONDS[tier];
}

/**
 * Orders steps for `schedule`. Prerequisites and cheap tiers come first, so that most failures show within minutes.
 * Each tier begins with the steps that need the machine to themselves, which would later wait for it to drain, and
 * continues with the longest, so that none is left running alone at the end.
 */
export function inStartOrder(steps: readonly Step[], times: TimesByStep): readonly Step[] {
  const needed = new Set(steps.flatMap(({ needs }) => needs));
  const phase = ({ name, tier }: Step): number => (needed.has(name) ? -1 : TIERS.indexOf(tier));
  const priority = ({ kind }: Step): number => ['parallel', 'exclusive'].indexOf(kind);
  return steps.toSorted(
    (a, b) => phase(a) - phase(b) || priority(b) - priority(a) || expectedSeconds(b, times) - expectedSeconds(a, times),
  );
}
