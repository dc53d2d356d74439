/** Reads the statistics that Linux's scheduler keeps for the calling thread. */
import { closeSync, openSync, readSync } from 'node:fs';
import process from 'node:process';
import { fallbackOnSystemError } from './error-code.ts';

/** The total time that the thread has run, and has waited for a CPU, since it started. */
export interface SchedulerTimes {
  readonly runningMs: number;
  readonly runQueueMs: number;
}

export class SchedulerTimesReader {
  readonly #text = Buffer.alloc(80);
  #descriptor = fallbackOnSystemError(undefined, () => openSync('/proc/thread-self/schedstat', 'r'));

  /** Costs two system calls. Returns `undefined` if the system does not report these times. */
  read(): SchedulerTimes | undefined {
    const descriptor = this.#descriptor;
    if (descriptor === undefined) return undefined;
    // Linux updates a thread's running time only every few ms. Asking for the process's CPU time updates it now.
    process.cpuUsage();
    const length = fallbackOnSystemError(0, () => readSync(descriptor, this.#text, 0, this.#text.length, 0));
    const [runningNs = 0, runQueueNs = 0] = this.#text.toString('latin1', 0, length).split(' ').map(Number);
    // A kernel that does not collect these statistics reports zeros.
    return runningNs > 0 ? { runningMs: runningNs / 1e6, runQueueMs: runQueueNs / 1e6 } : undefined;
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}
