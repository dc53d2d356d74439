/**
 * Consecutive entries of a snapshot, with their digests. The memory of the entries comes from a pool, because fresh
 * memory for every batch costs more than filling it.
 */
import type { BufferPool } from '@torc/base/buffer-pool';
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes, dataViewOf } from '@torc/base/bytes';
import { type CompressedBlock, packBlocks } from './block.ts';
import { contentHash, EntryDigestListWriter, HASH_RING_POSITION_COUNT } from './digest-list.ts';
import { isLastBackupEntryOfKey, writeEntryHeader } from './entry.ts';

export const BACKUP_BATCH_BYTES: number = 512 * 1024;

/** The key to which an entry belongs. */
export interface BackupKeyLocation {
  readonly db: number;
  readonly position: number;
  /** The `keyHash`. */
  readonly hash: number;
}

/** The reply of TORC.BACKUP DIGESTS. `keys` has a count for each database that has any. */
export type BackupDigestsReply = [
  digests: Uint8Array,
  entryCount: number,
  sizeBytes: number,
  isLast: 0 | 1,
  keys: [db: number, count: number][],
];

export class BackupEntryBatch {
  isLast = false;
  readonly #pool: BufferPool;
  readonly #memory: Uint8Array;
  readonly #entries: ByteWriter;
  #words: DataView;
  readonly #digests = new EntryDigestListWriter();
  /** The offset at which each entry ends. */
  readonly #ends: number[] = [];
  readonly #keys: [db: number, count: number][] = [];
  #isReleased = false;

  constructor(pool: BufferPool) {
    this.#pool = pool;
    this.#memory = pool.take(BACKUP_BATCH_BYTES);
    this.#entries = new ByteWriter(this.#memory);
    this.#words = dataViewOf(this.#memory);
  }

  get sizeBytes(): number {
    return this.#entries.end;
  }

  /** Begins an entry. `append` must then supply its key and its value, and `end` completes it. */
  begin(kind: number, db: number, number: number, keyBytes: number, valueBytes: number): void {
    writeEntryHeader(this.#entries, kind, db, number, keyBytes, valueBytes);
  }

  append(bytes: Uint8Array, start: number, end: number): void {
    const at = this.#entries.grow(end - start);
    copyBytes(bytes, start, end, this.#entries.bytes, at);
  }

  /** `version` is a hash of the identity of the write that stored the entry. */
  end({ db, position, hash }: BackupKeyLocation, version: number): void {
    const { bytes, end } = this.#entries;
    const start = this.#ends.at(-1) ?? 0;
    const isKey = isLastBackupEntryOfKey(bytes[start] as number);
    this.#ends.push(end);
    if (bytes !== this.#memory) this.#words = dataViewOf(bytes);
    this.#digests.add(
      db * HASH_RING_POSITION_COUNT + position,
      contentHash(this.#words, start, end, hash),
      version ^ hash,
    );
    if (!isKey) return;
    const counted = this.#keys.at(-1);
    if (counted?.[0] === db) counted[1] += 1;
    else this.#keys.push([db, 1]);
  }

  summary(): BackupDigestsReply {
    return [this.#digests.list(), this.#ends.length, this.sizeBytes, this.isLast ? 1 : 0, this.#keys];
  }

  /**
   * Compresses the entries whose bits are set in `mask`, or all of them. Entry 0 has the lowest bit of the first byte.
   * The result must be used at once, because its memory returns to the pool. After `release` it is `undefined`.
   */
  pack(mask?: Uint8Array): CompressedBlock[] | undefined {
    if (this.#isReleased) return undefined;
    const room = this.#pool.take(BACKUP_BATCH_BYTES);
    const blocks = packBlocks(mask === undefined ? this.#entries.written : this.#selected(mask), room);
    this.#pool.give(room);
    return blocks;
  }

  release(): void {
    if (!this.#isReleased) this.#pool.give(this.#memory);
    this.#isReleased = true;
  }

  #selected(mask: Uint8Array): Uint8Array {
    const all = this.#entries.written;
    const selected = new ByteWriter();
    let start = 0;
    for (const [index, end] of this.#ends.entries()) {
      if (((mask[index >> 3] ?? 0) & (1 << (index & 7))) !== 0) selected.raw(all.subarray(start, end));
      start = end;
    }
    return selected.written;
  }
}
