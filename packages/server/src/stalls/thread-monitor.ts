/** Measures this thread for the stall recorder: its idle time, its scheduling and its garbage collections. */
import { type PerformanceEntry, performance, PerformanceObserver } from 'node:perf_hooks';
import { type SchedulerTimes, SchedulerTimesReader } from '../process/scheduler-times.ts';

export type CollectionListener = (beganMs: number, durationMs: number) => void;

export interface ThreadMonitor {
  nowMs(): number;
  /** The total time in which the event loop waited for events, including the wait for a CPU after an event. */
  idleMs(): number;
  /** Costs two system calls. Returns `undefined` if the system does not report these times, as only Linux does. */
  schedulerTimes(): SchedulerTimes | undefined;
  /** Reports each garbage collection, some time after it has ended. */
  observeCollections(listener: CollectionListener): void;
  /** Calls back in this turn or the next, when all collections so far have been reported. */
  afterCollections(callback: () => void): void;
  close(): void;
}

export class SystemThreadMonitor implements ThreadMonitor {
  readonly #timing = performance.nodeTiming;
  readonly #observer = new PerformanceObserver((list) => this.#report(list.getEntries()));
  readonly #scheduler = new SchedulerTimesReader();
  #listener: CollectionListener = () => {};

  nowMs(): number {
    return performance.now();
  }

  idleMs(): number {
    return this.#timing.idleTime;
  }

  schedulerTimes(): SchedulerTimes | undefined {
    return this.#scheduler.read();
  }

  observeCollections(listener: CollectionListener): void {
    this.#listener = listener;
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  afterCollections(callback: () => void): void {
    // Node.js queues the entries of past collections just before it runs the immediate callbacks.
    setImmediate(() => {
      this.#report(this.#observer.takeRecords());
      callback();
    });
  }

  close(): void {
    this.#observer.disconnect();
    this.#scheduler.close();
  }

  #report(entries: readonly PerformanceEntry[]): void {
    for (const { startTime, duration } of entries) this.#listener(startTime, duration);
  }
}
