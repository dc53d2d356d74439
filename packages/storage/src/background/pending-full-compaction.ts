/**
 * Tracks the pending request for a full compaction (which merges all sorted runs into the bottom one) and
 * the callers waiting for it. Overlapping requests are combined.
 */
import type { TombstonePurgeRule } from '../compaction/purge-rule.ts';
import type { CompactionPlan } from '../compaction/planner.ts';
import {
  NO_COMPACTION_REQUEST,
  bytesLeftToCompact,
  type FullCompactionRequest,
} from '../compaction/full-compaction-request.ts';
import type { SortedRun } from '../version/version.ts';

/**
 * The result of a full compaction. `failed` means a disk error other than lack of space, or that the engine has closed.
 */
export type FullCompactionOutcome = 'done' | 'no-space' | 'damaged' | 'failed';

export class PendingFullCompaction {
  request: FullCompactionRequest = NO_COMPACTION_REQUEST;
  /** The measured fraction of the tables' bytes that is live, or 1 if it was not measured. */
  liveShare = 1;
  /** Bytes that the full compaction still has to rewrite, estimated when its latest step was planned. */
  remainingBytes = 0;
  readonly #waiters: ((outcome: FullCompactionOutcome) => void)[] = [];

  get isPending(): boolean {
    return this.#waiters.length > 0;
  }

  add({ maxRank, rewritesBelow }: FullCompactionRequest, liveShare: number): Promise<FullCompactionOutcome> {
    this.request = { maxRank, rewritesBelow: Math.max(rewritesBelow, this.request.rewritesBelow) };
    this.liveShare = Math.min(this.liveShare, liveShare);
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
    });
  }

  /**
   * Updates the pending full-compaction request after the compactor has planned its next step. `plan` is undefined if
   * no step is possible. The request ends if all its data has been merged, or if there is no plan.
   */
  onPlanned(plan: CompactionPlan | undefined, runs: readonly SortedRun[], rule: TombstonePurgeRule): void {
    if (!this.isPending) return;
    const remaining = bytesLeftToCompact(runs, this.request, rule);
    if (remaining === undefined) return this.end('done');
    this.remainingBytes = remaining;
    // Each sorted run has a rank, which is higher for newer runs. The requested full compaction covers the runs with
    // ranks up to `maxRank`. A size-tiered merge may combine one of those runs with newer ones, and its output takes
    // the rank of its newest input. Raise `maxRank` to that rank, so that the full compaction still covers the merged
    // data.
    if (plan?.why === 'tier' && plan.inputs.some(({ rank }) => rank <= this.request.maxRank)) {
      this.request = { ...this.request, maxRank: Math.max(this.request.maxRank, plan.outputRank) };
    }
    if (plan !== undefined) return;
    const isDamaged = runs.some(({ tables }) => tables.some(({ placed }) => placed.damaged.length > 0));
    this.end(isDamaged ? 'damaged' : 'no-space');
  }

  end(outcome: FullCompactionOutcome): void {
    [this.request, this.liveShare, this.remainingBytes] = [NO_COMPACTION_REQUEST, 1, 0];
    for (const resolve of this.#waiters.splice(0)) resolve(outcome);
  }
}
