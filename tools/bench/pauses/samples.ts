/**
 * Uses samples from `perf` to find the causes of event-loop stalls. This file does no I/O.
 *
 * One cause is a hypervisor that pauses a virtual CPU without reporting steal time, for example to fetch a page of
 * memory. The kernel wrongly counts such a pause as CPU time of the running thread. The pause also stops the sampling
 * timer of `perf`, so it shows up as a gap in the samples, and such gaps are subtracted from the stalls.
 *
 * A gap can also mean that `perf` lost samples. The report therefore gives the stall counts both with and without this
 * subtraction.
 */
import { shortSymbolName } from '../perf.ts';
import type { Pause } from './pause.ts';

export const SAMPLES_PER_SECOND = 1000;
const SAMPLE_MS = 1000 / SAMPLES_PER_SECOND;
/**
 * Tolerance for missing `perf` samples. Time in an event-loop stall that has no samples is attributed to the hypervisor
 * pausing the CPU. This many ms are subtracted first, because a few samples can be missing by chance.
 */
const SLACK_MS = 3;

export interface Sample {
  readonly atMs: number;
  readonly name: string;
}

/** Parses one thread's samples from the output of `perf script --fields tid,time,ip,sym`. */
export function parsePerfSamples(script: string, thread: number): readonly Sample[] {
  const lines = script.matchAll(new RegExp(`^ *${thread} +([\\d.]+): +\\w+ (.*)$`, 'gm'));
  return Array.from(lines, ([, seconds, name = '']) => ({ atMs: 1000 * Number(seconds), name }));
}

/**
 * Annotates each event-loop stall using the `perf` samples that were taken during it. `pauses` and `samples` must be in
 * chronological order. A stall outside the sampled period is left unchanged.
 */
export function annotateStalls(pauses: readonly Pause[], samples: readonly Sample[]): readonly Pause[] {
  let first = 0;
  return pauses.map((pause) => {
    if (pause.kind !== 'stall') return pause;
    while ((samples[first]?.atMs ?? Infinity) < pause.atMs) first += 1;
    let end = first;
    while ((samples[end]?.atMs ?? Infinity) < pause.atMs + pause.ms) end += 1;
    if (first === 0 || end === samples.length) return pause;
    const stoppedMs = Math.max(0, pause.ranMs - (end - first) * SAMPLE_MS - SLACK_MS);
    return { ...pause, stoppedMs, mostlyIn: commonest(samples.slice(first, end)) };
  });
}

function commonest(samples: readonly Sample[]): string {
  const counts = new Map<string, number>();
  for (const { name } of samples) counts.set(name, (counts.get(name) ?? 0) + 1);
  const [name = '', count = 0] = [...counts].sort((a, b) => b[1] - a[1])[0] ?? [];
  return `${count} of ${samples.length}: ${shortSymbolName(name).slice(0, 60)}`;
}
