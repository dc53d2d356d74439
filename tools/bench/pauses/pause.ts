/**
 * The event-loop stalls and garbage collections that `probe.ts` records in a node, and their summary. This file does no
 * I/O.
 */
export const TARGET_MAX_STALL_MS = 20;
/** Shorter stalls are not recorded. */
export const MIN_STALL_MS = 10;
export const PROBE_WRITE_INTERVAL_MS = 1000;

interface Collection {
  readonly kind: 'collection';
  readonly atMs: number;
  readonly ms: number;
}

/** An event-loop stall, measured as the time between two runs of a periodic timer. */
export interface Stall {
  readonly kind: 'stall';
  readonly atMs: number;
  readonly ms: number;
  /** Time on a CPU, accurate to one kernel tick (usually 4 ms). */
  readonly ranMs: number;
  /** Time spent waiting for a CPU, in the kernel or the hypervisor. */
  readonly processorMs: number;
  /** Time asleep that can be attributed to file system calls. */
  readonly diskMs: number;
  /**
   * `stoppedMs` is the time that the kernel counted as CPU time (`ranMs`), but during which the hypervisor appears to
   * have paused the CPU. `mostlyIn` names the function with the most profiler samples during the stall. Both fields are
   * set only if the benchmark runs with `--perf`.
   */
  readonly stoppedMs?: number;
  readonly mostlyIn?: string;
}

export type Pause = Collection | Stall;

export interface ExplainedStall extends Stall {
  readonly stoppedMs: number;
  /**
   * The stall's duration, minus the time spent waiting for a CPU or the disk, or paused by the hypervisor. Time spent
   * waiting for other threads is not subtracted.
   */
  readonly ownMs: number;
  /** Wall-clock time of all garbage collections within the stall. */
  readonly collectingMs: number;
}

export interface PauseSummary {
  readonly collections: number;
  readonly longestCollectionMs: number;
  /**
   * An upper bound on the longest garbage collection, not counting time spent waiting for a CPU or the disk. Those
   * waits are measured only per event-loop stall. So each collection's duration is capped at the duration of the stall
   * that contains it, minus that stall's waits (`ownMs`).
   */
  readonly longestOwnCollectionMs: number;
  /** The event-loop stalls, longest first. They are compared by `ownMs`, which excludes waits for a CPU or the disk. */
  readonly stalls: readonly ExplainedStall[];
}

/**
 * Summarizes a node's event-loop stalls and garbage collections. In `pauses`, the stalls must be in chronological
 * order, and so must the collections.
 */
export function summarise(pauses: readonly Pause[]): PauseSummary {
  const collections = pauses.filter((pause) => pause.kind === 'collection');
  const stalls = pauses
    .filter((pause) => pause.kind === 'stall')
    .map((stall) => {
      const { ms, processorMs, diskMs, stoppedMs = 0 } = stall;
      return { ...stall, stoppedMs, ownMs: ms - processorMs - diskMs - stoppedMs, collectingMs: 0 };
    });
  let longestOwnCollectionMs = 0;
  let at = 0;
  for (const { atMs, ms } of collections) {
    while ((stalls[at + 1]?.atMs ?? Infinity) <= atMs) at += 1;
    const stall = stalls[at];
    const isWithin = stall !== undefined && stall.atMs <= atMs && atMs < stall.atMs + stall.ms;
    if (isWithin) stall.collectingMs += ms;
    longestOwnCollectionMs = Math.max(longestOwnCollectionMs, isWithin ? Math.min(ms, stall.ownMs) : ms);
  }
  return {
    collections: collections.length,
    longestCollectionMs: collections.reduce((max, { ms }) => Math.max(max, ms), 0),
    longestOwnCollectionMs,
    stalls: stalls.toSorted((a, b) => b.ownMs - a.ownMs),
  };
}
