/**
 * Starts the engine's background jobs in the worker thread, controls them through shared memory (`jobs/job-codec.ts`),
 * and assigns table numbers.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Executor } from '@torc/base/ports/executor';
import type { Random } from '@torc/base/ports/random';
import {
  CONTROL_BUFFER_ABORT_INDEX,
  JOB_CONTROL_BUFFER_BYTES,
  CONTROL_BUFFER_COMPACTION_RATE_INDEX,
  CONTROL_BUFFER_FLUSH_RATE_INDEX,
  CONTROL_BUFFER_SCRUB_RATE_INDEX,
  CONTROL_BUFFER_PAUSE_INDEX,
  decodeJob,
  encodeJob,
  type RemoveFilesJob,
} from '../jobs/job-codec.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import { JobRateLimits, type RateLimitedJob } from './job-rate-limits.ts';

export interface JobControlPorts {
  readonly executor: Executor;
  readonly random: Random;
  readonly clock: Clock;
}

/**
 * How long the disk is still considered busy after a background job ends. The job's writes and deletes are still being
 * committed to the file system's journal, which slows syncs of the commit log. One such sync was measured to block the
 * main thread for 35 ms.
 */
const BUSY_AFTER_JOB_MS = 1000;

export class BackgroundJobControl {
  readonly rates: JobRateLimits;
  readonly #executor: Executor;
  readonly #clock: Clock;
  readonly #inBackground: (work: Promise<unknown>) => void;
  readonly #random: Random;
  readonly #shared = new SharedArrayBuffer(JOB_CONTROL_BUFFER_BYTES);
  readonly #words = new Int32Array(this.#shared);
  #nextTable: number;
  #running = 0;
  #busyUntilMs = 0;

  /** `inBackground` receives the promises of background work that is not awaited. */
  constructor(ports: JobControlPorts, nextTable: number, inBackground: (work: Promise<unknown>) => void) {
    this.rates = new JobRateLimits(ports.clock);
    this.#executor = ports.executor;
    this.#clock = ports.clock;
    this.#inBackground = inBackground;
    this.#random = ports.random;
    this.#nextTable = nextTable;
  }

  /** The lowest table number that has not been assigned. */
  get nextTable(): number {
    return this.#nextTable;
  }

  /** Whether a job is running or has just finished, so that the disk may be busy. */
  get isWriting(): boolean {
    return this.#running > 0 || this.#clock.monotonicMs() < this.#busyUntilMs;
  }

  /** Returns a number that no table has, or will get. */
  takeNumber(): number {
    this.#nextTable += 1;
    return this.#nextTable - 1;
  }

  allocateOutputs(count: number): TableFileId[] {
    return Array.from({ length: count }, () => ({
      number: this.takeNumber(),
      nonceLow: this.#random.uint32(),
      nonceHigh: this.#random.uint32(),
    }));
  }

  run<R>(kind: string, job: unknown, buffers: readonly SharedArrayBuffer[] = []): Promise<R> {
    return this.runEncoded<R>(kind, encodeJob(job), buffers);
  }

  /** Like `run`, for a job whose input is already encoded. */
  async runEncoded<R>(kind: string, input: Uint8Array, buffers: readonly SharedArrayBuffer[]): Promise<R> {
    return decodeJob<R>(await this.#trackRunning(this.#executor.run(kind, input, [this.#shared, ...buffers])));
  }

  /** Like `run`, for a job whose result is not encoded. */
  runForBytes(kind: string, job: unknown): Promise<Uint8Array> {
    return this.#trackRunning(this.#executor.run(kind, encodeJob(job), [this.#shared]));
  }

  /** Like `run`, for a job that writes nothing and therefore does not delay log syncs. */
  async runReadOnly<R>(kind: string, job: unknown, buffers: readonly SharedArrayBuffer[] = []): Promise<R> {
    return decodeJob<R>(await this.#executor.run(kind, encodeJob(job), [this.#shared, ...buffers]));
  }

  /** Deletes obsolete files in the background. Files that cannot be deleted now are deleted at the next startup. */
  remove(paths: readonly string[]): void {
    if (paths.length > 0) this.#inBackground(this.removeAndWait(paths));
  }

  removeAndWait(paths: readonly string[]): Promise<unknown> {
    const job: RemoveFilesJob = { paths };
    return paths.length === 0 ? Promise.resolve() : this.#trackRunning(this.#executor.run('remove', encodeJob(job)));
  }

  async #trackRunning<R>(work: Promise<R>): Promise<R> {
    this.#running += 1;
    try {
      return await work;
    } finally {
      this.#running -= 1;
      this.#busyUntilMs = this.#clock.monotonicMs() + BUSY_AFTER_JOB_MS;
    }
  }

  setRate(job: RateLimitedJob, bytesPerSecond: number): void {
    Atomics.store(
      this.#words,
      job === 'scrub' ? CONTROL_BUFFER_SCRUB_RATE_INDEX : CONTROL_BUFFER_COMPACTION_RATE_INDEX,
      Math.min(bytesPerSecond, 0x7fffffff),
    );
  }

  /** Sets the rate limit of the running flush, or undefined after it. Without a limit (0), other jobs pause. */
  setFlushRate(bytesPerSecond: number | undefined): void {
    Atomics.store(this.#words, CONTROL_BUFFER_FLUSH_RATE_INDEX, Math.min(bytesPerSecond ?? 0, 0x7fffffff));
    Atomics.store(this.#words, CONTROL_BUFFER_PAUSE_INDEX, bytesPerSecond === 0 ? 1 : 0);
  }

  /** Makes running jobs fail at their next check of the abort flag. */
  abort(): void {
    Atomics.store(this.#words, CONTROL_BUFFER_ABORT_INDEX, 1);
  }
}
