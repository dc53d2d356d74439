/**
 * Partitions that this node has no replica of any more: their records leave the tables. A partition that comes back
 * before its turn keeps what is there, and its leader replaces it.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { KeyRange } from '@torc/storage/key';
import { runAside } from '@torc/storage/run-aside';
import type { Engine } from '@torc/storage/engine';
import { RangeScan } from './record-scan.ts';

const RETRY_MS = 5000;
/** So many partitions share one flush, which takes up to a second under load. */
const MOST_AT_ONCE = 16;

interface Dropped {
  /** Undefined: partitions have doubled since, and its halves stand behind it. */
  partition: number | undefined;
  readonly ranges: readonly KeyRange[];
}

export interface DroppedHooks {
  /** False: it came back, or the disk still has the mark of a copy, which must not outlive its records. */
  isDropped(partition: number): boolean;
  /** Nothing of it is left, unless it came back. */
  isGone(partition: number): void;
}

export class DroppedPartitions {
  readonly #engine: Engine;
  readonly #clock: Clock;
  readonly #hooks: DroppedHooks;
  readonly #dropped: Dropped[] = [];
  /** So many of the first are being dropped. */
  #begun = 0;
  #isRunning = false;

  constructor(engine: Engine, clock: Clock, hooks: DroppedHooks) {
    this.#engine = engine;
    this.#clock = clock;
    this.#hooks = hooks;
  }

  add(partition: number, ranges: readonly KeyRange[]): void {
    if (this.#dropped.findLastIndex((dropped) => dropped.partition === partition) >= this.#begun) return;
    this.#dropped.push({ partition, ranges });
    if (!this.#isRunning) void runAside(this.#clock, this.#run());
  }

  /** Partitions have other numbers from now on. A drop that is under way goes to its end. */
  clear(): void {
    this.#dropped.splice(this.#begun);
    for (const dropped of this.#dropped) dropped.partition = undefined;
  }

  has(partition: number): boolean {
    return this.#dropped.some((dropped) => dropped.partition === partition);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // Not from within this call: a drop commits what is open.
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
        if (!this.#isRunning) void runAside(this.#clock, this.#run());
      });
    } finally {
      this.#isRunning = false;
    }
  }

  async #dropSome(): Promise<void> {
    // Tables that came for a copy may be on their way into the manifest.
    await this.#engine.parts.dropping.ended;
    this.#begun = Math.min(this.#dropped.length, MOST_AT_ONCE);
    const drops = this.#dropped.slice(0, this.#begun).flatMap((dropped, at) =>
      dropped.ranges
        // Most buckets have nothing there.
        .filter((range) => new RangeScan(this.#engine, [range], true).begin(range))
        .map((range) => ({ at, range, isDue: () => this.#isDue(dropped) })),
    );
    if (drops.length > 0) this.#engine.parts.compactor.expectDrops();
    const done = drops.length === 0 ? 0 : await this.#engine.dropRanges(drops);
    for (let left = drops[done]?.at ?? this.#begun; left > 0; left -= 1) {
      const { partition } = this.#dropped[0] as Dropped;
      // It may have come back and gone once more.
      const isLast = this.#dropped.findLastIndex((dropped) => dropped.partition === partition) === 0;
      if (isLast && partition !== undefined) this.#hooks.isGone(partition);
      this.#dropped.shift();
    }
    this.#begun = 0;
  }

  #isDue({ partition }: Dropped): boolean {
    return partition !== undefined && this.#hooks.isDropped(partition);
  }
}
