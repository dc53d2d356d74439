/**
 * Deletes the records of partitions that have moved to other nodes. If a partition moves back before its records are
 * deleted, they are kept, and its leader overwrites them.
 *
 * Every deletion flushes the memtable. A series of them would keep a core busy merging tiny runs, so deletions are
 * postponed while more partitions are about to move away. While the ring has clients, they are also paced as background
 * work of the kind `cleanup`.
 */
import { assert } from '@torc/base/assert';
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { KeyRange } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import type { Engine } from '@torc/storage/engine';
import type { DropPacing, KeyRangeDropRequest } from '@torc/storage/maintenance/drop-range';
import type { NodeParts } from '@torc/node/node-parts';
import type { BackgroundWorkPacer } from '@torc/node/pacing/background-work-pacer';
import { RangeScan } from './record-scan.ts';

const RETRY_MS = 5000;

/** The longest time for which a deletion is postponed. It also bounds the wait if the moves are paused. */
export const MAX_DELETION_DELAY_MS = 60_000;

/** Delay of deletions after startup. It gives gossip time to report the ring's load, which decides their pacing. */
export const START_DELAY_MS = 5000;

/** The interval at which a postponed deletion checks whether space has become short, or the moves have ended. */
const RECHECK_MS = 1000;

/**
 * Maximum number of partitions that one operation deletes, with one flush. A full disk has no limit, because its flush
 * may fit only if it omits every partition.
 */
const MAX_AT_ONCE = 64;

interface Dropped {
  /** The partition to delete. `undefined` if its key ranges have since changed, and were queued again. */
  partition: number | undefined;
  readonly ranges: readonly KeyRange[];
  /** The time from which the deletion is no longer postponed. 0 once it has been expedited. */
  dueMs: number;
}

export interface DroppedPartitionCleanupHooks {
  /**
   * Whether the partition's records may be deleted. False if it has moved back to this node, or if the replication
   * state on disk still says that this node has a replica.
   */
  isDropped(partition: number): boolean;
  /** Whether this node has more replicas that are planned to move away. */
  expectsMore(): boolean;
  /** Called once the partition's records have been deleted, unless the partition has moved back to this node. */
  onDeleted(partition: number): void;
}

export interface DeletionCheck {
  /** Whether the queued partitions must pass the check. */
  isPending(): boolean;
  /** Resolves to false if the partitions may not be deleted yet. */
  run(partitions: readonly number[]): Promise<boolean>;
}

export class DroppedPartitions {
  check: DeletionCheck | undefined;
  readonly #engine: Engine;
  readonly #clock: Clock;
  readonly #pacer: BackgroundWorkPacer;
  readonly #hooks: DroppedPartitionCleanupHooks;
  readonly #startDelayEndMs: number;
  readonly #dropped: Dropped[] = [];
  /** The number of entries at the front of the queue whose deletion has started. */
  #begun = 0;
  #timer: Timer | undefined;
  #isRunning = false;
  #isClosed = false;

  constructor(
    { engine, pacer, ports }: Pick<NodeParts, 'engine' | 'pacer' | 'ports'>,
    hooks: DroppedPartitionCleanupHooks,
  ) {
    this.#engine = engine;
    this.#clock = ports.clock;
    this.#pacer = pacer;
    this.#hooks = hooks;
    this.#startDelayEndMs = ports.clock.monotonicMs() + START_DELAY_MS;
  }

  get isEmpty(): boolean {
    return this.#dropped.length === 0;
  }

