/**
 * Partitions that this node has no replica of any more: their records leave the tables, one range after the other. A partition that comes back before its turn keeps what
 * is there, and its leader replaces it.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { KeyRange } from '@torc/storage/key';
import { runAside } from '@torc/storage/run-aside';
import type { Engine } from '@torc/storage/engine';
import { RangeScan } from './record-scan.ts';

const RETRY_MS = 5000;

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
  #isRunning = false;

  constructor(engine: Engine, clock: Clock, hooks: DroppedHooks) {
    this.#engine = engine;
    this.#clock = clock;
    this.#hooks = hooks;
  }

  add(partition: number, ranges: readonly KeyRange[]): void {
    if (this.#dropped.findLastIndex((dropped) => dropped.partition === partition) > 0) return;
    this.#dropped.push({ partition, ranges });
    if (!this.#isRunning) void runAside(this.#clock, this.#run());
  }

  /** Partitions have other numbers from now on. A drop that is under way goes to its end. */
  clear(): void {
    this.#dropped.splice(1);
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
      for (let next = this.#dropped[0]; next !== undefined; next = this.#dropped[0]) {
        for (const range of next.ranges) await this.#drop(next, range);
        // It may have come back and gone once more.
        const isLast = this.#dropped.findLast(({ partition }) => partition === next?.partition) === next;
        if (isLast && next.partition !== undefined) this.#hooks.isGone(next.partition);
        this.#dropped.shift();
      }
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

  async #drop(dropped: Dropped, range: KeyRange): Promise<void> {
    // Tables that came for the copy may be on their way into the manifest.
    await this.#engine.parts.dropping.ended;
    // Most buckets have nothing there, and each drop costs a flush.
    const isEmpty = !new RangeScan(this.#engine, [range], true).begin(range);
    const isDue = (): boolean => dropped.partition !== undefined && this.#hooks.isDropped(dropped.partition);
    if (!isEmpty) await this.#engine.dropRange(range, isDue);
  }
}
