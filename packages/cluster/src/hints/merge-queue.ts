/**
 * The hints that a leader has received, and has had no time to merge. The holders' windows limit their number. Holders
 * and partitions take turns, so that all their waiting commands see progress.
 */
import type { Hint } from '../replication/messages.ts';
import { requestIdText } from '../replication/request-log.ts';
import type { Term } from '../replication/term.ts';
import { type HintDecoder, HintSuccessors, type QueuedHint } from './hint-successors.ts';

/**
 * A hint could not be merged yet, or was merged in this term. Most hints are not in the request log, so each holder's
 * copy would otherwise be merged again.
 */
type MergeOutcome = 'skipped' | Term;

/** Enough for the send windows of several holders. A forgotten outcome only causes a redundant merge. */
const MAX_OUTCOMES = 8192;

/** Never empty. */
interface Lane {
  readonly holder: number;
  /** Keyed by id, because a holder sends its hints again after a timeout. */
  readonly hints: Map<string, QueuedHint>;
  /** Hints that were skipped and sent again. They go first, because the holder's commands wait for its oldest hint. */
  readonly retries: Map<string, QueuedHint>;
}

export class MergeQueue {
  readonly #lanes = new Map<string, Lane>();
  readonly #outcomes = new Map<string, MergeOutcome>();
  readonly #successors: HintSuccessors;

  constructor(decoder: HintDecoder) {
    this.#successors = new HintSuccessors(decoder);
  }

  get isEmpty(): boolean {
    return this.#lanes.size === 0;
  }

  add(holder: number, hint: Hint): void {
    const name = `${holder} ${hint.partition}`;
    const lane = this.#lanes.get(name) ?? { holder, hints: new Map(), retries: new Map() };
    const id = requestIdText(hint.id);
    if (lane.hints.has(id) || lane.retries.has(id)) return;
    const queued = { id, hint, key: undefined, versions: undefined, successor: undefined };
    const isRetry = this.#outcomes.get(id) === 'skipped';
    (isRetry ? lane.retries : lane.hints).set(id, queued);
    // A retry stands alone, because its successor may be what has to wait.
    if (!isRetry) this.#successors.link(queued);
    this.#lanes.set(name, lane);
  }

  /**
   * Passes the next hint to `merge`, with the newest hint that includes it. `merge` returns false if it needed no work.
   * The holder then stays first in the queue, because duplicates would otherwise use up its share.
   */
  mergeNext(merge: (holder: number, hint: Hint, newest: Hint) => boolean): void {
    const [name, lane] = this.#lanes.entries().next().value as [string, Lane];
    const hints = lane.retries.size > 0 ? lane.retries : lane.hints;
    const queued = hints.values().next().value as QueuedHint;
    hints.delete(queued.id);
    const hasMore = lane.hints.size + lane.retries.size > 0;
    if (!merge(lane.holder, queued.hint, this.#successors.take(queued)) && hasMore) return;
    this.#lanes.delete(name);
    if (hasMore) this.#lanes.set(name, lane);
  }

  outcomeOf({ id }: Hint): MergeOutcome | undefined {
    return this.#outcomes.size === 0 ? undefined : this.#outcomes.get(requestIdText(id));
  }

  setOutcome({ id }: Hint, outcome: MergeOutcome): void {
    if (this.#outcomes.size >= MAX_OUTCOMES) this.forgetOutcomes();
    this.#outcomes.set(requestIdText(id), outcome);
  }

  forgetOutcomes(): void {
    if (this.#outcomes.size > 0) this.#outcomes.clear();
  }

  clear(): void {
    this.forgetOutcomes();
    this.#lanes.clear();
    this.#successors.clear();
  }
}
