/**
 * Scans a snapshot while the node keeps running. The scan must return, for every key, the newest write that was durable
 * when the snapshot was taken, regardless of later writes, flushes and compactions. Keys must appear once and in order.
 */
import { compareBytes } from '@torc/base/bytes';
import type { TorcNode } from '@torc/node/node';
import { keyRangeOfBucket } from '@torc/storage/key';
import { RecordWalk } from '@torc/node/store/record-walk';
import type { Snapshot } from '@torc/storage/read/snapshot';
import type { DurableWrite } from '../checkers/key-durability.ts';
import type { RunUntilPromiseSettles } from './retry-after-disk-read.ts';

/** The versions that a snapshot must contain, by key. */
export type ExpectedSnapshotVersionsByKey = ReadonlyMap<string, DurableWrite>;

export class SnapshotScanChecker {
  readonly #snapshot: Snapshot;
  readonly #walk: RecordWalk;
  readonly #expected: ExpectedSnapshotVersionsByKey;
  readonly #seen = new Set<string>();
  readonly #problems: string[] = [];
  #begun = false;
  #ended = false;
  #last = new Uint8Array(0);

  /**
   * Takes a snapshot of the node and prepares to scan it. The callback `expected` returns the versions that the
   * snapshot must contain. It is called after the snapshot is taken, because taking a snapshot may commit or reject
   * pending writes.
   */
  constructor(node: TorcNode, expected: (takenMs: number) => ExpectedSnapshotVersionsByKey) {
    this.#snapshot = node.engine.snapshots.take();
    this.#expected = expected(node.wallMs());
    this.#walk = new RecordWalk(node.engine, this.#snapshot, keyRangeOfBucket(0));
  }

  async advance(entries: number, settle: RunUntilPromiseSettles): Promise<void> {
    for (let left = entries; left > 0 && !this.#ended; left -= 1) {
      const more = this.#begun
        ? (this.#walk.nextNow() ?? (await settle(this.#walk.next())))
        : await settle(Promise.resolve(this.#walk.begin()));
      this.#begun = true;
      if (more) this.#checkEntry();
      else this.#ended = true;
    }
  }

  /** Scans to the end, closes the snapshot, and returns the problems found. */
  async finish(settle: RunUntilPromiseSettles): Promise<readonly string[]> {
    await this.advance(Number.POSITIVE_INFINITY, settle);
    this.#snapshot.close();
    for (const [key, { attempt, mayBeForgotten }] of this.#expected) {
      if (!this.#seen.has(key) && !mayBeForgotten) {
        this.#problems.push(`a snapshot lacks ${key}, whose stamp ${attempt.stamp} was durable when it was taken`);
      }
    }
    return this.#problems;
  }

  #checkEntry(): void {
    const { bytes, start, end } = this.#walk.key;
    const whole = bytes.slice(start - 4, end);
    if (compareBytes(this.#last, 0, this.#last.length, whole, 0, whole.length) >= 0) {
      this.#problems.push('a snapshot shows keys out of order');
    }
    this.#last = whole;
    const key = String.fromCharCode(...bytes.subarray(start, end));
    this.#seen.add(key);
    const winner = this.#walk.record().siblings[0];
    const { attempt, mayBeForgotten = false } = this.#expected.get(key) ?? {};
    if (attempt === undefined) {
      this.#problems.push(`a snapshot shows ${key}, which had no durable write when the snapshot was taken`);
      return;
    }
    const value = winner === undefined || winner.tombstone ? undefined : String.fromCharCode(...winner.value);
    // Accept a tombstone in place of an expired value. Expiry converts a value into a tombstone with the same node id
    // and timestamp.
    const isSwept = value === undefined && mayBeForgotten;
    if (winner?.dot.stamp === attempt.stamp && (value === attempt.value || isSwept)) return;
    this.#problems.push(`a snapshot shows ${key} at ${winner?.dot.stamp}, not at ${attempt.stamp}`);
  }
}
