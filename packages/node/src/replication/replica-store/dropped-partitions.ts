/**
 * Deletes the records of partitions that have moved to other nodes. If a partition moves back before its records are
 * deleted, they are kept, and its leader overwrites them.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { KeyRange } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import type { Engine } from '@torc/storage/engine';
import { RangeScan } from './record-scan.ts';

const RETRY_MS = 5000;
/**
 * Maximum number of partitions whose data is deleted in one operation. Deleting them together needs only one memtable
 * flush, and a flush takes up to a second under load.
 */
const MAX_AT_ONCE = 16;

interface Dropped {
  /** The partition to delete. `undefined` if its key ranges have since changed, and were queued again. */
  partition: number | undefined;
  readonly ranges: readonly KeyRange[];
}

export interface DroppedPartitionCleanupHooks {
  /**
   * Whether the partition's records may be deleted. False if it has moved back to this node, or if the replication
   * state on disk still says that this node has a replica.
   */
  isDropped(partition: number): boolean;
  /** Called once the partition's records have been deleted, unless the partition has moved back to this node. */
  onDeleted(partition: number): void;
}

export class DroppedPartitions {
  readonly #engine: Engine;
  readonly #clock: Clock;
  readonly #hooks: DroppedPartitionCleanupHooks;
  readonly #dropped: Dropped[] = [];
  /** The number of entries at the front of the queue whose deletion has started. */
  #begun = 0;
  #isRunning = false;

  constructor(engine: Engine, clock: Clock, hooks: DroppedPartitionCleanupHooks) {
    this.#engine = engine;
    this.#clock = clock;
    this.#hooks = hooks;
  }

  add(partition: number, ranges: readonly KeyRange[]): void {
    if (this.#dropped.findLastIndex((dropped) => dropped.partition === partition) >= this.#begun) return;
    this.#dropped.push({ partition, ranges });
    if (!this.#isRunning) void runInBackground(this.#clock, this.#run());
  }

  /** Empties the deletion queue, because the partitions' key ranges have changed. No further range of it is deleted. */
  clear(): void {
    this.#dropped.splice(this.#begun);
    for (const dropped of this.#dropped) dropped.partition = undefined;
  }

  has(partition: number): boolean {
    return this.#dropped.some((dropped) => dropped.partition === partition);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // Defer the work: dropping key ranges commits the open log batch, which must not happen during a call from the
    // replication protocol.
    await Promise.resolve();
    try {
      while (this.#dropped.length > 0) await this.#dropSome();
    } catch (error) {
      const mayGoLater =
        error instanceof DiskError ||
        error instanceof DamageError ||
        (error instanceof Refusal && error.code === 'disk-full');
      if (!mayGoLater) throw error;
      this.#clock.setTimer(RETRY_MS, () => {
        if (!this.#isRunning) void runInBackground(this.#clock, this.#run());
      });
    } finally {
      this.#isRunning = false;
    }
  }

  async #dropSome(): Promise<void> {
    // Wait until any SSTables received from a leader have been added to the manifest.
    await this.#engine.parts.dropping.ended;
    this.#begun = Math.min(this.#dropped.length, MAX_AT_ONCE);
    const drops = this.#dropped.slice(0, this.#begun).flatMap((dropped, at) =>
      dropped.ranges
        // Skip empty key ranges. A partition has one range per database, and most databases have no keys.
        .filter((range) => new RangeScan(this.#engine, [range], true).begin(range))
        .map((range) => ({ at, range, isDue: () => this.#isDue(dropped) })),
    );
    if (drops.length > 0) this.#engine.parts.compactor.expectDrops();
    const done = drops.length === 0 ? 0 : await this.#engine.dropRanges(drops);
    for (let left = drops[done]?.at ?? this.#begun; left > 0; left -= 1) {
      const { partition } = this.#dropped[0] as Dropped;
      // A partition is queued twice if it moved back to this node and was dropped again. Report it as deleted only when
      // its last queue entry is done.
      const isLast = this.#dropped.findLastIndex((dropped) => dropped.partition === partition) === 0;
      if (isLast && partition !== undefined) this.#hooks.onDeleted(partition);
      this.#dropped.shift();
    }
    this.#begun = 0;
  }

  #isDue({ partition }: Dropped): boolean {
    return partition !== undefined && this.#hooks.isDropped(partition);
  }
}
