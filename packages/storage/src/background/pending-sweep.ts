/** The compactor's open sweep request, and the callers that wait for its outcome. Overlapping requests are merged. */
import type { ForgetRule } from '../compaction/forget-rule.ts';
import type { CompactionPlan } from '../compaction/planner.ts';
import { NO_REQUEST, remainingBytes, type SweepRequest } from '../compaction/sweep-request.ts';
import type { Run } from '../version/version.ts';

/** `failed`: a disk error other than lack of space, or the engine has closed. */
export type SweepOutcome = 'done' | 'no-space' | 'damaged' | 'failed';

export class PendingSweep {
  request: SweepRequest = NO_REQUEST;
  /** The measured share of the tables' bytes that is live; 1 when it was not measured. */
  liveShare = 1;
  /** As of the last step. */
  remainingBytes = 0;
  readonly #waiters: ((outcome: SweepOutcome) => void)[] = [];

  get isOpen(): boolean {
    return this.#waiters.length > 0;
  }

  add({ maxRank, rewritesBelow }: SweepRequest, liveShare: number): Promise<SweepOutcome> {
    this.request = { maxRank, rewritesBelow: Math.max(rewritesBelow, this.request.rewritesBelow) };
    this.liveShare = Math.min(this.liveShare, liveShare);
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
    });
  }

  /** Called with each step that is planned. Ends the request when it is fulfilled, or when no step can be taken. */
  planned(plan: CompactionPlan | undefined, runs: readonly Run[], rule: ForgetRule): void {
    if (!this.isOpen) return;
    const remaining = remainingBytes(runs, this.request, rule);
    if (remaining === undefined) return this.end('done');
    this.remainingBytes = remaining;
    // A merge of tiers takes the rank of its newest input, which must not carry requested runs out of the request.
    if (plan?.why === 'tier' && plan.inputs.some(({ rank }) => rank <= this.request.maxRank)) {
      this.request = { ...this.request, maxRank: Math.max(this.request.maxRank, plan.outputRank) };
    }
    if (plan !== undefined) return;
    const isDamaged = runs.some(({ tables }) => tables.some(({ placed }) => placed.damaged.length > 0));
    this.end(isDamaged ? 'damaged' : 'no-space');
  }

  end(outcome: SweepOutcome): void {
    [this.request, this.liveShare, this.remainingBytes] = [NO_REQUEST, 1, 0];
    for (const resolve of this.#waiters.splice(0)) resolve(outcome);
  }
}
