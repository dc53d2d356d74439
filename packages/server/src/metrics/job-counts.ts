/** What became of the jobs that left the turn: flushes, compactions, scrubs, removals, by kind. */
import { DurationHistogram } from '@torc/base/duration-histogram';
import type { storageJobs } from '@torc/storage/jobs';

/** The compiler asks for each of them. */
const KINDS: Readonly<Record<keyof ReturnType<typeof storageJobs>, true>> = {
  flush: true,
  compact: true,
  scrub: true,
  remove: true,
};

export class JobCounts extends DurationHistogram {
  done = 0;
  failed = 0;
}

export class JobStats {
  readonly #counts = new Map<string, JobCounts>(Object.keys(KINDS).map((kind) => [kind, new JobCounts()]));

  /** Every kind is there before its first job: who counts from outside sees no rise in what begins above 0. */
  get counts(): ReadonlyMap<string, JobCounts> {
    return this.#counts;
  }

  ended(kind: string, tookMs: number, hasFailed: boolean): void {
    let counts = this.#counts.get(kind);
    if (counts === undefined) {
      counts = new JobCounts();
      this.#counts.set(kind, counts);
    }
    counts.observe(tookMs * 1000);
    if (hasFailed) counts.failed += 1;
    else counts.done += 1;
  }
}
