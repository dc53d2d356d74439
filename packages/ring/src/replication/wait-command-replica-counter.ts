/**
 * Implements `WAIT` in a cluster: counts the replicas that have the latest writes to a set of hash ranges.
 *
 * The leader of each range is sent a query (`isReplicaCountQuery`). It answers once the requested number of replicas
 * has the partition's last change on disk. The query is routed like any command. It is therefore sent after the hinted
 * writes that this node holds, and it survives a failover.
 */
import type { Clock } from '@torc/base/ports/clock';
import { partitionOfHashRange } from '@torc/cluster/ring/doubling';
import { placementClassIndexOf } from '@torc/cluster/ring/partition-number';
import { sleep } from '@torc/node/time/sleep';
import { RoutedRequestWithCallback, type RequestOutcome } from '../request.ts';
import { reachableReplicas } from '../peers/reachable.ts';
import type { RingParts } from '../ring-parts.ts';

/** Timeout for one query. Cancellation is checked between queries. */
const QUERY_MS = 1000;
const RETRY_MS = 20;

const NO_BYTES = new Uint8Array(0);

export interface ReplicaWaitOptions {
  /** The number of replicas already known to have the writes, including the leader. */
  readonly known: number;
  readonly wanted: number;
  /** Deadline on the monotonic clock. */
  readonly deadlineMs: number;
  isCancelled(): boolean;
}

export class WaitCommandReplicaCounter {
  readonly #member: Pick<RingParts, 'ring' | 'peers' | 'router'>;
  readonly #clock: Clock;

  constructor(member: Pick<RingParts, 'ring' | 'peers' | 'router'>, clock: Clock) {
    this.#member = member;
    this.#clock = clock;
  }

  /**
   * Returns the lowest replication factor among these hash ranges. A partition has an extra replica while it is being
   * moved, which must not be counted. The factor of a range is therefore taken as the smallest replica count among all
   * partitions with the same replication settings.
   */
  minReplicaCountOf(rangeIds: readonly number[]): number {
    const { classes } = this.#member.ring.topology;
    let min = Number.POSITIVE_INFINITY;
    for (const index of new Set(rangeIds.map(classOfRange))) {
      for (const { replicas } of (classes[index] ?? classes[0])?.placements ?? []) {
        min = Math.min(min, replicas.filter(({ counted }) => counted).length);
      }
    }
    return Number.isFinite(min) ? min : 0;
  }

  /** The members that a write can reach now, including the leader, in the partition that has the fewest. */
  get fewestReachableReplicas(): readonly number[] {
    let fewest: readonly number[] | undefined;
    for (const { replicas } of this.#member.ring.topology.classes.flatMap(({ placements }) => placements)) {
      const counted = replicas.filter((replica) => replica.counted);
      const reachable = reachableReplicas(this.#member, counted);
      if (reachable.length < (fewest?.length ?? Infinity)) fewest = reachable;
    }
    return fewest ?? [];
  }

  /**
   * Waits until the writes to all these hash ranges are on `wanted` replicas, or until the deadline. Resolves to the
   * lowest count reached.
   */
  async wait(rangeIds: readonly number[], wait: ReplicaWaitOptions): Promise<number> {
    const counts = await Promise.all(rangeIds.map((rangeId) => this.#waitAt(rangeId, wait)));
    return Math.min(...counts);
  }

  /**
   * Waits until enough replicas have the writes to one hash range, and returns their number. It asks the leader for one
   * more replica at a time, so that a partial count is known if the deadline passes.
   */
  async #waitAt(rangeId: number, wait: ReplicaWaitOptions): Promise<number> {
    let { known } = wait;
    while (known < wait.wanted && this.#clock.monotonicMs() < wait.deadlineMs && !wait.isCancelled()) {
      // The staging class is removed by a switch, before which all replicas have confirmed every write.
      if (classOfRange(rangeId) >= this.#member.ring.topology.classes.length) return wait.wanted;
      // Ask for at least 2 replicas. A query for only 1 replica would be answered without contacting the leader.
      const outcome = await this.#query(rangeId, Math.max(known + 1, 2), wait.deadlineMs);
      if (outcome.outcome !== 'answered') {
        await sleep(this.#clock, RETRY_MS);
        continue;
      }
      const [count] = outcome.reply.view();
      // Only a malformed reply has no count.
      if (count === undefined) break;
      known = Math.max(known, count);
    }
    return known;
  }

  #query(rangeId: number, level: number, deadlineMs: number): Promise<RequestOutcome> {
    const endMs = Math.min(deadlineMs, this.#clock.monotonicMs() + QUERY_MS);
    return new Promise((resolve) =>
      this.#member.router.run(
        new RoutedRequestWithCallback({ rangeId, body: NO_BYTES, writes: false, level }, endMs, resolve),
      ),
    );
  }
}

function classOfRange(rangeId: number): number {
  return placementClassIndexOf(partitionOfHashRange(rangeId, 0) ?? 0);
}
