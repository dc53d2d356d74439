/**
 * Determines the slots that SCAN covers on one node under `--key-scope node`.
 *
 * A client scans the masters one after another, and leadership may move in the meantime. Suppose that each node
 * returned only the slots that it currently leads. The client would then miss a slot that moved to a node that it has
 * already scanned, or does not know. SCAN is allowed to return a key twice, so a node also covers:
 *
 * 1. The slots that it led within the last `RETENTION_MS`.
 * 2. The slots for which it is the preferred leader. This is needed because a node that restarts forgets which slots it
 *    led before.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import type { RingPositionFilter, RingAccess } from '../ring-access.ts';
import { slotRangesOf } from './slot-map.ts';

const RETENTION_MS = 600_000;

/**
 * Interval at which this node records the slots that it leads, so that SCAN can still cover a slot after its leadership
 * has moved. Recording runs even when no scan is in progress on this node, because a client scans the nodes one after
 * another and may have started on another node.
 */
const SAMPLE_INTERVAL_MS = 1000;

export class SlotsScannedByThisNode {
  readonly #ringHost: Pick<RingAccess, 'leaders' | 'ring'>;
  readonly #clock: Clock;
  /**
   * For each slot, the monotonic time until which SCAN on this node includes that slot. Databases that share the same
   * partitions share one array.
   */
  readonly #coveredUntilMs = new Map<number, Float64Array>();
  /**
   * True from startup until the cluster has formed or the first SCAN arrives. Normally SCAN still covers a slot for
   * some time after this node has stopped leading it. That is unnecessary for slots led only in this initial phase,
   * because no scan is in progress yet.
   */
  #isForming = true;
  #timer: Timer | undefined;

  constructor(ringHost: Pick<RingAccess, 'leaders' | 'ring'>, clock: Clock) {
    this.#ringHost = ringHost;
    this.#clock = clock;
  }

  begin(): void {
    this.#sample();
    this.#timer = this.#clock.setTimer(SAMPLE_INTERVAL_MS, () => this.begin());
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Selects the ring positions that SCAN currently covers on this node. */
  of(db: number): RingPositionFilter {
    const { ring } = this.#ringHost;
    if (this.#isForming) this.#sample();
    this.#isForming = false;
    const untilMs = this.#record(db);
    const nowMs = this.#clock.monotonicMs();
    return (position) =>
      (untilMs[slotOf(position)] as number) > nowMs ||
      ring.replicasAt(db, position).find(({ counted }) => counted)?.actor === ring.actor;
  }

  #sample(): void {
    const { ring } = this.#ringHost;
    if (this.#isForming && ring.isJoined) {
      this.#isForming = false;
      this.#coveredUntilMs.clear();
    }
    const dbByClass = new Map(ring.buckets.map((db) => [this.#classOf(db), db]));
    for (const db of dbByClass.values()) this.#record(db);
  }

  #record(db: number): Float64Array {
    const placementClass = this.#classOf(db);
    const untilMs = this.#coveredUntilMs.get(placementClass) ?? new Float64Array(SLOT_COUNT);
    this.#coveredUntilMs.set(placementClass, untilMs);
    const endMs = this.#clock.monotonicMs() + RETENTION_MS;
    for (const { from, to, replicas } of slotRangesOf(this.#ringHost, db)) {
      if (replicas[0] === this.#ringHost.ring.actor) untilMs.fill(endMs, from, to + 1);
    }
    return untilMs;
  }

  /**
   * Identifies the group of databases that have the same replication settings as `db`, and so share its partitions.
   * Returns the number of the group's first partition, which does not change when partitions split.
   */
  #classOf(db: number): number {
    return this.#ringHost.leaders.partitionAt(db, 0) ?? 0;
  }
}

/**
 * Returns a filter for the keys that KEYS, DBSIZE and RANDOMKEY cover, or `undefined` if they cover all keys. With
 * `--key-scope node`, the filter selects the slots for which this node is the master.
 */
export function keyFilterForSlotsLedByThisNode(ringHost: RingAccess, db: number): RingPositionFilter | undefined {
  if (ringHost.keyScope !== 'node') return undefined;
  const own = slotRangesOf(ringHost, db).filter(({ replicas }) => replicas[0] === ringHost.ring.actor);
  return (position) => own.some(({ from, to }) => slotOf(position) >= from && slotOf(position) <= to);
}
