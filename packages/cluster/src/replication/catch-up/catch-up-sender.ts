/**
 * The leader's side of catch-up, which brings a lagging follower up to date. Raft searches for the last matching entry
 * and replays the log from there. Torc instead sends one `CatchUpMessage` message with the current records of all keys
 * that either side changed since the follower's last known commit. If those keys are too many or not known, the leader
 * first sends a *full copy* of the partition, in chunks called *pieces*.
 *
 * A follower describes its replica in a report called an *inventory*. The report has the replica's state, its last
 * known commit, and the keys changed after that commit. Those keys are called its *tail*.
 *
 * 1. The leader requests the inventory with a *probe*, unless the follower's vote carried one. The inventory stays
 *    valid because the follower has promised to reject earlier terms (I3).
 * 2. Records are read at the end of an event-loop turn, after that turn's log entries. A step that needs a block from
 *    disk is retried.
 * 3. Pieces overwrite the follower's replica in place only if a majority has all entries without counting that
 *    follower. Otherwise an acknowledged write may depend on the replica, so the follower buffers the pieces and
 *    applies them atomically.
 * 4. The leader sends its uncommitted records before the pieces. This tells the follower which keys are uncommitted,
 *    even if there are too many to list in the final `CatchUpMessage`.
 * 5. Pieces cover only the key ranges in which the two replicas differ. The comparison starts once the follower is
 *    receiving new log entries. It needs no snapshot: a key that changes later reaches the follower as a log entry, and
 *    any other key is equal if its range was.
 * 6. If the replicas have diverged and the leader's may be the faulty one, the follower's records are first merged into
 *    the leader's, as for a restored replica (`restored-replica-merger.ts`).
 * 7. Catch-up is rate-limited, unless writes are waiting for this follower or it lags only because its vote came late.
 * 8. A replica that is empty or in state `behind` is sent SSTables first, if the node supports that
 *    (`snapshot-transfer-tracker.ts`).
 * 9. No comparison is needed if the follower's replica is complete and the leader knows every key changed since that
 *    replica's last known commit. Both replicas were equal at that commit, so they differ at most in those keys and in
 *    the follower's tail. The pieces then carry just these keys.
 * 10. Rule 9 does not look at the follower's records, so it must not be applied if the follower discarded its replica
 *     after sending the inventory. To detect that, a probe is sent with the first piece. Its answer arrives before the
 *     last piece is acknowledged.
 * 11. The pieces between the first and the last are sent without waiting, within a window. The stream delivers them in
 *     order or ends, and a follower that rejects one says so in every later acknowledgement. The acknowledgement of the
 *     last piece therefore confirms all of them, and the final `CatchUpMessage` waits for it.
 */
import { assert } from '@torc/base/assert';
import {
  type EncodedRecordChanges,
  type RecordPageForKeyList,
  type EncodedKeys,
  byteRangeOfRecordChanges,
} from '../changes.ts';
import { REPLICATION_LIMITS } from '../codec/limits.ts';
import { isCommitted } from '../leader/commits.ts';
import { COMPARISON_WITH_ALL_RANGES_DIFFERING, type ReplicationProtocolContext } from '../protocol-context.ts';
import type { LeaderState } from '../leader/leader-state.ts';
import type { CatchUpDriver, Leader } from '../leader/leader.ts';
import type { ReplicaStateForNewLeader, FollowerRecordsToMerge } from '../messages.ts';
import { FollowerSuspension } from './follower-suspension.ts';
import { RestoredReplicaMerger } from './restored-replica-merger.ts';
import { commitPositionOf } from '../persisted-state.ts';
import type { FollowerProgressInPhase, OutgoingStream, FollowerProgress } from '../leader/outgoing-stream.ts';
import type { LogPosition } from '../position.ts';
import { compareTerms } from '../term.ts';
import { SnapshotTransferTracker } from './snapshot-transfer-tracker.ts';

const NOTHING = new Uint8Array(0);
const NO_KEYS: RecordPageForKeyList = { changes: NOTHING, rest: undefined };

/**
 * The leader stops sending catch-up data to a follower while more than this many bytes are unacknowledged. Catch-up
 * data and commands share one connection. If that connection's queue overflowed, the replication stream would end, and
 * every full copy being sent on it would have to restart.
 */
