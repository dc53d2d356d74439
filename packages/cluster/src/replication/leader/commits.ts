/**
 * Up to which frame everything is on the disks of a majority.
 *
 * A leader may have thousands of partitions, and an acknowledgement concerns all of them. So partitions whose level followers are the same
 * form a group, and an acknowledgement is counted once for each group: on a quiet ring there are a handful.
 *
 * 1. A frame is committed in a partition when its own disk and level followers with it are a majority of the counted replicas.
 * 2. `upTo` never falls, and holds for all partitions that are led.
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
  /** Those of them for which the next commit matters. */
  readonly busy: Set<LeaderState> = new Set();
  committed = 0;
  /** When `committed` last rose. */
  advancedMs = 0;
  touched = 0;
  /** At this time or later a majority promised to vote for nobody else. */
  confirmedMs: number = Number.NEGATIVE_INFINITY;

  constructor(key: string, followers: readonly OutgoingStream[], majority: number) {
    this.key = key;
    this.followers = followers;
    this.majority = majority;
    this.confirm();
  }

  /** The highest number that a majority has. */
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
    // Asked for each acknowledgement, of a few followers: so nothing is sorted.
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

  /** Puts a partition where it belongs after the followers that are level there changed. */
  regroup(state: LeaderState, streams: Iterable<OutgoingStream>, ownSynced: number): void {
    const { replica } = state;
    const { countsBeforeCatchUp = false, countsRemoved = false } = this.#flaws;
    // A node whose replica was dropped still acknowledges the frames of other partitions.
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
    // Its last write must not hold up `upTo`: the others may be idle, and would never notice a silent follower.
    group.touched = 0;
    for (const { touched } of group.partitions) {
      group.touched = Math.max(group.touched, touched);
      if (touched === state.touched) break;
    }
  }

  /** A follower has renewed its lease. */
  confirm(): void {
    for (const group of this.#groups.values()) group.confirm();
  }

  /** Counts again after an acknowledgement or a sync of this node, and gives the groups that got further. */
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

  /** Everything up to here is committed in all partitions that are led; `last` is the number of the last frame. */
  upTo(last: number): number {
    let lowest = last;
    for (const { touched, committed } of this.#groups.values()) {
      // What nothing was written to since is committed up to now.
      if (committed < touched) lowest = Math.min(lowest, committed);
    }
    this.#upTo = Math.max(this.#upTo, lowest);
    return this.#upTo;
  }
}

/** Whether a frame of this partition is on the disks of a majority. */
export function isCommitted({ first, group }: LeaderState, number: number): boolean {
  assert(group !== undefined, 'a partition that is led is in a group');
  return group.committed >= Math.max(first, number);
}
