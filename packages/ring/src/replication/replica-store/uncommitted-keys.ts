/** Collects the keys that each partition changed after its last known commit. These changes are called its *tail*. */
import type { EntrySink } from '@torc/storage/commit-log/entry';
import { readBucketFromKeyPrefix, FIRST_RESERVED_BUCKET_NUMBER } from '@torc/storage/key';
import type { Partitions } from '../partitions.ts';
import { keyBytesToString } from './change-list.ts';

/**
 * For each partition, the first commit log batch that may hold changes made after the partition's last known commit.
 */
export class UncommittedBatches {
  /** The oldest log batch with uncommitted changes of any partition, or infinity if there is none. */
  readonly firstBatch: number;
  readonly #partitions: Partitions;
  readonly #firstBatches: ReadonlyMap<number, number>;

  /** `firstBatches` maps each partition that has uncommitted changes to the first log batch that may hold them. */
  constructor(partitions: Partitions, firstBatches: ReadonlyMap<number, number>) {
    this.#partitions = partitions;
    this.#firstBatches = firstBatches;
    this.firstBatch = [...firstBatches.values()].reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  }

  has(partition: number): boolean {
    return this.#firstBatches.has(partition);
  }

  /**
   * The partition of the engine key at `start`, or `undefined` if that partition's changes in `batch` are known to be
   * committed.
   */
  partitionOf(bytes: Uint8Array, start: number, batch: number): number | undefined {
    if (readBucketFromKeyPrefix(bytes, start) >= FIRST_RESERVED_BUCKET_NUMBER) return undefined;
    const partition = this.#partitions.ofKey(bytes, start);
    const firstBatch = partition === undefined ? undefined : this.#firstBatches.get(partition);
    return firstBatch !== undefined && batch >= firstBatch ? partition : undefined;
  }
}

export interface UncommittedKey {
  readonly partition: number;
  /** The engine's key, with its prefix. */
  readonly key: Uint8Array;
  /** The last log batch that changed the key. */
  batch: number;
}

export class UncommittedKeys implements EntrySink {
  readonly #tails: UncommittedBatches;
  readonly #keys = new Map<string, UncommittedKey>();
  #batch = 0;

  constructor(tails: UncommittedBatches) {
    this.#tails = tails;
  }

  /** The distinct keys, in the order in which they were first changed. */
  all(): UncommittedKey[] {
    return [...this.#keys.values()];
  }

  /** Adds a key that was changed in commit log batch `batch`, unless that change is known to be committed. */
  add(bytes: Uint8Array, batch: number, start = 0, end: number = bytes.length): void {
    const partition = this.#tails.partitionOf(bytes, start, batch);
    if (partition === undefined) return;
    const text = keyBytesToString(bytes, start, end);
    const known = this.#keys.get(text);
    if (known === undefined) this.#keys.set(text, { partition, key: bytes.slice(start, end), batch });
    else known.batch = Math.max(known.batch, batch);
  }

  batch(batch: number): void {
    this.#batch = batch;
  }

  record(_change: number, bytes: Uint8Array, keyStart: number, recordStart: number): void {
    this.add(bytes, this.#batch, keyStart, recordStart);
  }

  patch(bytes: Uint8Array, keyStart: number, patchStart: number): void {
    this.add(bytes, this.#batch, keyStart, patchStart);
  }

  copy(_change: number, bytes: Uint8Array, keyStart: number, copyStart: number): void {
    this.add(bytes, this.#batch, keyStart, copyStart);
  }

  state(): void {}
}
