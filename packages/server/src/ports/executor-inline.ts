/**
 * An `Executor` that uses no worker thread: jobs start on the main thread in the next event-loop turn. It is used by
 * nodes with an in-memory disk, which a worker thread could not access. A running job blocks the node until the job
 * yields to the event loop.
 */
import { ExecutorError } from '@torc/base/errors';
import { serializeJobFailure, deserializeJobFailure, type Executor, type Job } from '@torc/base/ports/executor';
import { nextTurn } from './real-timers.ts';

export class InlineExecutor implements Executor {
  readonly #jobs: Readonly<Record<string, Job>>;
  readonly #running = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(jobs: Readonly<Record<string, Job>>) {
    this.#jobs = jobs;
  }

  run(kind: string, input: Uint8Array, shared?: readonly SharedArrayBuffer[]): Promise<Uint8Array> {
    if (this.#isClosed) return Promise.reject(new ExecutorError('the executor is closed'));
    const job = Object.hasOwn(this.#jobs, kind) ? this.#jobs[kind] : undefined;
    if (job === undefined) return Promise.reject(new ExecutorError(`no job of kind ${kind}`));
    const result = runJob(job, kind, input.slice(), shared?.slice());
    const ended: Promise<unknown> = Promise.allSettled([result]).then(() => this.#running.delete(ended));
    this.#running.add(ended);
    return result;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    while (this.#running.size > 0) await Promise.all(this.#running);
  }
}

async function runJob(
  job: Job,
  kind: string,
  input: Uint8Array,
  shared: readonly SharedArrayBuffer[] | undefined,
): Promise<Uint8Array> {
  await nextTurn();
  try {
    // Copy the result, so that it shares no memory with the job.
    return (await job(input, shared)).slice();
  } catch (error) {
    throw deserializeJobFailure(serializeJobFailure(kind, error));
  }
}
