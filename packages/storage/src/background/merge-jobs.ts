/** Runs the jobs of merges, and accounts for the threads that they occupy. */
import { COMPACTION_THREAD_BYTES } from '../cache/memory-budget.ts';
import type { CompactJob, CompactResult } from '../jobs/job-codec.ts';
import { tableName } from '../sstable/names.ts';
import type { BackgroundContext } from './background-context.ts';

export class MergeJobs {
  /** Number of jobs in progress. They share the rate limit equally. */
  running = 0;
  /** Called when `threadBytes` has grown. */
  onThreadStarted: () => void = () => {};
  readonly #context: BackgroundContext;
  /** The executor starts a thread when all others are busy, and keeps it. */
  #threads = 0;

  constructor(context: BackgroundContext) {
    this.#context = context;
  }

  get threadBytes(): number {
    return this.#threads * COMPACTION_THREAD_BYTES;
  }

  /**
   * Runs the parts of one merge, which are in key order, inside `paced`. Returns or throws only when all have ended. If
   * one fails, the tables of the others are deleted.
   */
  async run(
    jobs: readonly CompactJob[],
    buffers: readonly SharedArrayBuffer[],
    paced: <R>(run: () => Promise<R>) => Promise<R>,
  ): Promise<CompactResult> {
    const { control, options, probe } = this.#context;
    this.running += jobs.length;
    if (Math.min(this.running, options.compactionThreads) > this.#threads) {
      this.#threads = Math.min(this.running, options.compactionThreads);
      this.onThreadStarted();
    }
    if (jobs.length > 1) probe.reached('merge-divided');
    const outcomes = await paced(() => Promise.allSettled(jobs.map((job) => this.#runPart(job, buffers))));
    const results = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
    const metas = results.flatMap((result) => result.metas);
    const failed = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failed !== undefined) {
      await control.removeAndWait(metas.map(({ number }) => tableName(number)));
      throw failed.reason as Error;
    }
    return {
      metas,
      bytesIn: results.reduce((sum, { bytesIn }) => sum + bytesIn, 0),
      droppedValues: results.flatMap(({ droppedValues }) => droppedValues),
      purgedStamps: results.flatMap(({ purgedStamps }) => purgedStamps),
    };
  }

  async #runPart(job: CompactJob, buffers: readonly SharedArrayBuffer[]): Promise<CompactResult> {
    try {
      return await this.#context.control.run<CompactResult>('compact', job, buffers);
    } finally {
      this.running -= 1;
    }
  }
}