  add(partition: number, ranges: readonly KeyRange[]): void {
    if (this.#dropped.findLastIndex((dropped) => dropped.partition === partition) >= this.#begun) return;
    this.#dropped.push({ partition, ranges, dueMs: this.#clock.monotonicMs() + MAX_DELETION_DELAY_MS });
    this.#start();
  }

  /** Starts the postponed deletions, because other work waits for them. */
  expedite(): void {
    if (this.#dropped.every(({ dueMs }) => dueMs === 0)) return;
    for (const dropped of this.#dropped) dropped.dueMs = 0;
    this.#start();
  }

  /** Empties the deletion queue, because the partitions' key ranges have changed. No further range of it is deleted. */
  clear(): void {
    this.#dropped.splice(this.#begun);
    for (const dropped of this.#dropped) dropped.partition = undefined;
  }

  /** Whether a deletion that began before `clear` is still running. It may cover keys of any partition. */
  get hasOutdated(): boolean {
    return this.#dropped.length > 0 && this.#dropped[0]?.partition === undefined;
  }

  has(partition: number): boolean {
    return this.#dropped.some((dropped) => dropped.partition === partition);
  }

  /** Starts no further deletion. The next start of the node resumes them. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #start(): void {
    if (!this.#isRunning) void runInBackground(this.#clock, this.#run());
  }

  #resumeAfter(delayMs: number): void {
    if (!this.#isClosed) this.#timer = this.#clock.setTimer(delayMs, () => this.#start());
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    this.#timer?.cancel();
    // Defer the work: dropping key ranges commits the open log batch, which must not happen during a call from the
    // replication protocol.
    await Promise.resolve();
    try {
      while (this.#dropped.length > 0 && !this.#isClosed) {
        const delayMs = this.#delayMs();
        if (delayMs > 0) return this.#resumeAfter(Math.min(delayMs, RECHECK_MS));
        const next = this.#dropped.slice(0, this.#engine.isFull ? Infinity : MAX_AT_ONCE);
        if (this.check?.isPending() === true) {
          const due = next.flatMap((one) => (this.#isDue(one) ? [one.partition as number] : []));
          if (!(await this.check.run(due))) return this.#resumeAfter(RECHECK_MS);
        }
        if (!this.#isClosed) await this.#dropSome(next);
      }
    } catch (error) {
      const mayGoLater =
        error instanceof DiskError ||
        error instanceof DamageError ||
        (error instanceof Refusal && error.code === 'disk-full');
      if (!mayGoLater) throw error;
      this.#resumeAfter(RETRY_MS);
    } finally {
      this.#isRunning = false;
    }
  }

  /** Returns the time for which the next deletion is still postponed. It is due if that is not positive. */
  #delayMs(): number {
    if (!this.#engine.parts.compactor.hasSpareSpace) return 0;
    const { dueMs } = this.#dropped[0] as Dropped;
    return (this.#hooks.expectsMore() ? dueMs : Math.min(dueMs, this.#startDelayEndMs)) - this.#clock.monotonicMs();
  }

  async #dropSome(checked: readonly Dropped[]): Promise<void> {
    // Wait until any SSTables received from a leader have been added to the manifest.
    await this.#engine.parts.dropping.ended;
    // The queue may have grown or been replaced meanwhile.
    this.#begun = checked.filter((one, at) => one === this.#dropped[at]).length;
    const pacing = this.#pacing();
    const drops: (KeyRangeDropRequest & { readonly at: number })[] = [];
    for (const [at, dropped] of this.#dropped.slice(0, this.#begun).entries()) {
      // Skip empty key ranges. A partition has one range per database, and most databases have no keys.
      const ranges = dropped.ranges.filter((range) => new RangeScan(this.#engine, [range], true).begin(range));
      drops.push(...ranges.map((range) => ({ at, range, isDue: () => this.#isDue(dropped) })));
      if (pacing !== undefined) await pacing.pause();
      if (this.#isClosed) return;
    }
    if (drops.length > 0) this.#engine.parts.compactor.expectDrops();
    const done = drops.length === 0 ? 0 : await this.#engine.dropRanges(drops, pacing);
    for (let left = drops[done]?.at ?? this.#begun; left > 0 && !this.#isClosed; left -= 1) {
      const { partition } = this.#dropped[0] as Dropped;
      assert(this.#begun > 0, 'only a deletion that has begun is reported as done');
      // A partition is queued twice if it moved back to this node and was dropped again. Report it as deleted only when
      // its last queue entry is done.
      const isLast = this.#dropped.findLastIndex((dropped) => dropped.partition === partition) === 0;
      if (isLast && partition !== undefined) this.#hooks.onDeleted(partition);
      this.#dropped.shift();
      this.#begun -= 1;
      if (pacing !== undefined) await pacing.pause();
    }
    this.#begun = 0;
  }

  /** Returns `undefined` if the next deletion should run at full speed. */
  #pacing(): DropPacing | undefined {
    const [engine, pacer] = [this.#engine, this.#pacer];
    const isExpedited = (): boolean => this.#dropped[0]?.dueMs === 0;
    const { compactor } = engine.parts;
    if (!pacer.ringLoad().hasClients || isExpedited() || compactor.isNeeded || !compactor.hasSpareSpace)
      return undefined;
    const slices = pacer.slicesOf('cleanup');
    const pause = (): Promise<void> => {
      if (isExpedited()) return engine.pause();
      slices.end();
      return slices.next();
    };
    return { isUrgent: isExpedited, pause };
  }

  #isDue({ partition }: Dropped): boolean {
    return partition !== undefined && this.#hooks.isDropped(partition);
  }
}