const PIECES_BYTES: number = 1024 * 1024;
const CATCH_UPS_BYTES: number = 4 * 1024 * 1024;

/** Maximum bytes read per follower and event-loop turn, which takes a few ms. */
const TURN_BYTES: number = 64 * 1024;

/**
 * Maximum number of one follower's background catch-up steps that may be waiting for disk reads at the same time. The
 * rate limit on catch-up does not count those reads, so they need their own limit.
 */
const MAX_LOADING = 4;

/**
 * A follower can be caught up with a single message if the committed changes that it lacks total at most this multiple
 * of `backlogBytes`. That option is the size limit of a replica's list of recent changes.
 */
const ONE_MESSAGE_BACKLOGS = 2;

/**
 * A catch-up that needs no full copy is exempt from the rate limit if it starts within this time after the leader's
 * term began. That early in the term, the follower has missed only a few writes.
 */
const LATE_VOTER_MS = 500;

/**
 * Additional wait for the commit that allows a copy in place (rule 3), while the other followers commit. Under
 * load, a follower would otherwise buffer all writes during the copy, and then block for seconds to apply them.
 */
const SLOW_COMMIT_MS = 2000;

/** Whether the next step of this follower's catch-up reads records from storage. */
function reads(stream: OutgoingStream, progress: FollowerProgress): boolean {
  return progress.phase === 'catching-up' || (progress.phase === 'sending-pieces' && stream.acked >= progress.number);
}

interface UnacknowledgedData {
  readonly partition: number;
  readonly number: number;
  readonly sizeBytes: number;
}

/** Moves the partitions with data in flight to the end, so that a large one cannot keep the window to itself. */
function idleFirst(partitions: readonly number[], sent: readonly UnacknowledgedData[]): readonly number[] {
  if (sent.length === 0) return partitions;
  const active = new Set(sent.map(({ partition }) => partition));
  return [
    ...partitions.filter((partition) => !active.has(partition)),
    ...partitions.filter((partition) => active.has(partition)),
  ];
}

export class CatchUpSender implements CatchUpDriver {
  readonly #unacknowledged = new WeakMap<OutgoingStream, UnacknowledgedData[]>();
  readonly #context: ReplicationProtocolContext;
  readonly #restoredReplicas: RestoredReplicaMerger;
  readonly #suspension: FollowerSuspension;
  readonly #leader: Leader;

  constructor(context: ReplicationProtocolContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
    this.#restoredReplicas = new RestoredReplicaMerger(context, leader);
    this.#suspension = new FollowerSuspension(context, leader);
  }

  tick(): void {
    this.#suspension.tick();
  }

  onInventory(stream: OutgoingStream, partition: number, inventory: ReplicaStateForNewLeader): void {
    const progress = stream.progressOf(partition);
    if (progress?.phase === 'probing') return stream.setProgress(partition, { phase: 'catching-up', inventory });
    if (progress?.phase !== 'sending-pieces' || progress.inventory === undefined || inventory.state === 'whole') return;
    this.#context.probe.reached('leader: a copy was discarded after its inventory');
    stream.setProgress(partition, { phase: 'needs-probe', fromMs: 0 });
  }

  onOffer(stream: OutgoingStream, state: LeaderState, offer: FollowerRecordsToMerge): void {
    this.#restoredReplicas.onOffer(stream, state, offer);
  }

  onServing(state: LeaderState, streams: Iterable<OutgoingStream>): void {
    this.#restoredReplicas.settle(state, streams);
  }

