/**
 * The followers that a comparison found to differ from this node, for `torc status`. An entry stays until a later
 * comparison clears it. Entries are kept only in memory, at most one per partition and follower.
 */
import type { PartitionsToCompare } from './replica-parts.ts';

export class KnownDivergedFollowers {
  readonly #self: number;
  readonly #partitions: () => PartitionsToCompare;
  readonly #followers = new Map<number, Set<number>>();
  /** The base-2 logarithm of the partition count when the entries were made, for detecting a split. */
  #bits = 0;

  constructor(self: number, partitions: () => PartitionsToCompare) {
    this.#self = self;
    this.#partitions = partitions;
  }

  /** Maps each follower's node id to the number of partitions in which its replica differs from this node's. */
  get counts(): ReadonlyMap<number, number> {
    this.#dropOutdated();
    const counts = new Map<number, number>();
    for (const followers of this.#followers.values()) {
      for (const follower of followers) counts.set(follower, (counts.get(follower) ?? 0) + 1);
    }
    return counts;
  }

  has(partition: number): boolean {
    this.#dropOutdated();
    return this.#followers.has(partition);
  }

  add(partition: number, follower: number): void {
    this.#dropOutdated();
    this.#followers.set(partition, (this.#followers.get(partition) ?? new Set<number>()).add(follower));
  }

  remove(partition: number, follower: number): void {
    const followers = this.#followers.get(partition);
    if (followers?.delete(follower) === true && followers.size === 0) this.#followers.delete(partition);
  }

  /** Call when another node leads the partition and compares its replicas. That node now reports any difference. */
  forget(partition: number): void {
    this.#followers.delete(partition);
  }

  /**
   * Forgets recorded differences that no longer apply: those where the leader's or the follower's replica has moved to
   * another node, and all of them after a partition split.
   */
  #dropOutdated(): void {
    const partitions = this.#partitions();
    if (partitions.bits !== this.#bits) this.#followers.clear();
    this.#bits = partitions.bits;
    for (const [partition, followers] of this.#followers) {
      const replicas = partitions.countedOf(partition);
      for (const follower of followers) {
        if (!replicas.includes(this.#self) || !replicas.includes(follower)) this.remove(partition, follower);
      }
    }
  }
}
