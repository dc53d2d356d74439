/**
 * Computes commit numbers from acknowledgements (I7).
 *
 * A node may lead thousands of partitions, and each acknowledgement concerns all of them. So partitions with the same
 * caught-up followers form a group, and the majority is computed once per group. A healthy ring has only a few groups.
 */
import { assert } from '@torc/base/assert';
import type { Flaws } from '../flaws.ts';
import type { LeaderState } from './leader-state.ts';
import type { OutgoingStream } from './outgoing-stream.ts';

export class Group {
  readonly key: string;
  readonly followers: readonly OutgoingStream[];
  readonly majority: number;
  readonly partitions: Set<LeaderState> = new Set();
  /** The partitions in which something waits for the next commit. */
  readonly busy: Set<LeaderState> = new Set();
  committed = 0;
  /** When `committed` last rose. */
  advancedMs = 0;
  touched = 0;
  /** A majority has acknowledged appends sent at this time or later. The leader's lease runs from here. */
  confirmedMs: number = Number.NEGATIVE_INFINITY;

  constructor(key: string, followers: readonly OutgoingStream[], majority: number) {
    this.key = key;
    this.followers = followers;
    this.majority = majority;
    this.confirm();
  }

  /** The highest append number that a majority has on disk. */
  count(ownSynced: number): number {
    let committed = this.#havingAtLeast(ownSynced) + 1 >= this.majority ? ownSynced : 0;
    for (const { acked } of this.followers) {
      const having = this.#havingAtLeast(acked) + (ownSynced >= acked ? 1 : 0);
      if (acked > committed && having >= this.majority) committed = acked;
    }
    return committed;
  }

  #havingAtLeast(number: number): number {
    let having = 0;
    for (const { acked } of this.followers) if (acked >= number) having += 1;
    return having;
  }

  confirm(): void {
    let confirmedMs = this.majority === 1 ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
    // Runs for each acknowledgement, over a few followers: nested loops avoid the allocation of a sort.
    for (const { ackedSentMs } of this.followers) {
      let since = 1;
      for (const other of this.followers) if (other.ackedSentMs >= ackedSentMs) since += 1;
      if (since >= this.majority && ackedSentMs > confirmedMs) confirmedMs = ackedSentMs;
    }
    this.confirmedMs = confirmedMs;
  }
}

export class Commits {
  readonly #groups = new Map<string, Group>();
  readonly #flaws: Partial<Flaws>;
  #upTo = 0;

  constructor(flaws: Partial<Flaws> = {}) {
    this.#flaws = flaws;
  }

  /** Moves a partition to the group of its caught-up followers. */
  regroup(state: LeaderState, streams: Iterable<OutgoingStream>, ownSynced: number): void {
    const { replica } = state;
    const { countsBeforeCatchUp = false, countsRemoved = false } = this.#flaws;
    // A node whose replica was removed still acknowledges appends for other partitions, and must not be counted.
    const caughtUp = [...streams].filter((stream) =>
      replica.counts(stream.to)
        ? countsBeforeCatchUp || stream.isCaughtUp(replica.partition)
        : countsRemoved && !replica.holds(stream.to),
    );
    caughtUp.sort((a, b) => a.to - b.to);
    const key = `${replica.majority}:${caughtUp.map(({ to, name }) => `${to}.${name.count}`).join()}`;
    if (state.group?.key === key) return;
    this.remove(state);
    let group = this.#groups.get(key);
    if (group === undefined) {
      group = new Group(key, caughtUp, replica.majority);
      group.committed = group.count(ownSynced);
      this.#groups.set(key, group);
    }
    group.partitions.add(state);
    if (state.isBusy) group.busy.add(state);
    group.touched = Math.max(group.touched, state.touched);
    state.group = group;
  }

  remove(state: LeaderState): void {
    const { group } = state;
    if (group === undefined) return;
    group.partitions.delete(state);
    group.busy.delete(state);
    if (group.partitions.size === 0) this.#groups.delete(group.key);
    state.group = undefined;
    if (state.touched < group.touched) return;
    // The removed partition's last write must not hold back `upTo`: the others may be idle and never time out.
    group.touched = 0;
    for (const { touched } of group.partitions) {
      group.touched = Math.max(group.touched, touched);
      if (touched === state.touched) break;
    }
  }

  /** Recomputes the leases after an acknowledgement. */
  confirm(): void {
    for (const group of this.#groups.values()) group.confirm();
  }

  /** Recomputes the commits after acknowledgements or a local sync, and returns the groups that advanced. */
  advance(ownSynced: number): Group[] {
    const advanced: Group[] = [];
    for (const group of this.#groups.values()) {
      const committed = group.count(ownSynced);
      if (committed <= group.committed) continue;
      group.committed = committed;
      advanced.push(group);
    }
    return advanced;
  }

  /** The commit number that holds for all led partitions. `last` is the number of the last append. */
  upTo(last: number): number {
    let lowest = last;
    for (const { touched, committed } of this.#groups.values()) {
      // A group without uncommitted writes is committed up to `last`.
      if (committed < touched) lowest = Math.min(lowest, committed);
    }
    this.#upTo = Math.max(this.#upTo, lowest);
    return this.#upTo;
  }
}

/** Whether an append is committed. As in Raft §5.4.2, nothing is until the first append of the term is. */
export function isCommitted({ first, group }: LeaderState, number: number): boolean {
  assert(group !== undefined, 'I7: a led partition is in a commit group');
  return group.committed >= Math.max(first, number);
}
