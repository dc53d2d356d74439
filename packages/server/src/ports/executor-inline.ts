/**
 * The `Executor` port without a thread: jobs run in this one, a turn later. For nodes whose disk is this process's memory,
 * which no worker could see. A long job holds up its node between two of its pauses.
 */
import { ExecutorError } from '@torc/base/errors';
import { describeFailure, rebuildFailure, type Executor, type Job } from '@torc/base/ports/executor';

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
    const ended: Promise<unknown> = result.then(
      () => this.#running.delete(ended),
      () => this.#running.delete(ended),
    );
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
  await new Promise<void>((resolve) => {
    setImmediate(resolve);
  });
  try {
    // Copied, so that nothing that the job kept shows through it.
    return (await job(input, shared)).slice();
  } catch (error) {
    throw rebuildFailure(describeFailure(kind, error));
  }
}
