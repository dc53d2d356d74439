/**
 * The simulated executor: jobs run in this process, at times chosen by the seed.
 *
 * 1. A job starts after a random virtual delay, so jobs can overtake each other.
 * 2. Ownership of the input is transferred: an array that spans its whole buffer is overwritten with garbage at once,
 *    since a real transfer would detach it.
 * 3. The result is copied, so it shares no memory with the job. Errors are rebuilt as if they had crossed a thread
 *    boundary.
 * 4. Once the clock is killed, pending jobs never start, and jobs that wait for the clock or the disk never resume. A
 *    `SimulatedCrash` inside a job propagates unchanged instead of becoming a job failure.
 */
import { ExecutorError } from '@torc/base/errors';
import { serializeJobFailure, type Executor, type Job, deserializeJobFailure } from '@torc/base/ports/executor';
import type { SimClock } from './clock.ts';
import { SimulatedCrash } from './crash.ts';
import type { SimRandom } from './random.ts';

export interface SimExecutorOptions {
  readonly clock: SimClock;
  readonly random: SimRandom;
  readonly jobs: Readonly<Record<string, Job>>;
  /** The minimum and maximum duration of a job, in virtual milliseconds. */
  readonly takesMs?: readonly [least: number, most: number];
}

export class SimExecutor implements Executor {
  readonly #options: SimExecutorOptions;
  readonly #running: Set<Promise<unknown>> = new Set();
  #closed = false;

  constructor(options: SimExecutorOptions) {
    this.#options = options;
  }

  run(kind: string, input: Uint8Array, shared?: readonly SharedArrayBuffer[]): Promise<Uint8Array> {
    if (this.#closed) return Promise.reject(new ExecutorError('the executor is closed'));
    const { jobs } = this.#options;
    const job = Object.hasOwn(jobs, kind) ? jobs[kind] : undefined;
    if (job === undefined) return Promise.reject(new ExecutorError(`no job of kind ${kind}`));
    const handedOver = input.slice();
    if (input.byteLength === input.buffer.byteLength) input.fill(0xdb);
    const listed = shared?.slice();
    const result = this.#pause().then(() => runJob(job, kind, handedOver, listed));
    const finished = result.then(ignore, ignore);
    this.#running.add(finished);
    void finished.then(() => this.#running.delete(finished));
    return result;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all(this.#running);
  }

  #pause(): Promise<void> {
    const { clock, random, takesMs = [0.1, 5] } = this.#options;
    const [min, max] = takesMs;
    return new Promise((resolve) => {
      clock.setTimer(min + random.fraction() * (max - min), resolve);
    });
  }
}

async function runJob(
  job: Job,
  kind: string,
  input: Uint8Array,
  shared: readonly SharedArrayBuffer[] | undefined,
): Promise<Uint8Array> {
  try {
    return (await job(input, shared)).slice();
  } catch (error: unknown) {
    if (error instanceof SimulatedCrash) throw error;
    throw deserializeJobFailure(serializeJobFailure(kind, error));
  }
}

function ignore(): void {}
