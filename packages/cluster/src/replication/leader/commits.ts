/**
 * Computes the leader's commit indexes from its followers' acknowledgements (I7).
 *
 * A node may lead thousands of partitions, and each acknowledgement concerns all of them. To save work, partitions with
 * the same caught-up followers form a group, and the commit index is computed once per group. A group is *active* while
 * it has an operation waiting for a commit. Only active groups are recomputed, and only at the end of an event-loop
 * turn in which one of their inputs has changed.
 */
import { assert } from '@torc/base/assert';
import type { PlantedReplicationBugs } from '../planted-bugs.ts';
import type { LeaderState } from './leader-state.ts';
import type { OutgoingStream } from './outgoing-stream.ts';

export class ReplicaSetCommitState {
  readonly key: string;
  readonly followers: readonly OutgoingStream[];
  readonly majority: number;
  readonly partitions: Set<LeaderState> = new Set();
  /** The partitions in this group that have pending work, such as commands that are waiting for a commit. */
  readonly busy: Set<LeaderState> = new Set();
  /**
   * The commit index of this group of partitions. It is not advanced while the group has no uncommitted writes. During
   * that time it is at least `touched`, the log index of the group's last change.
   */
  committed = 0;
  /** When `committed` last increased, or when this group of partitions began to wait for a commit. */
  advancedMs = 0;
  /** The number of the last append message that changed any partition in this group. */
  touched = 0;
  /** The last such append that a majority must get without delay. */
  awaited = 0;
  activity: 'idle' | 'activated' | 'active' = 'idle';

  constructor(key: string, followers: readonly OutgoingStream[], majority: number) {
    this.key = key;
    this.followers = followers;
    this.majority = majority;
  }

  /**
   * Starts timing how long this group of partitions waits for a commit. The wait itself begins earlier, in
   * `CommitTracker.activate`, but the timer cannot start there. The callers of that method know only the time of the
   * last timer tick, which may be far in the past.
   */
  startClock(nowMs: number): void {
    if (this.activity !== 'activated') return;
    this.activity = 'active';
    this.advancedMs = nowMs;
  }

  /** The highest append number that a majority has on disk. */
  count(ownSynced: number): number {
    const { followers, majority } = this;
    let committed = 0;
    // Each replica's number is a candidate. There are few replicas, and a sort would allocate.
    for (let at = 0; at <= followers.length; at += 1) {
      const number = at < followers.length ? (followers[at] as OutgoingStream).acked : ownSynced;
      if (number <= committed) continue;
      let having = ownSynced >= number ? 1 : 0;
      for (const { acked } of followers) if (acked >= number) having += 1;
      if (having >= majority) committed = number;
    }
    return committed;
  }

  /**
   * The start time of the leader's lease. It is the latest time T for which a majority of the replicas has acknowledged
   * a replication message sent at or after T.
   */
  get confirmedMs(): number {
    let confirmedMs = this.majority === 1 ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
    // This runs for every command and there are few followers, so use nested loops instead of a sort, which would
    // allocate.
    for (const { ackedSentMs } of this.followers) {
      if (ackedSentMs > confirmedMs && (this.majority === 2 || this.#confirming(ackedSentMs) >= this.majority))
        confirmedMs = ackedSentMs;
    }
    return confirmedMs;
  }

  /** The number of replicas, with the leader, that have acknowledged an append sent at this time or later. */
  #confirming(sentMs: number): number {
    let count = 1;
    for (const { ackedSentMs } of this.followers) if (ackedSentMs >= sentMs) count += 1;
    return count;
  }
}

export class CommitTracker {
  readonly active: ReplicaSetCommitState[] = [];
  /**
   * Whether `advance` or `upTo` may have a new result. The leader sets it after an acknowledgement or a sync. Leaving
   * it unset can only delay a commit.
   */
  isOutdated = false;
  readonly #groups = new Map<string, ReplicaSetCommitState>();
  readonly #flaws: Partial<PlantedReplicationBugs>;
  #upTo = 0;

  constructor(flaws: Partial<PlantedReplicationBugs> = {}) {
    this.#flaws = flaws;
  }

