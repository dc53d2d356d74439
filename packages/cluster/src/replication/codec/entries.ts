/**
 * The entries of a frame, as bytes from the leader's command to the follower's log. A node moves a hundred thousand a
 * second, and an object for each cost more than storing it.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32, writeU32 } from '@torc/base/bytes';
import { type ChangeRange, type Changes, changesIn, rangeOf } from '../changes.ts';

export interface Entries {
  /** For each entry two u32: its partition, and where its changes end. */
  readonly index: Uint8Array;
  /** Of all entries, one behind the other. */
  readonly changes: Changes;
}

/** The changes of one command. */
export interface Entry {
  readonly partition: number;
  readonly changes: Changes;
}

export const INDEX_BYTES = 8;
export const NO_ENTRIES: Entries = { index: new Uint8Array(0), changes: new Uint8Array(0) };

const NO_RANGE = rangeOf(NO_ENTRIES.changes);

/** A writer that has grown beyond this is not used again. */
const KEEP_BYTES = 2 * 1024 * 1024;

export class EntriesWriter {
  readonly #index = new ByteWriter();
  #changes = new ByteWriter();
  /** Where the entries begin that were not taken yet. */
  #indexAt = 0;
  #changesAt = 0;
  /** The newest changes, not copied yet. Those of a turn follow each other in the log's batch, and are one range. */
  readonly #run = { ...NO_RANGE };

  get isEmpty(): boolean {
    return this.#index.end === this.#indexAt;
  }

  /** The bytes stay as they are until the entries were taken and used. */
  add(partition: number, { words, start, end }: ChangeRange): void {
    const run = this.#run;
    if (words !== run.words || start !== run.end) {
      if (run.end > run.start) this.#changes.raw(changesIn(run));
      run.words = words;
      run.start = start;
    }
    run.end = end;
    const at = this.#index.grow(INDEX_BYTES);
    writeU32(this.#index.bytes, at, partition);
    writeU32(this.#index.bytes, at + 4, this.#changes.end - this.#changesAt + end - run.start);
  }

  /** The entries since the last call, in place. */
  take(): Entries {
    if (this.isEmpty) return NO_ENTRIES;
    const index = this.#index.bytes.subarray(this.#indexAt, this.#index.end);
    let changes = changesIn(this.#run);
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

  /** Of the entries that were not taken yet. */
  remove(partition: number): void {
    const [indexAt, changesAt] = [this.#indexAt, this.#changesAt];
    const kept = unpack(this.take()).filter((entry) => entry.partition !== partition);
    this.#goBack(indexAt, changesAt);
    // Copies, since the next entries write over the memory that these are in.
    const copies = kept.map((entry) => ({ ...entry, changes: entry.changes.slice() }));
    for (const entry of copies) this.add(entry.partition, rangeOf(entry.changes));
  }

  /** All entries were taken, and the next `add` may write over them. */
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

/** As objects, off the hot path. */
export function unpack({ index, changes }: Entries): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0, start = 0; at < index.length; at += INDEX_BYTES) {
    const end = readU32(index, at + 4);
    entries.push({ partition: readU32(index, at), changes: changes.subarray(start, end) });
    start = end;
  }
  return entries;
}

export function pack(entries: readonly Entry[]): Entries {
  const writer = new EntriesWriter();
  for (const { partition, changes } of entries) writer.add(partition, rangeOf(changes));
  return writer.take();
}
