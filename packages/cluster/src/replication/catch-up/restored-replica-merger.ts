/**
 * The leader's handling of replicas in state `old`. Such a replica was restored from a backup, or written by an earlier
 * release that had no leaders. It has no log position, and may hold acknowledged writes that the other replicas lack.
 * Raft has no such state.
 *
 * 1. An old replica votes and may be elected. Before the leader overwrites a follower's old replica, it merges that
 *    replica's records into its own (*gathering*). If the leader's own replica is old, it serves commands only once the
 *    merge is committed.
 * 2. Replicas whose contents had equal digests at startup (`Replica.base`) need no merge. They catch up from their
 *    lists of recently changed keys.
 * 3. A replica stays old until all its records are committed, so that an interrupted merge can start again.
 * 4. The leader tells followers to leave the state `old` (`Append.settled`) before, or together with, the first new
 *    write. Otherwise a later merge could bring back a write that had been rolled back.
 * 5. An old replica that is half overwritten may have a collection's head without its pages. So if there are pages, it
 *    becomes `behind` first, and cannot be elected. The leader waits until the merged records are on its own disk.
 */
import { assert } from '@torc/base/assert';
import { type ReplicaToMergeIntoLeader, byteRangeOfRecordChanges } from '../changes.ts';
import type { ReplicationProtocolContext } from '../protocol-context.ts';
import type { LeaderState } from '../leader/leader-state.ts';
import type { Leader } from '../leader/leader.ts';
import type { ReplicaStateForNewLeader, FollowerRecordsToMerge } from '../messages.ts';
import type { FollowerProgressInPhase, OutgoingStream } from '../leader/outgoing-stream.ts';
import type { Replica } from '../replica.ts';
import { compareTerms } from '../term.ts';

/** Maximum outstanding page requests per follower. A page has about 256 KiB. */
const MAX_PAGES = 8;

const FROM_BEGINNING = new Uint8Array(0);

export class RestoredReplicaMerger {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;

  constructor(context: ReplicationProtocolContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
  }

  /**
   * Whether the leader's and the follower's replicas had equal digests at startup, and so differ only in the keys
   * changed since then.
   */
  hasSameDigest({ base }: Replica, inventory: ReplicaStateForNewLeader): boolean {
    return this.#context.flaws.oldCopiesAlike || (inventory.base !== 0 && inventory.base === base);
  }

  begin(stream: OutgoingStream, state: LeaderState, inventory: ReplicaStateForNewLeader): void {
    const { partition } = state;
    if (this.#context.flaws.oldCopiesNotGathered)
      return stream.setProgress(partition, { phase: 'catching-up', inventory, isGathered: true });
    const isWanted = (): boolean => {
      const progress = stream.progressOf(partition);
      return !stream.isOver && progress?.phase === 'gathering' && progress.source === source;
    };
    const source: ReplicaToMergeIntoLeader = {
      partition,
      isAncestor: inventory.state === 'whole',
      isWanted,
      isServing: () => state.serves,
    };
    stream.setProgress(partition, {
      phase: 'gathering',
      source,
      inventory,
      from: FROM_BEGINNING,
      number: 0,
      againMs: 0,
    });
  }

  requestPage(stream: OutgoingStream, state: LeaderState, progress: FollowerProgressInPhase<'gathering'>): void {
    const { nowMs, options } = this.#context;
    const { partition, term } = state;
    const isAsked = progress.number > 0;
    if (nowMs < progress.againMs || (isAsked && stream.acked < progress.number)) return;
    const againMs = nowMs + options.leaseMs / 4;
    if (isAsked || pagesAsked(stream) < MAX_PAGES) {
      stream.addProbe({ partition, term, from: progress.from });
      stream.setProgress(partition, { ...progress, number: this.#leader.openAppend(), againMs });
      return;
    }
    // The leader already has too many unanswered requests for pages of this follower's records, so postpone this
    // request. Ask only for the replica's state instead: receiving that probe keeps the follower from starting an
    // election.
    stream.addProbe({ partition, term, from: undefined });
    stream.setProgress(partition, { ...progress, againMs });
    if (stream.ackedSentMs > nowMs - options.stuckMs) state.progressMs = nowMs;
  }

  onOffer(stream: OutgoingStream, state: LeaderState, { term, changes, next }: FollowerRecordsToMerge): void {
    const { store, nowMs, probe } = this.#context;
    const { partition } = state;
    const progress = stream.progressOf(partition);
    if (progress?.phase !== 'gathering' || compareTerms(state.term, term) !== 0) return;
    assert(!stream.carries(partition), 'a copy is not overwritten before it has been merged');
    const outcome = store.gather(progress.source, { changes, next }, (change) => {
      probe.reached('leader: an old copy had more');
      return this.#leader.append(state, byteRangeOfRecordChanges(change));
    });
    // Stop if the leader ran out of space before it had merged all the records in this page. The follower will be asked
    // for the same page again.
    if (outcome === false) return;
    state.progressMs = nowMs;
    if (outcome === 'unfinished') return;
    if (next !== undefined) return stream.setProgress(partition, { ...progress, from: next, number: 0, againMs: 0 });
    state.gathered = state.touched;
    stream.setProgress(partition, { phase: 'catching-up', inventory: progress.inventory, isGathered: true });
  }

  /**
   * Marks a restored or pre-upgrade (`old`) replica as a normal one, and notifies the followers. Call it when the
   * leader starts to serve: all records merged from the followers are committed by then.
   */
  settle({ partition, replica }: LeaderState, streams: Iterable<OutgoingStream>): void {
    if (replica.copy.state !== 'old') return;
    replica.copy = { ...replica.copy, state: 'whole' };
    this.#context.store.markPartition(partition, replica.mark);
    for (const stream of streams) if (stream.carries(partition)) stream.addSettled(partition);
  }
}

function pagesAsked(stream: OutgoingStream): number {
  let asked = 0;
  for (const partition of stream.lagging) {
    const progress = stream.progressOf(partition);
    if (progress?.phase === 'gathering' && progress.number > 0) asked += 1;
  }
  return asked;
}
