/**
 * The leader's side of hinted handoff: merges hints into the records, and confirms them to their holders.
 *
 * 1. Only the leader merges hints. The result is replicated like any other log entry.
 * 2. A hint is confirmed once its write, or a newer one, is committed.
 * 3. A hint of a forwarded request has that request's id. The leader either executes the request or merges the hint,
 *    never both. Other hints stay out of the request log, because merging them again changes nothing.
 * 4. A hint that cannot be merged yet is ignored. Its holder sends it again.
 * 5. If a queued hint supersedes the next one, it is merged in its place (`hint-successors.ts`). The skipped hint needs
 *    no entry in the request log, because a request becomes a hint only when no attempt of it can start any more.
 */
import { byteRangeOfRecordChanges } from '../replication/changes.ts';
import { requestsToReplicateWithEntry } from '../replication/leader/entry-requests.ts';
import type { LeaderState } from '../replication/leader/leader-state.ts';
import type { Leader } from '../replication/leader/leader.ts';
import type { Hint, RequestId } from '../replication/messages.ts';
import { tombstonePurgeHorizonOf } from '../replication/persisted-state.ts';
import type { LogPosition } from '../replication/position.ts';
import type { ReplicationProtocolContext } from '../replication/protocol-context.ts';
import { MergeQueue } from './merge-queue.ts';

/** Is told about the hints that the leader's own node holds. */
export interface LocalHintHolder {
  /** The log of this term has the write, or a newer one. */
  onAppended(id: RequestId, state: LeaderState): void;
  onCommitted(id: RequestId, at: LogPosition): void;
}

/** Consecutive hints of one holder that wait for the same commit. */
interface Confirmation {
  readonly holder: number;
  readonly state: LeaderState;
  readonly number: number;
  readonly ids: RequestId[];
}

export class HintMerger {
  /** The number of merged hints, by holder. The code that reads this map clears it. */
  readonly merged: Map<number, number> = new Map();
  /** Whether `mergeQueued` has work: a hint has been added since it last found the queue empty. */
  isActive = false;
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #local: LocalHintHolder;
  readonly #unmerged: MergeQueue;
  /** The newest confirmation, until it is sent. */
  #confirmation: Confirmation | undefined;

  constructor(context: ReplicationProtocolContext, leader: Leader, local: LocalHintHolder) {
    this.#context = context;
    this.#leader = leader;
    this.#local = local;
    this.#unmerged = new MergeQueue(context.store);
  }

  /** Merges the hint now, or queues it if this turn has no time left. */
  add(holder: number, hint: Hint): void {
    this.isActive = true;
    const isMerged = this.#unmerged.isEmpty && this.#context.attemptMerge(() => void this.#merge(holder, hint, hint));
    if (!isMerged) this.#unmerged.add(holder, hint);
  }

  mergeQueued(): void {
    this.isActive = !this.#unmerged.isEmpty;
    if (!this.isActive) return this.#unmerged.forgetOutcomes();
    const mergeNext = (): void => this.#unmerged.mergeNext((holder, hint, newest) => this.#merge(holder, hint, newest));
    while (!this.#unmerged.isEmpty) if (!this.#context.attemptMerge(mergeNext)) break;
    this.#context.flushSoon();
  }

  discardQueued(): void {
    this.#unmerged.clear();
  }

  /** Confirms a hint when the append `number` is committed, unless the term ends first. */
  confirmAfter(state: LeaderState, number: number, holder: number, id: RequestId): void {
    const last = this.#confirmation;
    if (last?.state === state && last.number === number && last.holder === holder) return void last.ids.push(id);
    const confirmation = { holder, state, number, ids: [id] };
    this.#confirmation = confirmation;
    if (this.#context.flaws.hintsTakenEarly) this.#confirm(confirmation);
    else this.#leader.wait(state, number, () => this.#confirm(confirmation));
  }

  #confirm(confirmation: Confirmation): void {
    const { holder, state, number, ids } = confirmation;
    const { node, outbox } = this.#context;
    const at = { term: state.term, number };
    if (this.#confirmation === confirmation) this.#confirmation = undefined;
    for (const id of ids) {
      if (holder === node) this.#local.onCommitted(id, at);
      else outbox.hints(holder).taken.push({ id, at });
    }
  }

  /** Returns false if the hint needed no access to the records, as when it is a duplicate. */
  #merge(holder: number, hint: Hint, newest: Hint): boolean {
    const { flaws, node, store } = this.#context;
    const { partition, id } = hint;
    const state = this.#leader.byPartition.get(partition);
    if (state === undefined || !state.serves || state.isHolding || state.isSuperseded || state.isFrozen) return false;
    // A hint below the horizon has already been delivered. Merging it again could resurrect a deleted key whose
    // tombstone has been purged.
    const horizon = flaws.horizonIgnored ? 0 : tombstonePurgeHorizonOf(state.replica.copy);
    const isDelivered = this.#isDelivered(state, hint, horizon);
    const merged = isDelivered || newest === hint || this.#isDelivered(state, newest, horizon) ? hint : newest;
    const isKnown =
      isDelivered || this.#unmerged.outcomeOf(hint) === state.term || this.#unmerged.outcomeOf(merged) === state.term;
    const changes = isKnown ? 'had' : store.merge(partition, merged.changes, this.#leader.nextNumber(), horizon);
    if (changes === 'loading') {
      this.#unmerged.setOutcome(hint, 'skipped');
      return true;
    }
    // Duplicates are worth recognizing only while other hints wait behind them.
    if (!isDelivered && !this.#unmerged.isEmpty) {
      this.#unmerged.setOutcome(hint, state.term);
      this.#unmerged.setOutcome(merged, state.term);
    }
    if (!isKnown) this.merged.set(holder, (this.merged.get(holder) ?? 0) + 1);
    // A write that the leader already had might still be uncommitted, so wait for the partition's last log entry.
    const number =
      changes === 'had'
        ? state.touched
        : this.#leader.append(
            state,
            byteRangeOfRecordChanges(changes),
            requestsToReplicateWithEntry(partition, store.mayHaveBeenForwarded(merged) ? merged.id : undefined),
          );
    if (holder === node) this.#local.onAppended(id, state);
    this.confirmAfter(state, number, holder, id);
    return !isKnown;
  }

  #isDelivered(state: LeaderState, hint: Hint, horizon: number): boolean {
    if (hint.stamp < horizon) return true;
    return this.#context.store.mayHaveBeenForwarded(hint) && state.replica.requests.find(hint.id, 0).was === 'done';
  }
}
