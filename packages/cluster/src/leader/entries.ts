/**
 * The entries of a frame, as bytes from the leader's command to the follower's log. A node moves a hundred thousand a
 * second, and an object for each cost more than storing it.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32 } from '@torc/base/bytes';
import type { Changes } from './changes.ts';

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

/** A writer that has grown beyond this is not used again. */
const KEEP_BYTES = 2 * 1024 * 1024;

export class EntriesWriter {
  readonly #index = new ByteWriter();
  #changes = new ByteWriter();
  /** Where the entries begin that were not taken yet. */
  #indexAt = 0;
  #changesAt = 0;

  get isEmpty(): boolean {
    return this.#index.end === this.#indexAt;
  }

  add(partition: number, changes: Changes): void {
    this.#changes.raw(changes);
    this.#index.u32(partition);
    this.#index.u32(this.#changes.end - this.#changesAt);
  }

  /** The entries since the last call, in place. */
  take(): Entries {
    if (this.isEmpty) return NO_ENTRIES;
    const index = this.#index.bytes.subarray(this.#indexAt, this.#index.end);
    const changes = this.#changes.bytes.subarray(this.#changesAt, this.#changes.end);
    this.#indexAt = this.#index.end;
    this.#changesAt = this.#changes.end;
    return { index, changes };
  }

  /** Of the entries that were not taken yet. */
  remove(partition: number): void {
    const [indexAt, changesAt] = [this.#indexAt, this.#changesAt];
    const kept = unpack(this.take()).filter((entry) => entry.partition !== partition);
    this.#goBack(indexAt, changesAt);
    for (const entry of kept) this.add(entry.partition, entry.changes);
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
  for (const { partition, changes } of entries) writer.add(partition, changes);
  return writer.take();
}