  advance(stream: OutgoingStream): void {
    const half = this.#context.options.messageBytes / 2;
    const { lagging } = stream;
    // A running command can force a sync, which calls this. Records sent now would already include its patches.
    if (lagging.length === 0 || this.#context.store.isMidCommand) return;
    if (stream.sizeBytes > half) this.#leader.sendAppend();
    const sent = (this.#unacknowledged.get(stream) ?? []).filter(({ number }) => number > stream.acked);
    this.#unacknowledged.set(stream, sent);
    let sentBytes = sent.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    let [loading, turnBytes] = [0, 0];
    for (const partition of idleFirst(lagging, sent)) {
      const before = stream.sizeBytes;
      // Stop once the replication message being built has reached half of its size limit. The remaining partitions are
      // caught up in a later event-loop turn.
      if (before > half) return;
      const role = this.#context.replicas.get(partition)?.role;
      const progress = stream.progressOf(partition);
      if (role?.kind !== 'leader' || progress === undefined) continue;
      if (progress.phase === 'sending-tables') {
        this.#sendTables(stream, role.state, progress);
        continue;
      }
      const isPiece = progress.phase === 'sending-pieces' && !progress.isLast;
      if (isPiece && progress.comparison !== undefined && progress.comparison.differing === undefined) {
        // The two replicas are still being compared. Count this as progress, so that the leader does not time out: the
        // comparison has its own deadline.
        role.state.progressMs = this.#context.nowMs;
        continue;
      }
      const mayLoad = isPiece || (progress.phase === 'catching-up' && role.state.hasMajority);
      const isFull = sentBytes > (isPiece ? PIECES_BYTES : CATCH_UPS_BYTES) || (mayLoad && loading >= MAX_LOADING);
      if (isFull || turnBytes > TURN_BYTES || !this.#attempt(stream, role.state, progress)) {
        role.state.progressMs = Math.max(role.state.progressMs, stream.ackedSentMs);
        continue;
      }
      const isHeldUp = mayLoad && reads(stream, progress) && stream.progressOf(partition) === progress;
      if (isHeldUp && !this.#context.isDamaged(partition)) loading += 1;
      const sizeBytes = stream.sizeBytes - before;
      if (sizeBytes <= 0) continue;
      sent.push({ partition, number: this.#context.ownStream.number, sizeBytes });
      sentBytes += sizeBytes;
      turnBytes += sizeBytes;
      if (mayLoad) this.#context.flushSoon();
    }
  }

  /** Runs one catch-up step. Returns false if rate limiting has postponed it. */
  #attempt(stream: OutgoingStream, state: LeaderState, progress: FollowerProgress): boolean {
    const isLateVoter =
      progress.phase === 'catching-up' &&
      this.#context.nowMs - state.beganMs < LATE_VOTER_MS &&
      state.backlog.reaches(progress.inventory.commit);
    if (reads(stream, progress) && state.hasMajority && !isLateVoter)
      return this.#context.pace('catch-up', () => this.#step(stream, state, progress));
    this.#step(stream, state, progress);
    return true;
  }

  #step(stream: OutgoingStream, state: LeaderState, progress: FollowerProgress): void {
    if (progress.phase === 'needs-probe') {
      if (this.#context.nowMs >= progress.fromMs) stream.probe(state.partition, state.term);
    } else if (progress.phase === 'gathering') {
      this.#restoredReplicas.requestPage(stream, state, progress);
    } else if (progress.phase === 'catching-up') {
      this.#chooseMethod(stream, state, progress);
    } else if (progress.phase === 'sending-pieces' && stream.acked >= progress.number) {
      this.#sendPieces(stream, state, progress);
    }
  }

  #chooseMethod(stream: OutgoingStream, state: LeaderState, progress: FollowerProgressInPhase<'catching-up'>): void {
    const { flaws, nowMs, options, probe } = this.#context;
    const { copy, inventory, isGathered = false } = progress;
    const { backlog } = state.replica;
    const isOld = inventory.state === 'old';
    const isAlike = isOld && this.#restoredReplicas.hasSameDigest(state.replica, inventory);
    const repair = inventory.state === 'whole' ? stream.diverged.get(state.partition) : undefined;
    if (((isOld && !isAlike) || repair === 'merge') && !isGathered)
      return this.#restoredReplicas.begin(stream, state, inventory);
    if (!isOld && this.#suspension.isDue(stream, state, true)) return this.#suspension.suspend(stream, state);
    if (
      copy === undefined &&
      repair === undefined &&
      (isAlike || inventory.state === 'whole') &&
      this.#isRecent(state, inventory.commit)
    ) {
      const { store } = this.#context;
      const keys = store.keysOf(flaws.catchUpWithoutBacklog ? [] : backlog.after(inventory.commit));
      const changes = store.valuesOf(state.partition, flaws.catchUpWithoutTail ? [keys] : [keys, inventory.tail]);
      if (changes === undefined) return;
      if (changes.length <= this.#suspension.maxCatchUpBytes(stream))
        return this.#sendCatchUp(stream, state, inventory.commit, changes, isOld);
      probe.reached('leader: a join is too large');
    }
    if (!isOld && this.#suspension.isDue(stream, state, false)) return this.#suspension.suspend(stream, state);
    // A damaged leader must not overwrite the follower's records.
    if (this.#context.isDamaged(state.partition)) return;
    const { touched, untilMs } = copy ?? { touched: state.touched, untilMs: nowMs + options.leaseMs };
    // An `old` replica was restored from a backup or written by an earlier release. If both replicas are `old`, the
    // leader has already merged the follower's records into its own. Overwriting the follower in place then loses
    // nothing, even if the overwrite is interrupted.
    const isMerge = isOld && state.replica.copy.state === 'old';
    // With pages the follower must give up being `old`, and is not merged again (rule 5 in
    // `restored-replica-merger.ts`).
    const staysOld = isMerge && !this.#context.store.hasPages(state.partition);
    if (isMerge && !staysOld && this.#leader.synced < state.gathered) return;
    const inPlace = isMerge || (state.serves && isCommitted(state, touched));
    const mayCommitSoon = nowMs < untilMs + (this.#commitsAdvance(state) ? SLOW_COMMIT_MS : 0);
    if (!inPlace && (mayCommitSoon || (isOld && state.serves)))
      return stream.setProgress(state.partition, { ...progress, copy: { touched, untilMs } });
    probe.reached('leader: a follower is copied');
    if (isOld && inPlace && !staysOld) stream.addSettled(state.partition);
    this.#beginFullCopy(stream, state, inPlace, inventory);
  }

  /**
   * Whether the other followers are still committing. It gives up halfway to the leader's step-down, so that a
   * returning follower can replace a stalled one in time.
   */
  #commitsAdvance(state: LeaderState): boolean {
    const { nowMs, options, timeouts } = this.#context;
    const waitedMs = nowMs - Math.max(state.waitingSinceMs, state.group?.advancedMs ?? 0);
    return state.hasMajority && waitedMs < (options.stuckMs + timeouts.extraMs) / 2;
  }

  #isRecent({ backlog, replica }: LeaderState, commit: LogPosition): boolean {
    if (!backlog.reaches(commit)) return false;
    const missedBytes = backlog.sizeAfter(commit) - backlog.sizeAfter(commitPositionOf(replica.copy));
    return missedBytes <= ONE_MESSAGE_BACKLOGS * this.#context.options.backlogBytes;
  }

  #beginFullCopy(
    stream: OutgoingStream,
    { group, partition, replica, term }: LeaderState,
    inPlace: boolean,
    inventory: ReplicaStateForNewLeader,
  ): void {
    const { state } = inventory;
    const isCounted = group?.followers.includes(stream) === true;
    assert(!isCounted || this.#context.flaws.countsBeforeCatchUp, 'I9: a follower is not counted during a full copy');
    const isSound = state === 'whole' && replica.copy.state === 'whole' && !stream.diverged.has(partition);
    stream.diverged.delete(partition);
    if (isSound) stream.addProbe({ partition, term, from: undefined });
    stream.addPiece({ partition, term, changes: NOTHING, isFirst: true, inPlace });
    const number = this.#leader.openAppend();
    const isOld = state === 'old';
    const isEmpty = state === 'empty';
    if ((isEmpty || state === 'behind') && !stream.byRecords.delete(partition) && this.#context.tables.suit(stream.to))
      return stream.setProgress(partition, { phase: 'sending-tables', number, inPlace, tracker: undefined });
    const tail = this.#context.store.eachKey(replica.tail());
    const comparison = isOld || isEmpty ? COMPARISON_WITH_ALL_RANGES_DIFFERING : undefined;
    this.#beginPieces(stream, partition, {
      phase: 'sending-pieces',
      tail,
      comparison,
      inventory: isSound ? inventory : undefined,
      from: undefined,
      isLast: false,
      inPlace,
      isOld,
      number,
    });
  }

  #sendTables(stream: OutgoingStream, state: LeaderState, progress: FollowerProgressInPhase<'sending-tables'>): void {
    const { partition, term } = state;
    const { inPlace, number } = progress;
    assert(!stream.carries(partition), 'a follower gets no entries while it gets tables');
    // Reset the progress timeout while waiting for the SSTable transfer, which has its own deadline.
    state.progressMs = this.#context.nowMs;
    if (stream.acked < number) return;
    if (progress.tracker === undefined) {
      const isWanted = (): boolean => !stream.isOver && stream.progressOf(partition) === begun;
      const transfer = this.#context.tables.send({ partition, follower: stream.to, term, append: number, isWanted });
      const begun: FollowerProgress = {
        ...progress,
        tracker: new SnapshotTransferTracker(this.#context, state, transfer),
      };
      return stream.setProgress(partition, begun);
    }
    const remainder = progress.tracker.poll();
    if (remainder === undefined) return;
    if (remainder === 'failed') {
      // The SSTable transfer failed, so fall back to sending individual records. First ask the follower for its state
      // again: it may still be installing the SSTables, and it rejects records until it has finished.
      stream.byRecords.add(partition);
      return stream.setProgress(partition, { phase: 'needs-probe', fromMs: 0 });
    }
    const pieces = { from: undefined, isLast: false, inPlace, isOld: false, number };
    this.#beginPieces(stream, partition, { phase: 'sending-pieces', ...remainder, ...pieces });
  }

  #beginPieces(stream: OutgoingStream, partition: number, progress: FollowerProgressInPhase<'sending-pieces'>): void {
    if (!this.#context.flaws.patchBasesOutliveCopy) this.#context.store.resetPatchBases();
    stream.setProgress(partition, progress);
  }

  #sendPieces(stream: OutgoingStream, state: LeaderState, progress: FollowerProgressInPhase<'sending-pieces'>): void {
    const { store, options } = this.#context;
    const { partition, replica, term } = state;
    const { inPlace, isOld, tail } = progress;
    assert(stream.carries(partition), 'a follower gets all entries while it gets pieces');
    // If the leader's own replica is damaged, it cannot be read in full, so send the follower nothing. If the leader
    // then lacks a majority, it steps down and a healthy replica takes over.
    if (this.#context.isDamaged(partition)) return;
    state.progressMs = this.#context.nowMs;
    if (progress.isLast) {
      const since = commitPositionOf(replica.copy);
      const recent = store.valuesOf(partition, [store.keysOf(replica.backlog.after(since))]);
      if (recent === undefined) return;
      // Put the records of the leader's uncommitted changes into the final catch-up message, if they fit. The follower
      // already received these records during the full copy. But it needs their keys for its own list of recent
      // changes, and would otherwise have to search the copied data for them.
      return this.#sendCatchUp(stream, state, since, recent.length > options.messageBytes ? NOTHING : recent, isOld);
    }
    if (tail.length > 0) {
      // Send the leader's uncommitted records one key at a time, because a single record always fits in a replication
      // message. If a record must first be loaded from disk, stop and leave its key in `tail` for a later attempt.
      for (let key = tail.at(-1); key !== undefined && stream.sizeBytes <= PIECES_BYTES; key = tail.at(-1)) {
        const changes = store.valuesOf(partition, [key]);
        if (changes === undefined || (stream.sizeBytes > 0 && stream.sizeBytes + changes.length > options.messageBytes))
          break;
        tail.pop();
        if (changes.length > 0) stream.addEntry(partition, byteRangeOfRecordChanges(changes));
        // A key from before a split may yield no entry, but the follower still needs a message to acknowledge.
        else stream.forceSend();
        this.#onSent(stream, partition, progress, tail.length === 0);
      }
      return;
    }
    if (progress.changed !== undefined) return this.#sendChanged(stream, state, progress, progress.changed);
    if (progress.comparison === undefined) {
      const changed = progress.inventory && this.#changedKeys(state, progress.inventory);
      if (changed !== undefined) {
        const selected = { ...progress, changed };
        stream.setProgress(partition, selected);
        return this.#sendChanged(stream, state, selected, changed);
      }
      this.#context.probe.reached('leader: a follower is compared');
      const isWanted = (): boolean => !stream.isOver && stream.progressOf(partition) === comparing;
      const comparison = this.#context.compare({ partition, follower: stream.to, isWanted });
      const comparing: FollowerProgress = { ...progress, comparison };
      return stream.setProgress(partition, comparing);
    }
    const { differing } = progress.comparison;
    if (differing === undefined) return;
    const page = store.page(partition, progress.from, differing === 'all' ? undefined : differing);
    if (page === undefined) return;
    stream.addPiece({ partition, term, changes: page.changes, isFirst: false, inPlace });
    const isLast = page.next === undefined;
    this.#onSent(stream, partition, { ...progress, from: page.next, isLast }, isLast);
  }

  #onSent(
    stream: OutgoingStream,
    partition: number,
    progress: FollowerProgressInPhase<'sending-pieces'>,
    awaitsAck: boolean,
  ): void {
    const number = this.#leader.openAppend();
    stream.setProgress(partition, { ...progress, number: awaitsAck ? number : progress.number });
  }

  /**
   * Returns the keys that the leader or the follower changed since the follower's last known commit, or `undefined` if
   * some are not known.
   */
  #changedKeys({ backlog }: LeaderState, { commit, state, tail }: ReplicaStateForNewLeader): EncodedKeys[] | undefined {
    assert(state === 'whole', 'only a complete copy is caught up by its changed keys');
    const { store, flaws, probe } = this.#context;
    const missed = backlog.reaches(commit) ? [] : backlog.missed?.after(commit);
    if (missed === undefined) return undefined;
    probe.reached(missed.length > 0 ? 'leader: missed keys are sent' : 'leader: a long backlog is sent');
    const recent = store.keySet();
    for (const keys of backlog.after(commit)) recent.add(keys);
    if (!flaws.catchUpWithoutTail) recent.add(tail);
    return flaws.missedKeysIgnored ? recent.lists() : [...missed, ...recent.lists()];
  }

  #sendChanged(
    stream: OutgoingStream,
    { partition, term }: LeaderState,
    progress: FollowerProgressInPhase<'sending-pieces'>,
    changed: EncodedKeys[],
  ): void {
    const keys = changed.at(-1);
    // Send a chunk even if there are no changed keys. The leader needs the round trip: before the acknowledgement
    // arrives, it learns whether the follower has discarded its data since last reporting its state. In that case,
    // sending only the changed keys would not be enough.
    const page = keys === undefined ? NO_KEYS : this.#context.store.pageOfKeys(partition, keys);
    if (page === undefined) return;
    changed.pop();
    if (page.rest !== undefined) changed.push(page.rest);
    stream.addPiece({ partition, term, changes: page.changes, isFirst: false, inPlace: progress.inPlace });
    const isLast = changed.length === 0;
    this.#onSent(stream, partition, { ...progress, isLast }, isLast);
  }

  #sendCatchUp(
    stream: OutgoingStream,
    { partition, replica, term }: LeaderState,
    since: LogPosition,
    changes: EncodedRecordChanges,
    isOld: boolean,
  ): void {
    const { requests } = replica;
    assert(replica.copy.state === 'whole' || replica.copy.state === 'old', 'I4: a leader has a complete copy');
    assert(compareTerms(term, replica.promised) === 0, 'I1: a leader has promised no higher term');
    assert(replica.backlog.reaches(since), 'a catch-up has every key that changed since its position');
    if (stream.sizeBytes + changes.length > this.#context.options.messageBytes) this.#leader.sendAppend();
    if (isOld && replica.copy.state !== 'old') stream.addSettled(partition);
    const missed = requests.after(since, REPLICATION_LIMITS.catchUpReplyBytes);
    const omitted = missed.splice(0, Math.max(0, missed.length - REPLICATION_LIMITS.catchUpRequests));
    stream.addCatchUp({
      partition,
      term,
      since,
      changes,
      requests: missed,
      requestsSince: omitted.reduce((newest, { stamp }) => Math.max(newest, stamp), requests.since),
    });
    stream.setProgress(partition, { phase: 'replicating', number: this.#leader.openAppend() });
  }
}
