/**
 * The replicas of a node when partitions double: each becomes two, and no record moves.
 *
 * 1. Both halves keep the promise, the position, the backlog and the names of commands. The next placement number is
 *    above that of every partition before, so no term from before the doubling fits a partition after it.
 * 2. Both keep the lease that was given: a leader that has not heard of the doubling may still count on it.
 * 3. Leaders resign first, each when its commands are committed. A node doubles when it neither leads nor follows, so it
 *    takes no follower from a write that is under way.
 * 4. The node that resigned claims both halves at once.
 */
import { partsOf } from '../ring/doubling.ts';
import type { ProtocolContext } from './protocol-context.ts';
import type { Leader } from './leader/leader.ts';
import { type Placement, Replica } from './replica.ts';
import type { ReplicaMaintenance } from './replica-maintenance.ts';

const NOT_PLACED: Placement = { number: 0, replicas: [] };

export class PartitionSplit {
  readonly #context: ProtocolContext;
  readonly #leader: Leader;
  readonly #maintenance: ReplicaMaintenance;
  readonly #resigned = new WeakSet<Replica>();

  constructor(context: ProtocolContext, leader: Leader, maintenance: ReplicaMaintenance) {
    this.#context = context;
    this.#leader = leader;
    this.#maintenance = maintenance;
  }

  /** Rule 3. True: no command would be cut off by a doubling now. */
  resign(nowMs: number): boolean {
    this.#context.nowMs = nowMs;
    let isQuiet = true;
    for (const replica of this.#context.replicas.values()) {
      if (this.#maintenance.drain(replica.partition)) this.#resign(replica);
      else isQuiet = false;
    }
    return isQuiet;
  }

  /**
   * `renumber` is called once all copies stand still: from then on `Copies` has the marks of the halves, and knows them
   * by their numbers. The halves take part in nothing until the host has placed them.
   */
  apply(doublings: number, renumber: () => void, nowMs: number): void {
    const context = this.#context;
    const [replicas, placements] = [[...context.replicas.values()], [...context.placements]];
    context.nowMs = nowMs;
    for (const replica of replicas) {
      this.#resign(replica);
      context.stopFollowing(replica, context.options.leaseMs);
    }
    renumber();
    context.replicas.clear();
    context.placements.clear();
    for (const [whole, placement] of placements) {
      for (const partition of partsOf(whole, doublings)) context.placements.set(partition, placement);
    }
    for (const whole of replicas) {
      whole.requests.keepNewest(context.options.commandNames >> doublings);
      for (const partition of partsOf(whole.partition, doublings)) {
        context.replicas.set(partition, this.#childOf(whole, partition));
      }
    }
  }

  /** Whether this node led the partition until the doubling. True once. */
  takeResigned(replica: Replica): boolean {
    return this.#resigned.delete(replica);
  }

  #resign(replica: Replica): void {
    if (replica.role.kind !== 'leader') return;
    this.#resigned.add(replica);
    this.#leader.stepDown(replica);
  }

  #childOf(whole: Replica, partition: number): Replica {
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
