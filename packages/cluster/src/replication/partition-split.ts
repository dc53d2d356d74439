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
import type { Context } from './protocol-context.ts';
import type { Leading } from './leader/leader.ts';
import { type Placement, Replica } from './replica.ts';
import type { ReplicaCare } from './replica-maintenance.ts';

const NOT_PLACED: Placement = { number: 0, replicas: [] };

export class Halving {
  readonly #context: Context;
  readonly #leading: Leading;
  readonly #care: ReplicaCare;
  readonly #resigned = new WeakSet<Replica>();

  constructor(context: Context, leading: Leading, care: ReplicaCare) {
    this.#context = context;
    this.#leading = leading;
    this.#care = care;
  }

  /** Rule 3. True: no command would be cut off by a doubling now. */
  resign(nowMs: number): boolean {
    this.#context.nowMs = nowMs;
    let isQuiet = true;
    for (const replica of this.#context.replicas.values()) {
      if (this.#care.drain(replica.partition)) this.#resign(replica);
      else isQuiet = false;
    }
    return isQuiet;
  }

  /**
   * `renumber` is called once all copies stand still: from then on `Copies` has the marks of the halves, and knows them
   * by their numbers. The halves take part in nothing until the host has placed them.
   */
  double(doublings: number, renumber: () => void, nowMs: number): void {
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
      whole.commands.keepNewest(context.options.commandNames >> doublings);
      for (const partition of partsOf(whole.partition, doublings)) {
        context.replicas.set(partition, this.#halfOf(whole, partition));
      }
    }
  }

  /** Whether this node led the partition until the doubling. True once. */
  takeResigned(replica: Replica): boolean {
    return this.#resigned.delete(replica);
  }

  #resign(replica: Replica): void {
    if (replica.role.state !== 'leads') return;
    this.#resigned.add(replica);
    this.#leading.stepDown(replica);
  }

  #halfOf(whole: Replica, partition: number): Replica {
    const half = new Replica(partition, NOT_PLACED, whole.commands.since, whole.backlog.copy());
    half.promised = whole.promised;
    half.highest = whole.highest;
    half.copy = whole.copy;
    half.lease = whole.lease;
    half.commands.copyFrom(whole.commands);
    if (this.#resigned.has(whole)) this.#resigned.add(half);
    return half;
  }
}
