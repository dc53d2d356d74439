/**
 * Splits a stall of the event loop by cause. The measurements overlap: a garbage collection interrupts a task, and
 * either may wait for a CPU. So each cause gets its measured time, as far as the causes before it have left any:
 *
 * 1. Disk calls, including any wait for a CPU within them.
 * 2. `cpu-wait`: the thread was ready to run, but had no CPU.
 * 3. `gc`: pauses of the garbage collector, less their proportional share of `cpu-wait`.
 * 4. `blocked`: the thread neither ran nor was ready to, for a reason that the kernel does not report.
 * 5. The tasks, in proportion to their durations, because it is unknown which of them was interrupted.
 *
 * V8 does not report the time in which it compiles, deoptimizes or marks incrementally on this thread. That time counts
 * for the task that was running.
 */
import type { StallPart } from '@torc/commands/admin/info/stall-log';

const DISK_TASKS: readonly string[] = ['sync', 'read', 'write'];

/** Smaller parts are omitted. */
const MIN_PART_MS = 0.05;

export interface StallMeasurements {
  /** The elapsed time of each task and kind of disk call. The sum is the duration of the stall. */
  readonly tasks: readonly StallPart[];
  readonly gcMs: number;
  /** The time outside disk calls in which the thread was neither running nor idle. 0 if unknown. */
  readonly offCpuMs: number;
  /** The thread's time in the kernel's run queue, which includes waits after being idle. 0 if unknown. */
  readonly runQueueMs: number;
}

/** Returns the parts of a stall, largest first. */
export function splitStall({ tasks, gcMs, offCpuMs, runQueueMs }: StallMeasurements): StallPart[] {
  const parts = tasks.filter(([name]) => DISK_TASKS.includes(name));
  const computing = tasks.filter(([name]) => !DISK_TASKS.includes(name));
  const computingMs = computing.reduce((sum, [, ms]) => sum + ms, 0);
  let leftMs = computingMs;
  const assign = (cause: string, measuredMs: number): void => {
    const ms = Math.max(0, Math.min(measuredMs, leftMs));
    leftMs -= ms;
    parts.push([cause, ms]);
  };
  assign('cpu-wait', Math.min(runQueueMs, offCpuMs));
  assign('gc', leftMs > 0 ? (gcMs * leftMs) / computingMs : 0);
  // A collection may have slept while it waited for V8's helper threads.
  assign('blocked', offCpuMs - runQueueMs - gcMs);
  if (leftMs > 0) for (const [name, ms] of computing) parts.push([name, (ms * leftMs) / computingMs]);
  return parts.filter(([, ms]) => ms >= MIN_PART_MS).sort(([, a], [, b]) => b - a);
}
