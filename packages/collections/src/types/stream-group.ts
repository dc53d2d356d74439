/**
 * A consumer group of a stream. All groups share one tree, whose keys start with a group's number and a section
 * (`docs/internals/formats/stream.md`). A group is therefore one range of the tree, and so is each of its sections.
 *
 * Invariants:
 * 1. A pending entry is listed twice: by its ID, and by its consumer and ID.
 * 2. A consumer is listed twice: by its name, and by its number. The consumer of each pending entry exists.
 */
import { allocateSlabByteRange } from '@torc/base/slab';
import { CompositeTreeKeyBuffer, readU48, writeU48 } from '../tree-key-buffer.ts';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { EMPTY_SPAN, ByteSpan } from '../pages/span.ts';
import type { Cursor } from '../tree/cursor.ts';
import type { Tree } from '../tree/tree.ts';
import { CONSUMER_GROUPS_TREE_INDEX, entryIdAt, type Stream } from './stream.ts';
import {
  addInteger64,
  ID_BYTES,
  type NumberOrBigInt64,
  MAX_ID,
  readU64,
  StreamId,
  writeU64,
  ZERO_ID,
} from './stream-id.ts';

/** The groups themselves are listed by name under this number, which no group has. */
const DIRECTORY = 0;

const NAMES = 0;
const CONSUMER_NUMBERS = 1;
const PENDING = 2;
const PENDING_BY_CONSUMER = 3;

const NUMBER_BYTES = 6;
const PREFIX_BYTES = NUMBER_BYTES + 1;
const GROUP_BYTES = NUMBER_BYTES + ID_BYTES + 8;
const CONSUMER_BYTES = NUMBER_BYTES + 8;
const PENDING_BYTES = NUMBER_BYTES + 16;

/** All groups share this buffer, so a key must not be kept across calls. */
const KEYS = new CompositeTreeKeyBuffer();

export interface Consumer {
  readonly number: number;
  readonly name: ByteSpan;
  readonly seenAtMs: number;
}

/** An entry that was delivered to a consumer, and has not been acknowledged. */
export interface PendingStreamEntry {
  readonly id: StreamId;
  /** The number of the consumer. */
  readonly owner: number;
  readonly deliveredAtMs: number;
  readonly deliveries: NumberOrBigInt64;
}

/** Consecutive ranks in the tree. They are outdated once an entry has been added or removed before them. */
export interface ConsumerOrPendingEntryRankRange {
  readonly first: number;
  readonly count: number;
}

export class StreamGroup {
  readonly stream: Stream;
  readonly name: ByteSpan;
  /** Call `save` after changing this field or the next. */
  lastDeliveredId: StreamId = ZERO_ID;
  entriesRead: NumberOrBigInt64 | undefined;
  readonly #tree: Tree;
  readonly #number: number;

  private constructor(stream: Stream, name: ByteSpan, number: number) {
    this.stream = stream;
    this.name = name;
    this.#tree = stream.collection.tree(CONSUMER_GROUPS_TREE_INDEX);
    this.#number = number;
  }

  static find(stream: Stream, name: ByteSpan): StreamGroup | undefined {
    const value = stream.collection.tree(CONSUMER_GROUPS_TREE_INDEX).get(keyOf(DIRECTORY, NAMES, name));
    return value && StreamGroup.#decode(stream, name, value);
  }

  /** Returns a new group, which exists once it has been saved. */
  static create(stream: Stream, name: ByteSpan): StreamGroup {
    return new StreamGroup(stream, name, stream.takeNumber());
  }

  static count(stream: Stream): number {
    return stream.collection.tree(CONSUMER_GROUPS_TREE_INDEX).rankOf(keyOf(DIRECTORY + 1, NAMES));
  }

  /** Returns the group with this rank in the order of names. */
  static at(stream: Stream, rank: number): StreamGroup {
    const cursor = stream.collection.tree(CONSUMER_GROUPS_TREE_INDEX).cursorAt(rank);
    return StreamGroup.#decode(stream, cursor.key().slice(PREFIX_BYTES).copy(), cursor.value());
  }