  /**
   * Partitions with the same caught-up followers form a group that shares one commit number. This moves a partition to
   * the group that matches its currently caught-up followers.
   */
  regroup(state: LeaderState, streams: Iterable<OutgoingStream>, ownSynced: number): void {
    const { replica } = state;
    const { countsBeforeCatchUp = false, countsRemoved = false } = this.#flaws;
    // Count only followers that are voting replicas of this partition. A node whose replica was removed still
    // acknowledges appends, because it may replicate other partitions.
    const caughtUp = [...streams].filter((stream) =>
      replica.counts(stream.to)
        ? countsBeforeCatchUp || stream.isCaughtUp(replica.partition)
        : countsRemoved && !replica.holds(stream.to),
    );
    caughtUp.sort((a, b) => a.to - b.to);
    assert(
      caughtUp.every(({ to }, at) => to !== caughtUp[at - 1]?.to),
      'I7: a follower is counted once',
    );
    const key = `${replica.majority}:${caughtUp.map(({ to, name }) => `${to}.${name.count}`).join()}`;
    if (state.group?.key === key) return;
    assert(caughtUp.every(({ to }) => to !== state.term.node) || countsRemoved, 'I7: a leader is not its own follower');
    this.remove(state);
    let group = this.#groups.get(key);
    if (group === undefined) {
      group = new ReplicaSetCommitState(key, caughtUp, replica.majority);
      this.#groups.set(key, group);
    }
    this.activate(group, ownSynced);
    this.isOutdated = true;
    group.partitions.add(state);
    if (state.isBusy) group.busy.add(state);
    group.touched = Math.max(group.touched, state.touched);
    state.group = group;
  }

  remove(state: LeaderState): void {
    const { group } = state;
    if (group === undefined) return;
    this.isOutdated = true;
    group.partitions.delete(state);
    group.busy.delete(state);
    if (group.partitions.size === 0) this.#groups.delete(group.key);
    state.group = undefined;
    if (state.touched < group.touched) return;
    // The partition being removed had the group's newest write. Recompute `touched`, the log index of that newest
    // write, from the remaining partitions. The removed partition's write might never commit. If the group kept waiting
    // for it while its other partitions stayed idle, the node-wide commit index would never advance.
    group.touched = 0;
    for (const { touched } of group.partitions) {
      group.touched = Math.max(group.touched, touched);
      if (touched === state.touched) break;
    }
  }

  /**
   * Adds a group of partitions to those whose commit number is recomputed. Call it when one of the partitions is
   * written to, or has other work that waits for a commit.
   */
  activate(group: ReplicaSetCommitState, ownSynced: number): void {
    if (group.activity !== 'idle') return;
    group.activity = 'activated';
    group.committed = Math.max(group.committed, group.count(ownSynced));
    this.active.push(group);
    this.isOutdated = true;
  }

  /**
   * Recomputes the commit index of each group of partitions that is waiting for a commit. Call it after
   * acknowledgements have arrived or the local disk has synced. `onAdvance` is called for each group whose commit index
   * increased.
   */
  advance(ownSynced: number, nowMs: number, onAdvance: (group: ReplicaSetCommitState) => void): void {
    const { active } = this;
    this.isOutdated = false;
    for (let at = 0; at < active.length;) {
      const group = active[at] as ReplicaSetCommitState;
      const committed = group.count(ownSynced);
      group.startClock(nowMs);
      if (committed > group.committed) {
        group.committed = committed;
        group.advancedMs = nowMs;
        onAdvance(group);
      }
      if (group.committed < group.touched || group.busy.size > 0) at += 1;
      else this.#deactivate(at);
    }
  }

  /** Whether writes are uncommitted, and a local sync up to `ownSynced` would commit nothing without a follower. */
  awaitsFollowers(ownSynced: number): boolean {
    let isWaiting = false;
    for (const group of this.active) {
      if (group.count(ownSynced) > group.committed) return false;
      isWaiting ||= group.committed < group.touched;
    }
    return isWaiting;
  }

  #deactivate(at: number): void {
    const { active } = this;
    (active[at] as ReplicaSetCommitState).activity = 'idle';
    const last = active.pop() as ReplicaSetCommitState;
    if (at < active.length) active[at] = last;
  }

  /**
   * Returns the highest log index that is committed in every partition that this node leads. These partitions share one
   * sequence of log indexes, and `last` is the latest index in it.
   */
  upTo(last: number): number {
    let lowest = last;
    for (const { touched, committed } of this.active) {
      // `touched` is the log index of the last write to this group of partitions. Only a group that has uncommitted
      // writes can lower the result.
      if (committed < touched) lowest = Math.min(lowest, committed);
    }
    this.#upTo = Math.max(this.#upTo, lowest);
    return this.#upTo;
  }
}

/**
 * Whether an append is committed. As in Raft §5.4.2, no append counts as committed until the first append of the
 * leader's term is committed.
 */
export function isCommitted({ first, group }: LeaderState, number: number): boolean {
  assert(group !== undefined, 'I7: a led partition is in a commit group');
  return group.committed >= Math.max(first, number);
}
