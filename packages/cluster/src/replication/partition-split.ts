/**
 * Splits every local replica when the number of partitions doubles. No record moves.
 *
 * 1. Each child partition inherits its parent's promised term, log position, list of recently changed keys, and request
 *    log. Its replica configuration gets a higher version than that of every earlier partition, so no term from before
 *    the split stays valid.
 * 2. Each child also inherits the lease that was granted to the parent's leader, because a leader that has not seen the
 *    split may still rely on that lease (invariant I5).
 * 3. Before the split, each leader steps down as soon as its commands are committed. A node splits its replicas only
 *    when it neither leads nor follows any partition, so that no write in progress loses a follower.
 * 4. The node that led the parent starts elections for the children at once.
 *
 * The partition of an unsharded database goes through the same steps, with itself as its only child. So do the old
 * and new partitions of a database that switches its layout, which is a split with no doubling. The other partitions
 * are then *kept*: their terms continue.
 */
import { assert } from '@torc/base/assert';
import { childPartitionsOf } from '../ring/doubling.ts';
import type { ReplicationProtocolContext } from './protocol-context.ts';
import type { Leader } from './leader/leader.ts';
import { type ReplicaConfiguration, Replica } from './replica.ts';
import type { ReplicaMaintenance } from './replica-maintenance.ts';

const NOT_PLACED: ReplicaConfiguration = { number: 0, replicas: [] };

export interface Renumbering {
  readonly doublings: number;
  /** The partitions that are left alone. It is empty if there are doublings. */
  readonly kept: ReadonlySet<number>;
}

export class PartitionSplit {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #maintenance: ReplicaMaintenance;
  readonly #resigned = new WeakSet<Replica>();

  constructor(context: ReplicationProtocolContext, leader: Leader, maintenance: ReplicaMaintenance) {
    this.#context = context;
    this.#leader = leader;
    this.#maintenance = maintenance;
  }

  /**
   * Prepares for a partition split by stepping down as leader of each partition whose commands are all committed.
   * Returns true once the split would interrupt no command.
   */
  resign({ kept }: Renumbering, nowMs: number): boolean {
    this.#context.nowMs = nowMs;
    let isQuiet = true;
    for (const replica of this.#context.replicas.values()) {
      if (kept.has(replica.partition)) continue;
      if (this.#maintenance.drain(replica.partition)) this.#resign(replica);
      else isQuiet = false;
    }
    return isQuiet;
  }

  /**
   * Splits every local partition `doublings` times. It first makes all replicas stop leading and following. It then
   * calls `renumber`, which must switch the storage layer to the new partition numbers. Each new partition stays
   * inactive until it is given its replica configuration. Partitions for which `exists` is then false are forgotten.
   */
  apply(
    { doublings, kept }: Renumbering,
    renumber: () => void,
    nowMs: number,
    exists: (partition: number) => boolean,
  ): void {
    const context = this.#context;
    assert(doublings === 0 || kept.size === 0, 'a doubling renumbers every partition');
    const replicas = [...context.replicas.values()].filter(({ partition }) => !kept.has(partition));
    const placements = [...context.placements].filter(([partition]) => !kept.has(partition));
    context.nowMs = nowMs;
    for (const replica of replicas) {
      this.#resign(replica);
      context.stopFollowing(replica, context.options.leaseMs);
    }
    renumber();
    for (const { partition } of replicas) context.replicas.delete(partition);
    for (const [partition] of placements) context.placements.delete(partition);
    for (const [whole, placement] of placements) {
      for (const partition of childPartitionsOf(whole, doublings).filter(exists))
        context.placements.set(partition, placement);
    }
    for (const whole of replicas) {
      const parts = childPartitionsOf(whole.partition, doublings);
      assert(
        parts.every((partition) => !context.replicas.has(partition)),
        'a partition has one parent',
      );
      whole.requests.keepNewest(Math.floor(context.options.maxRequestIds / parts.length));
      for (const partition of parts.filter(exists)) context.replicas.set(partition, this.#childOf(whole, partition));
    }
  }

  /** Whether this node led the partition until the split. Returns true only once. */
  takeResigned(replica: Replica): boolean {
    return this.#resigned.delete(replica);
  }

  #resign(replica: Replica): void {
    if (replica.role.kind !== 'leader') return;
    this.#resigned.add(replica);
    this.#leader.stepDown(replica);
  }

  #childOf(whole: Replica, partition: number): Replica {
    assert(whole.role.kind === 'leaderless', 'I3: a partition is split while no leader changes it');
    const half = new Replica(partition, NOT_PLACED, whole.requests.since, whole.backlog.copy());
    half.promised = whole.promised;
    half.highestSeen = whole.highestSeen;
    half.copy = whole.copy;
    half.lease = whole.lease;
    half.requests.copyFrom(whole.requests);
    if (this.#resigned.has(whole)) this.#resigned.add(half);
    return half;
  }
}
