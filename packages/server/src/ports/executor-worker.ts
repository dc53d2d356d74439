/**
 * Implements the `Executor` interface with worker threads, each of which runs the jobs of one module.
 *
 * 1. Every request settles: with the job's result or error, or with an `ExecutorError` if its worker exits.
 * 2. A worker starts with its first job, because an idle one takes 10 MiB. One that has exited is replaced when the
 *    next job arrives. Only the jobs that it was running fail.
 * 3. The executor keeps the process alive only while it has jobs.
 * 4. The young generation of a worker's V8 heap is kept small. Jobs retain few objects, but allocate typed arrays whose
 *    bytes the garbage collector does not count. With V8's default limit, the young generation grows beyond 48 MiB
 *    without making jobs faster.
 * 5. Messages are copied, never transferred, because a transfer detaches the `ArrayBuffer`. After the first detach in a
 *    thread, V8 discards all compiled code that uses typed arrays, and adds a check to every later typed array access.
 */
import { types } from 'node:util';
import { Worker } from 'node:worker_threads';
import { assert } from '@torc/base/assert';
import { ExecutorError, isError } from '@torc/base/errors';
import { type Executor, deserializeJobFailure } from '@torc/base/ports/executor';
import type { JobReply, JobRequest, WorkerSettings } from './executor-messages.ts';
import { workerEntryUrl } from '../worker-modules.ts';

/**
 * The size limit of a worker's young generation (V8's heap area for new objects). A third of it, one semi-space, can be
 * allocated between two garbage collections.
 */
const YOUNG_GENERATION_MIB = 6;

export interface WorkerExecutorOptions {
  /** The specifier or URL of a module that exports `createJobs(settings)`. A function is called for each new thread. */
  readonly module: string | (() => string);
  /** The argument for the module's `createJobs` function. It is copied to the worker by structured cloning. */
  readonly settings?: unknown;
  readonly threads: number;
  /** Further threads that run all jobs of one kind, and no others. Each starts only when the earlier ones are busy. */
  readonly dedicated?: { readonly kind: string; readonly threads: number };
  /** Called when a job finishes, with its error if it failed. */
  readonly ended?: JobCompletionListener;
}

export type JobCompletionListener = (kind: string, tookMs: number, error: Error | undefined) => void;

export class WorkerExecutor implements Executor {
  readonly #workerSettings: () => WorkerSettings;
  readonly #threads: (JobThread | undefined)[];
  readonly #dedicatedKind: string | undefined;
  readonly #dedicated: (JobThread | undefined)[];
  readonly #ended: JobCompletionListener;
  #closing: Promise<void> | undefined;

  constructor(options: WorkerExecutorOptions) {
    assert(Number.isInteger(options.threads) && options.threads >= 1, 'an executor needs at least one thread');
    const { module, settings } = options;
    this.#workerSettings = () => ({ module: typeof module === 'string' ? module : module(), settings });
    this.#ended = options.ended ?? (() => {});
    this.#threads = new Array<JobThread | undefined>(options.threads).fill(undefined);
    this.#dedicated = new Array<JobThread | undefined>(options.dedicated?.threads ?? 0).fill(undefined);
    this.#dedicatedKind = this.#dedicated.length > 0 ? options.dedicated?.kind : undefined;
  }

  run(kind: string, input: Uint8Array, shared?: readonly SharedArrayBuffer[]): Promise<Uint8Array> {
    if (this.#closing !== undefined) return Promise.reject(new ExecutorError('the executor is closed'));
    const beganMs = performance.now();
    const output = this.#leastBusy(kind === this.#dedicatedKind ? this.#dedicated : this.#threads).run(
      kind,
      input,
      shared,
    );
    void output.then(
      () => this.#ended(kind, performance.now() - beganMs, undefined),
      (error: unknown) => this.#ended(kind, performance.now() - beganMs, error as Error),
    );
    return output;
  }

  close(): Promise<void> {
    const threads = [...this.#threads, ...this.#dedicated];
    this.#closing ??= Promise.all(threads.map(async (thread) => thread?.close())).then(() => undefined);
    return this.#closing;
  }

  #leastBusy(threads: (JobThread | undefined)[]): JobThread {
    const jobs = threads.map((thread) => thread?.busy() ?? 0);
    const best = jobs.indexOf(Math.min(...jobs));
    let thread = threads[best];
    if (thread === undefined || thread.ended) {
      thread = new JobThread(this.#workerSettings());
      threads[best] = thread;
    }
    return thread;
  }
}

interface Waiting {
  resolve(output: Uint8Array): void;
  reject(error: Error): void;
}

/** One worker thread and its pending requests. */
class JobThread {
  ended = false;
  readonly #worker: Worker;
  readonly #waiting: Map<number, Waiting> = new Map();
  #nextId = 0;
  #onIdle: (() => void) | undefined;

  constructor(settings: WorkerSettings) {
    this.#worker = new Worker(workerEntryUrl('ports/executor-worker-entry'), {
      workerData: settings,
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
    });
    this.#worker.on('message', (reply: JobReply) => this.#settle(reply));
    this.#worker.on('error', (error: unknown) => {
      this.#end(isError(error) ? error.message : String(error));
    });
    this.#worker.on('exit', (code) => this.#end(`the background worker thread exited with code ${code}`));
    // `unref` must come last, because adding a message listener makes the worker keep the process alive again.
    this.#worker.unref();
  }

  busy(): number {
    return this.#waiting.size;
  }

  run(kind: string, input: Uint8Array, shared: readonly SharedArrayBuffer[] | undefined): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const id = this.#nextId++;
      // `postMessage` copies a view's entire underlying buffer, so a partial view is first copied into an array of its
      // own.
      const isWhole = types.isArrayBuffer(input.buffer) && input.length === input.buffer.byteLength;
      const request: JobRequest = { id, kind, input: isWhole ? input : new Uint8Array(input), shared };
      this.#worker.postMessage(request);
      if (this.#waiting.size === 0) this.#worker.ref();
      this.#waiting.set(id, { resolve, reject });
    });
  }

  async close(): Promise<void> {
    if (this.#waiting.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    await this.#worker.terminate();
  }

  #settle(reply: JobReply): void {
    const waiting = this.#waiting.get(reply.id);
    assert(waiting !== undefined, 'a worker answers each request once');
    this.#waiting.delete(reply.id);
    if ('output' in reply) waiting.resolve(reply.output);
    else waiting.reject(deserializeJobFailure(reply.failure));
    if (this.#waiting.size === 0) this.#becomeIdle();
  }

  #end(reason: string): void {
    this.ended = true;
    for (const waiting of this.#waiting.values()) waiting.reject(new ExecutorError(`the worker ended: ${reason}`));
    this.#waiting.clear();
    this.#becomeIdle();
  }

  #becomeIdle(): void {
    this.#worker.unref();
    this.#onIdle?.();
  }
}
