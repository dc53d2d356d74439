/**
 * Measures how long the event loop was kept from running, for `Clock.takeWaits`.
 *
 * A process that is stopped while it waits for events seems idle, so only a late timer reveals a pause. The loop cannot
 * have been idle since the timer was due. The part of that time in which the process neither ran nor waited for a CPU
 * is the pause. This is a lower bound, which misses the time before the timer was due.
 */
import type { ThreadWaits } from '@torc/base/ports/clock';
import type { CpuAllotment } from '../process/cpu-allotment.ts';
import type { SchedulerTimes } from '../process/scheduler-times.ts';

/** Shorter delays are normal for timers. This is also the shortest interval between two readings. */
const MIN_PAUSE_MS = 5;
/** Systems without scheduler statistics also delay timers on purpose, Windows by up to 16 ms. */
const MIN_PAUSE_WITHOUT_STATISTICS_MS = 25;
/** After a pause of `afterMs`, the meter wants frequent timers for `forMs`, because an idle node has few. */
const WATCH = { afterMs: 20, forMs: 3000 };
const ALLOTMENT_MAX_AGE_MS = 4000;

export interface WaitSources {
  /** The CPU time of all threads. */
  processCpuMs(): number;
  /** `undefined` if the system does not report these times. */
  schedulerTimes(): SchedulerTimes | undefined;
  cpuAllotment(): CpuAllotment;
}

interface Reading {
  readonly atMs: number;
  readonly processCpuMs: number;
  readonly thread: SchedulerTimes | undefined;
}

export class WaitMeter {
  readonly #sources: WaitSources;
  /** The latest reading, and the one at the last `take`. */
  #latest: Reading;
  #taken: Reading;
  #pausedMs = 0;
  #longestLagMs = 0;
  #watchesUntilMs = 0;
  #allotment: { readonly value: CpuAllotment; readonly atMs: number } | undefined;

  constructor(sources: WaitSources, nowMs: number) {
    this.#sources = sources;
    this.#taken = this.#latest = this.#read(nowMs);
  }

  /** Returns whether the meter wants another timer soon. */
  timerFired(dueMs: number, nowMs: number): boolean {
    const before = this.#latest;
    this.#longestLagMs = Math.max(this.#longestLagMs, nowMs - dueMs);
    if (nowMs - before.atMs >= MIN_PAUSE_MS) {
      const after = (this.#latest = this.#read(nowMs));
      const runQueueMs = (after.thread?.runQueueMs ?? 0) - (before.thread?.runQueueMs ?? 0);
      // All threads count, because the loop waits for those that run scripts and collect garbage.
      const pausedMs = nowMs - Math.max(dueMs, before.atMs) - (after.processCpuMs - before.processCpuMs) - runQueueMs;
      if (pausedMs >= (after.thread ? MIN_PAUSE_MS : MIN_PAUSE_WITHOUT_STATISTICS_MS)) this.#pausedMs += pausedMs;
      if (pausedMs >= WATCH.afterMs) this.#watchesUntilMs = nowMs + WATCH.forMs;
    }
    return nowMs < this.#watchesUntilMs;
  }

  take(nowMs: number): ThreadWaits {
    const [before, after, pausedMs, longestLagMs] = [this.#taken, this.#latest, this.#pausedMs, this.#longestLagMs];
    [this.#taken, this.#pausedMs, this.#longestLagMs] = [after, 0, 0];
    if (this.#allotment === undefined || nowMs - this.#allotment.atMs >= ALLOTMENT_MAX_AGE_MS)
      this.#allotment = { value: this.#sources.cpuAllotment(), atMs: nowMs };
    const processCpuMs = after.processCpuMs - before.processCpuMs;
    const common = { longestLagMs, processCpuMs, ...this.#allotment.value };
    // Without statistics, any pause may have been a wait for a CPU.
    if (before.thread === undefined || after.thread === undefined)
      return { ...common, pausedMs: 0, runningMs: processCpuMs, runQueueMs: pausedMs };
    const runningMs = after.thread.runningMs - before.thread.runningMs;
    return { ...common, pausedMs, runningMs, runQueueMs: after.thread.runQueueMs - before.thread.runQueueMs };
  }

  #read(atMs: number): Reading {
    return { atMs, processCpuMs: this.#sources.processCpuMs(), thread: this.#sources.schedulerTimes() };
  }
}
