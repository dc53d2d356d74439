/**
 * Saves the keys that a replica drops from its list of recently changed keys (its backlog) while another replica is
 * absent. When the absent replica returns, the leader still knows every key that it lacks, so neither side has to read
 * the whole partition.
 *
 * 1. The set has the key of every change after the log position `since` that is no longer in the backlog. Each key is
 *    stored once and without a position. A returning follower is therefore sent all of them, which may be more than it
 *    missed.
 * 2. All sets on a node share one memory budget. A set that would exceed the budget is discarded as a whole, never in
 *    part.
 */
import type { EncodedKeys, KeySet } from '../changes.ts';
import { comparePositions, type LogPosition } from '../position.ts';

export interface MissedKeysMemoryBudget {
  freeBytes: number;
}

export class KeysMissedByFollower {
  readonly since: LogPosition;
  readonly #budget: MissedKeysMemoryBudget;
  #keys: KeySet | undefined;

  constructor(since: LogPosition, keys: KeySet, budget: MissedKeysMemoryBudget) {
    this.since = since;
    this.#keys = keys;
    this.#budget = budget;
  }

  /** False once the set has exceeded the memory budget and its keys have been discarded. */
  get isComplete(): boolean {
    return this.#keys !== undefined;
  }

  get sizeBytes(): number {
    return this.#keys?.sizeBytes ?? 0;
  }

  add(keys: EncodedKeys): void {
    const before = this.sizeBytes;
    this.#keys?.add(keys);
    if (this.sizeBytes - before > Math.max(this.#budget.freeBytes, 0)) this.#keys = undefined;
    this.#budget.freeBytes -= this.sizeBytes - before;
  }

  /**
   * Returns the keys that changed after this log position and are no longer in the replica's list of recent changes.
   * The result may include keys that changed earlier. Returns undefined if the set does not have all such keys.
   */
  after(position: LogPosition): EncodedKeys[] | undefined {
    return comparePositions(this.since, position) <= 0 ? this.#keys?.lists() : undefined;
  }
}
