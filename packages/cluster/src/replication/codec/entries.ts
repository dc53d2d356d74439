/**
 * The entries of an append. They stay in encoded form all the way from the command on the leader to the follower's log:
 * at 100,000 entries a second, allocating an object for each would cost more than storing it.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32, writeU32 } from '@torc/base/bytes';
import {
  type RecordChangesByteRange,
  type EncodedRecordChanges,
  recordChangesInByteRange,
  byteRangeOfRecordChanges,
} from '../changes.ts';

export interface PackedLogEntries {
  /** Two u32 per entry: its partition, and the end offset of its changes. */
  readonly index: Uint8Array;
  /** The changes of all entries, concatenated. */
  readonly changes: EncodedRecordChanges;
}

/** The changes of one command. */
export interface Entry {
  readonly partition: number;
  readonly changes: EncodedRecordChanges;
}

export const PACKED_INDEX_BYTES_PER_ENTRY = 8;
export const NO_LOG_ENTRIES: PackedLogEntries = { index: new Uint8Array(0), changes: new Uint8Array(0) };

const NO_RANGE = byteRangeOfRecordChanges(NO_LOG_ENTRIES.changes);

/** A buffer that has grown beyond this size is not reused. */
const KEEP_BYTES = 2 * 1024 * 1024;

export class EntriesWriter {
  readonly #index = new ByteWriter();
  #changes = new ByteWriter();
  /**
   * The offset in `#index` of the first entry that `take` has not returned yet. `#changesAt` is that entry's offset in
   * `#changes`.
   */
  #indexAt = 0;
  #changesAt = 0;
  /**
   * The byte range of the most recently added writes, which have not been copied into this object's buffer yet. Writes
   * made in one event-loop turn are usually adjacent in the commit log's buffer, so waiting lets them be copied in one
   * operation.
   */
  readonly #run = { ...NO_RANGE };

  get isEmpty(): boolean {
    return this.#index.end === this.#indexAt;
  }

  /** The caller must leave the bytes unchanged until the entries have been taken and sent. */
  add(partition: number, { words, start, end }: RecordChangesByteRange): void {
    const run = this.#run;
    if (words !== run.words || start !== run.end) {
      if (run.end > run.start) this.#changes.raw(recordChangesInByteRange(run));
      run.words = words;
      run.start = start;
    }
    run.end = end;
    const at = this.#index.grow(PACKED_INDEX_BYTES_PER_ENTRY);
    writeU32(this.#index.bytes, at, partition);
    writeU32(this.#index.bytes, at + 4, this.#changes.end - this.#changesAt + end - run.start);
  }

  /** Returns the entries added since the last call. The result refers to the underlying buffers and is not a copy. */
  take(): PackedLogEntries {
    if (this.isEmpty) return NO_LOG_ENTRIES;
    const index = this.#index.bytes.subarray(this.#indexAt, this.#index.end);
    let changes = recordChangesInByteRange(this.#run);
    if (this.#changes.end > this.#changesAt) {
      this.#changes.raw(changes);
      changes = this.#changes.bytes.subarray(this.#changesAt, this.#changes.end);
    }
    this.#run.start = this.#run.end;
    this.#run.words = NO_RANGE.words;
    this.#indexAt = this.#index.end;
    this.#changesAt = this.#changes.end;
    return { index, changes };
  }

  /** Removes a partition's entries from those not yet taken. */
  remove(partition: number): void {
    const [indexAt, changesAt] = [this.#indexAt, this.#changesAt];
    const kept = unpackEntries(this.take()).filter((entry) => entry.partition !== partition);
    this.#goBack(indexAt, changesAt);
    // Copy the remaining entries before adding them again, because `add` overwrites the buffer that they point into.
    const cloned = kept.map((entry) => ({ ...entry, changes: entry.changes.slice() }));
    for (const entry of cloned) this.add(entry.partition, byteRangeOfRecordChanges(entry.changes));
  }

  /** Call when all entries have been sent. The next `add` overwrites them. */
  rewind(): void {
    if (this.#changes.end > KEEP_BYTES) this.#changes = new ByteWriter();
    this.#goBack(0, 0);
  }

  #goBack(indexAt: number, changesAt: number): void {
    this.#index.end = indexAt;
    this.#indexAt = indexAt;
    this.#changes.end = changesAt;
    this.#changesAt = changesAt;
  }
}

/** Decodes the entries into one object each. Too slow for the hot path. */
export function unpackEntries({ index, changes }: PackedLogEntries): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0, start = 0; at < index.length; at += PACKED_INDEX_BYTES_PER_ENTRY) {
    const end = readU32(index, at + 4);
    entries.push({ partition: readU32(index, at), changes: changes.subarray(start, end) });
    start = end;
  }
  return entries;
}

/** Returns the partition of the entry that contains this offset of `changes`. */
export function partitionOfEntryAt({ index }: PackedLogEntries, offset: number): number {
  let at = 0;
  while (readU32(index, at + 4) <= offset) at += PACKED_INDEX_BYTES_PER_ENTRY;
  return readU32(index, at);
}

export function packEntries(entries: readonly Entry[]): PackedLogEntries {
  const writer = new EntriesWriter();
  for (const { partition, changes } of entries) writer.add(partition, byteRangeOfRecordChanges(changes));
  return writer.take();
}
