/**
 * A stream: a tree of entries sorted by ID, and a tree for its consumer groups (`stream-group.ts`). The bytes are
 * described in `docs/internals/formats/stream.md`.
 *
 * Invariant: no entry has an ID above `lastId`. A new entry can therefore be appended by rank, without a search.
 */
import { ByteRange } from '@torc/base/byte-range';
import { STREAM } from '@torc/base/record/value-type';
import type { Collection } from '../collection.ts';
import { TYPE_METADATA_OFFSET } from '../pages/head.ts';
import { ByteSpan } from '../pages/span.ts';
import { type EmptyCollectionTemplate, emptyCollectionTemplateOf } from '../template.ts';
import type { Cursor } from '../tree/cursor.ts';
import type { Tree } from '../tree/tree.ts';
import { addInteger64, ID_BYTES, type NumberOrBigInt64, readU64, StreamId, writeU64, ZERO_ID } from './stream-id.ts';

const ENTRIES_TREE = 0;
export const CONSUMER_GROUPS_TREE_INDEX = 1;

/** The offsets of the head's fields. The first two are adjacent, so that an append changes both with one splice. */
const LAST_ID_AT = 0;
const ADDED_AT = 16;
const MAX_DELETED_AT = 24;
const LAST_NUMBER_AT = 40;
const FIELD_BYTES = 48;

export const EMPTY_STREAM_TEMPLATE: EmptyCollectionTemplate = emptyCollectionTemplateOf(STREAM, 2, FIELD_BYTES);

/** All streams share this buffer, so its contents must not be kept across calls. */
const SCRATCH = ByteRange.of(new Uint8Array(ID_BYTES + 8));
const SCRATCH_ID = new ByteSpan(SCRATCH.bytes, 0, ID_BYTES, SCRATCH.words);
const SCRATCH_ID_AND_COUNT = new ByteSpan(SCRATCH.bytes, 0, ID_BYTES + 8, SCRATCH.words);

/** The ID of the entry at a cursor. */
export function entryIdAt(cursor: Cursor): StreamId {
  const { bytes, end } = cursor.key();
  return StreamId.read(bytes, end - ID_BYTES);
}

function keyOf(id: StreamId): ByteSpan {
  id.write(SCRATCH.bytes, 0);
  return SCRATCH_ID;
}

export class Stream {
  readonly collection: Collection;
  readonly entries: Tree;

  constructor(collection: Collection) {
    this.collection = collection;
    this.entries = collection.tree(ENTRIES_TREE);
  }

  get length(): number {
    return this.entries.count;
  }

  /** The ID of the last entry that was added, even if it has been deleted. */
  get lastId(): StreamId {
    return this.#id(LAST_ID_AT);
  }

  /** The number of entries that were ever added. */
  get entriesAdded(): NumberOrBigInt64 {
    return this.#long(ADDED_AT);
  }

  /** The greatest ID that `delete` has removed. Trimming does not change it. */
  get maxDeletedId(): StreamId {
    return this.#id(MAX_DELETED_AT);
  }

  /** The ID of the first entry, or 0-0 if there is none. */
  get firstId(): StreamId {
    return this.length === 0 ? ZERO_ID : entryIdAt(this.cursorAt(0));
  }

  cursorAt(rank: number): Cursor {
    return this.entries.cursorAt(rank);
  }

  get(id: StreamId): ByteSpan | undefined {
    return this.entries.get(keyOf(id));
  }

  /** Unlike `get`, it does not read an overflow page. */
  has(id: StreamId): boolean {
    return this.entries.cursor().find(keyOf(id));
  }

  /** The number of entries with a smaller ID. */
  countBefore(id: StreamId): number {
    return id.isZero ? 0 : this.entries.rankOf(keyOf(id));
  }

  /** The number of entries with this ID or a smaller one. */
  countThrough(id: StreamId): number {
    return id.compare(this.lastId) >= 0 ? this.length : this.countBefore(id.next() as StreamId);
  }

  /** `id` must be greater than `lastId`. */
  append(id: StreamId, entry: ByteSpan): void {
    this.entries.insertAt(this.length, keyOf(id), entry);
    this.setLast(id, addInteger64(this.entriesAdded, 1));
  }

  /** `id` must not be less than the ID of any entry. */
  setLast(id: StreamId, entriesAdded: NumberOrBigInt64): void {
    id.write(SCRATCH.bytes, 0);
    writeU64(SCRATCH.bytes, ID_BYTES, entriesAdded);
    this.collection.setField(LAST_ID_AT, SCRATCH_ID_AND_COUNT);
  }

  setMaxDeleted(id: StreamId): void {
    this.collection.setField(MAX_DELETED_AT, keyOf(id));
  }

  /** Returns whether the entry was present. */
  delete(id: StreamId): boolean {
    if (!this.entries.delete(keyOf(id))) return false;
    if (id.compare(this.maxDeletedId) > 0) this.setMaxDeleted(id);
    return true;
  }

  /** Removes `count` entries from rank `first` on. */
  removeRange(first: number, count: number): void {
    this.collection.trim(ENTRIES_TREE, first, count);
  }

  /** Returns a number for a new group or consumer. Numbers start at 1, and are never reused. */
  takeNumber(): number {
    const number = Number(this.#long(LAST_NUMBER_AT)) + 1;
    writeU64(SCRATCH.bytes, 0, number);
    this.collection.setField(LAST_NUMBER_AT, SCRATCH_ID.slice(0, 8));
    return number;
  }

  #id(offset: number): StreamId {
    const { bytes, start } = this.collection.head.fields();
    return StreamId.read(bytes, start + TYPE_METADATA_OFFSET + offset);
  }

  #long(offset: number): NumberOrBigInt64 {
    const { bytes, start } = this.collection.head.fields();
    return readU64(bytes, start + TYPE_METADATA_OFFSET + offset);
  }
}
