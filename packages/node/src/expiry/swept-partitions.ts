/**
 * Tracks the partitions that background expiry covers. The expiry index reports each expired key only once, so a
 * partition must be searched again if any of its keys was reported while this node could not delete it.
 */
import { FIRST_RESERVED_BUCKET_NUMBER, type KeyRange } from '@torc/storage/key';
import type { WriteScope } from '../store/background-writer.ts';

const POSITIONS = 2 ** 32;

export class SweptPartitions {
  /** The partitions in which this node runs commands, and has deleted every key that was reported so far. */
  #swept = new Set<number>();
  /** The layout to which the numbers in `#swept` refer. */
  #layout = '';

  /** Call before each round. Returns the key ranges that this node has become responsible for since the last call. */
  refresh(scope: WriteScope): readonly KeyRange[] {
    if (!scope.isReplicated) return [];
    const { partitions } = scope;
    const layout = [partitions.bits, ...partitions.databases.map((db) => partitions.at(db, 0))].join();
    const before = layout === this.#layout ? this.#swept : new Set();
    const led = Array.from(partitions.all(), ({ partition }) => partition).filter((one) => scope.runsCommands(one));
    this.#swept = new Set(led);
    this.#layout = layout;
    return led.filter((partition) => !before.has(partition)).flatMap((partition) => partitions.rangesOf(partition));
  }

  /** The filter for the engine's search for expired keys. See `ExpiredKeyQuery.owns`. */
  owns({ isReplicated, partitions }: WriteScope, firstPrefix: number, lastPrefix: number): boolean {
    const db = Math.floor(firstPrefix / POSITIONS);
    if (!isReplicated) return db < FIRST_RESERVED_BUCKET_NUMBER;
    if (db !== Math.floor(lastPrefix / POSITIONS)) return true;
    const first = partitions.at(db, firstPrefix % POSITIONS);
    return first !== partitions.at(db, lastPrefix % POSITIONS) || (first !== undefined && this.#swept.has(first));
  }

  /** Call when a reported key was not deleted because this node could not write to its partition. */
  markMissed(partition: number): void {
    this.#swept.delete(partition);
  }
}