  static #decode(stream: Stream, name: ByteSpan, value: ByteSpan): StreamGroup {
    const { bytes, start } = sized(value, GROUP_BYTES);
    const group = new StreamGroup(stream, name, readU48(bytes, start));
    group.lastDeliveredId = StreamId.read(bytes, start + NUMBER_BYTES);
    const stored = readU64(bytes, start + NUMBER_BYTES + ID_BYTES);
    group.entriesRead = stored === 0 ? undefined : addInteger64(stored, -1);
    return group;
  }

  save(): void {
    const value = valueOf(this.#number, GROUP_BYTES);
    this.lastDeliveredId.write(value.bytes, value.start + NUMBER_BYTES);
    writeU64(value.bytes, value.start + NUMBER_BYTES + ID_BYTES, addInteger64(this.entriesRead ?? -1, 1));
    this.#tree.put(keyOf(DIRECTORY, NAMES, this.name), value);
  }

  /** Removes the group with its consumers and pending entries, in O(log n). */
  destroy(): void {
    this.#trim(this.#sections(NAMES, PENDING_BY_CONSUMER));
    this.#tree.delete(keyOf(DIRECTORY, NAMES, this.name));
  }

  /** The ranks of the consumers, in the order of their names. */
  consumers(): ConsumerOrPendingEntryRankRange {
    return this.#sections(NAMES, NAMES);
  }

  consumerAt(rank: number): Consumer {
    const cursor = this.cursorAt(rank);
    return decodeConsumer(cursor.key().slice(PREFIX_BYTES).copy(), cursor.value());
  }

  consumer(name: ByteSpan): Consumer | undefined {
    const value = this.#tree.get(keyOf(this.#number, NAMES, name));
    return value && decodeConsumer(name, value);
  }

  /** Returns the name of a pending entry's consumer. It is valid until the next edit. */
  ownerName({ owner }: PendingStreamEntry): ByteSpan {
    const name = this.#tree.get(this.#numberKey(CONSUMER_NUMBERS, owner));
    if (name === undefined) throw new DamagedCollectionError('the consumer of a pending entry is missing');
    return name;
  }

  /** The group must not have a consumer with this name. */
  addConsumer(name: ByteSpan, seenAtMs: number): Consumer {
    const consumer = { number: this.stream.takeNumber(), name, seenAtMs };
    this.#tree.put(this.#numberKey(CONSUMER_NUMBERS, consumer.number), name);
    this.markSeen(consumer, seenAtMs);
    return consumer;
  }

  markSeen({ number, name }: Consumer, seenAtMs: number): void {
    const value = valueOf(number, CONSUMER_BYTES);
    writeU64(value.bytes, value.start + NUMBER_BYTES, seenAtMs);
    this.#tree.put(keyOf(this.#number, NAMES, name), value);
  }

  /** Removes a consumer with its pending entries. Yields after each entry that it has to remove separately. */
  *removeConsumer(consumer: Consumer): Generator<void, void, void> {
    const own = this.pendingRanks(consumer);
    if (own.count === this.pendingRanks().count) this.#trim(this.#sections(PENDING, PENDING_BY_CONSUMER));
    else {
      // Each deletion from the list by ID lowers later ranks by one, so the consumer's next entry is at `own.first`.
      for (let left = own.count; left > 0; left -= 1) {
        this.#tree.delete(this.#pendingKey(undefined, entryIdAt(this.cursorAt(own.first))));
        yield;
      }
      this.#trim({ first: own.first - own.count, count: own.count });
    }
    this.#tree.delete(this.#numberKey(CONSUMER_NUMBERS, consumer.number));
    this.#tree.delete(keyOf(this.#number, NAMES, consumer.name));
  }

  /** The ranks of the pending entries of the group, or of one consumer, with IDs from `from` to `to` inclusive. */
  pendingRanks(consumer?: Consumer, from: StreamId = ZERO_ID, to: StreamId = MAX_ID): ConsumerOrPendingEntryRankRange {
    const first = this.#tree.rankOf(this.#pendingKey(consumer?.number, from));
    const cursor = this.#tree.cursor();
    const isPresent = cursor.find(this.#pendingKey(consumer?.number, to));
    return { first, count: Math.max(0, cursor.rank() + Number(isPresent) - first) };
  }

  cursorAt(rank: number): Cursor {
    return this.#tree.cursorAt(rank);
  }

  /** Returns the pending entry at a cursor, which may be in either of the two lists. */
  pendingAt(cursor: Cursor): PendingStreamEntry {
    const id = entryIdAt(cursor);
    const value = cursor.value();
    const pending = value.length > 0 ? decodePending(id, value) : this.pending(id);
    if (pending === undefined) throw new DamagedCollectionError('a pending entry is listed only by its consumer');
    return pending;
  }

  pending(id: StreamId): PendingStreamEntry | undefined {
    const value = this.#tree.get(this.#pendingKey(undefined, id));
    return value && decodePending(id, value);
  }

  /** Returns the pending entry with the smallest ID that is at least `from`. */
  pendingFrom(from: StreamId): PendingStreamEntry | undefined {
    const cursor = this.#tree.cursor();
    const key = this.#pendingKey(undefined, from);
    const isInSection = cursor.seek(key) && cursor.key().slice(0, PREFIX_BYTES).equals(key.slice(0, PREFIX_BYTES));
    return isInSection ? this.pendingAt(cursor) : undefined;
  }

  /** Adds or replaces a pending entry. It may have belonged to another consumer. */
  setPending({ id, owner, deliveredAtMs, deliveries }: PendingStreamEntry): void {
    const value = valueOf(owner, PENDING_BYTES);
    writeU64(value.bytes, value.start + NUMBER_BYTES, deliveredAtMs);
    writeU64(value.bytes, value.start + NUMBER_BYTES + 8, deliveries);
    const cursor = this.#tree.cursor();
    const key = this.#pendingKey(undefined, id);
    const former = cursor.find(key) ? decodePending(id, cursor.value()).owner : undefined;
    if (former === undefined) cursor.insert(key, value);
    else cursor.replace(value);
    if (former === owner) return;
    if (former !== undefined) this.#tree.delete(this.#pendingKey(former, id));
    this.#tree.put(this.#pendingKey(owner, id), EMPTY_SPAN);
  }

  /** Returns whether the entry was pending. */
  removePending(id: StreamId): boolean {
    const cursor = this.#tree.cursor();
    if (!cursor.find(this.#pendingKey(undefined, id))) return false;
    const { owner } = decodePending(id, cursor.value());
    cursor.remove();
    this.#tree.delete(this.#pendingKey(owner, id));
    return true;
  }

  #sections(firstSection: number, lastSection: number): ConsumerOrPendingEntryRankRange {
    const first = this.#tree.rankOf(keyOf(this.#number, firstSection));
    return { first, count: this.#tree.rankOf(keyOf(this.#number, lastSection + 1)) - first };
  }

  #trim({ first, count }: ConsumerOrPendingEntryRankRange): void {
    this.stream.collection.trim(CONSUMER_GROUPS_TREE_INDEX, first, count);
  }

  /** Returns a key with a consumer's number, and with `spareBytes` at its end for the caller to fill. */
  #numberKey(section: number, consumer: number, spareBytes = 0): ByteSpan {
    const key = keyOf(this.#number, section, EMPTY_SPAN, NUMBER_BYTES + spareBytes);
    writeU48(key.bytes, PREFIX_BYTES, consumer);
    return key;
  }

  #pendingKey(owner: number | undefined, id: StreamId): ByteSpan {
    const key =
      owner === undefined
        ? keyOf(this.#number, PENDING, EMPTY_SPAN, ID_BYTES)
        : this.#numberKey(PENDING_BY_CONSUMER, owner, ID_BYTES);
    id.write(key.bytes, key.end - ID_BYTES);
    return key;
  }
}

function keyOf(group: number, section: number, name: ByteSpan = EMPTY_SPAN, spareBytes = 0): ByteSpan {
  const key = KEYS.keyOf(PREFIX_BYTES + spareBytes, name);
  writeU48(key.bytes, 0, group);
  key.bytes[NUMBER_BYTES] = section;
  return key;
}

/** Returns a value that starts with `number`. The caller fills the rest. */
function valueOf(number: number, sizeBytes: number): ByteSpan {
  const { bytes, words, start, end } = allocateSlabByteRange(sizeBytes);
  writeU48(bytes, start, number);
  return new ByteSpan(bytes, start, end, words);
}

function decodeConsumer(name: ByteSpan, value: ByteSpan): Consumer {
  const { bytes, start } = sized(value, CONSUMER_BYTES);
  return { number: readU48(bytes, start), name, seenAtMs: Number(readU64(bytes, start + NUMBER_BYTES)) };
}

function decodePending(id: StreamId, value: ByteSpan): PendingStreamEntry {
  const { bytes, start } = sized(value, PENDING_BYTES);
  const deliveredAtMs = Number(readU64(bytes, start + NUMBER_BYTES));
  return { id, owner: readU48(bytes, start), deliveredAtMs, deliveries: readU64(bytes, start + NUMBER_BYTES + 8) };
}

function sized(value: ByteSpan, sizeBytes: number): ByteSpan {
  if (value.length !== sizeBytes) throw new DamagedCollectionError('a consumer group has a value of the wrong size');
  return value;
}
