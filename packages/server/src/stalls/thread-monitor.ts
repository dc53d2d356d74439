/** Measures this thread for the stall recorder: its idle time, its scheduling and its garbage collections. */
import { closeSync, openSync, readSync } from 'node:fs';
import { type PerformanceEntry, performance, PerformanceObserver } from 'node:perf_hooks';
import process from 'node:process';
import { fallbackOnSystemError } from '../process/error-code.ts';

/** The total time that the thread has run, and has waited for a CPU, since it started. */
export interface SchedulerTimes {
  readonly runningMs: number;
  readonly runQueueMs: number;
}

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
  readonly #text = Buffer.alloc(80);
  #listener: CollectionListener = () => {};
  #schedstat = fallbackOnSystemError(undefined, () => openSync('/proc/thread-self/schedstat', 'r'));

  nowMs(): number {
    return performance.now();
  }

  idleMs(): number {
    return this.#timing.idleTime;
  }

  schedulerTimes(): SchedulerTimes | undefined {
    const descriptor = this.#schedstat;
    if (descriptor === undefined) return undefined;
    // Linux updates a thread's running time only every few ms. Asking for the process's CPU time updates it now.
    process.cpuUsage();
    const length = fallbackOnSystemError(0, () => readSync(descriptor, this.#text, 0, this.#text.length, 0));
    const [runningNs = 0, runQueueNs = 0] = this.#text.toString('latin1', 0, length).split(' ').map(Number);
    // A kernel that does not collect these statistics reports zeros.
    return runningNs > 0 ? { runningMs: runningNs / 1e6, runQueueMs: runQueueNs / 1e6 } : undefined;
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
    if (this.#schedstat !== undefined) closeSync(this.#schedstat);
    this.#schedstat = undefined;
  }

  #report(entries: readonly PerformanceEntry[]): void {
    for (const { startTime, duration } of entries) this.#listener(startTime, duration);
  }
}
