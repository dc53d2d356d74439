/**
 * Reads and writes the records of the internal database that holds this node's replication state. That database is
 * never replicated.
 *
 * Each record is overwritten in place. The records of replication streams and hinted writes are short-lived. If each
 * had a unique key, each would leave a tombstone behind. They are therefore stored under numbered keys that are reused,
 * which the code calls *places*.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes, copyBytes, dataViewOf, readU32BigEndian, writeU32, writeU32BigEndian } from '@torc/base/bytes';
import { DamageError, fallbackOn } from '@torc/base/errors';
import { encodeRecord } from '@torc/base/record/codec';
import { winningSiblingIsTombstone, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import { ByteWriter } from '@torc/base/byte-writer';
import { ABSENT_RECORD_VERSION_DOT } from '@torc/storage/absent-record';
import type { Engine } from '@torc/storage/engine';
import {
  readBucketFromKeyPrefix,
  EngineKey,
  FIRST_RESERVED_BUCKET_NUMBER,
  KEY_PREFIX_BYTES,
  writeKeyPrefix,
  keyRangeOfBucket,
} from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '@torc/node/node-parts';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import type { PersistentPartitionId } from '../partitions.ts';
import { keyBytesToString } from './change-list.ts';
import { forEachRecordSync } from './record-scan.ts';

export const REPLICATION_STATE_BUCKET: number = FIRST_RESERVED_BUCKET_NUMBER;

/** The first byte of a key, which identifies the kind of record. */
const PARTITION = 0x70;
const QUIET = 0x71;
const WITNESS = 0x77;
const TAIL_SPAN = 0x61;
const BOOKMARK = 0x62;
const PLACES = { stream: 0x73, hint: 0x68, tail: 0x74 } as const;

export type StreamHintOrTailRecordKind = keyof typeof PLACES;

/**
 * A replication state record that was read at startup. Its key and value are copied out of the storage engine's memory.
 */
export interface LoadedStateRecord {
  readonly kind: StreamHintOrTailRecordKind | 'tail-span' | PersistentPartitionId;
  readonly key: EngineKey;
  readonly value: Uint8Array;
}

/**
 * The encoded record header that precedes the value in every replication state record. It is the same for all of them
 * except for the value's length.
 */
const HEAD: Uint8Array = encodeRecord({
  vector: [
    {
      actor: ABSENT_RECORD_VERSION_DOT.actor,
      since: ABSENT_RECORD_VERSION_DOT.stamp,
      upto: ABSENT_RECORD_VERSION_DOT.stamp,
    },
  ],
  siblings: [{ dot: ABSENT_RECORD_VERSION_DOT, value: new Uint8Array(0) }],
}).slice();

/** The byte offset, within an encoded record, of the field that holds the value's length. */
const VALUE_BYTES_AT = 8;

export class ReplicationStateRecords {
  readonly #engine: Engine;
  readonly #putter: LocalRecordOverwriter;
  readonly #writer = new ByteWriter();
  readonly #entryKey = new EngineKey();
  readonly #keyNumbers: Readonly<Record<StreamHintOrTailRecordKind, KeyNumbers>> = {
    stream: new KeyNumbers(),
    hint: new KeyNumbers(),
    tail: new KeyNumbers(),
  };

  constructor(engine: Engine, putter: LocalRecordOverwriter) {
    this.#engine = engine;
    this.#putter = putter;
  }

  /** Reads all records, blocking on the disk. */
  load(): LoadedStateRecord[] {
    const found: LoadedStateRecord[] = [];
    forEachRecordSync(this.#engine, [keyRangeOfBucket(REPLICATION_STATE_BUCKET)], (at) => {
      const { recordBytes, recordStart, recordEnd } = at;
      if (winningSiblingIsTombstone(recordBytes, recordStart)) return;
      const bytes = at.keyBytes.slice(at.keyStart + KEY_PREFIX_BYTES, at.keyEnd);
      const kind = this.#kindOf(bytes);
      // Skip the kinds of record that are not loaded here. The log position ranges saved at shutdown are looked up by
      // key when needed. The periodic records of replication positions are read from the commit log. Unknown kinds,
      // which a later release may have written, are ignored.
      if (kind === undefined) return;
      const value = recordBytes.slice(winningSiblingValueOffset(recordBytes, recordStart), recordEnd);
      found.push({ kind, key: keyAt(bytes), value });
    });
    return found;
  }

  #kindOf(bytes: Uint8Array): LoadedStateRecord['kind'] | undefined {
    if (bytes[0] === TAIL_SPAN) return 'tail-span';
    if (bytes[0] === PARTITION) return nameIn(bytes);
    const kind = (Object.keys(PLACES) as StreamHintOrTailRecordKind[]).find((one) => PLACES[one] === bytes[0]);
    if (kind !== undefined) this.#keyNumbers[kind].found(readU32BigEndian(bytes, 1));
    return kind;
  }

  partitionKey(name: PersistentPartitionId): EngineKey {
    return namedKey(PARTITION, name);
  }

  unchangedRangeKey(name: PersistentPartitionId): EngineKey {
    return namedKey(QUIET, name);
  }

  witnessKey(name: PersistentPartitionId): EngineKey {
    return namedKey(WITNESS, name);
  }

  tailSpanKey(): EngineKey {
    return keyAt(Uint8Array.of(TAIL_SPAN));
  }

  bookmarkKey(): EngineKey {
    return keyAt(Uint8Array.of(BOOKMARK));
  }

  /** Allocates an unused numbered key for a stream or hint record. */
  place(kind: StreamHintOrTailRecordKind): EngineKey {
    const bytes = new Uint8Array(5);
    bytes[0] = PLACES[kind];
    writeU32BigEndian(bytes, 1, this.#keyNumbers[kind].take());
    return keyAt(bytes);
  }

  /** Encodes the record behind its key, as in a log entry, so that the engine can overwrite it without a read. */
  put(key: EngineKey, write: (writer: ByteWriter) => void): void {
    const writer = this.#writer;
    const keyEnd = KEY_PREFIX_BYTES + key.end - key.start;
    writer.end = 0;
    writer.grow(keyEnd);
    writeKeyPrefix(writer.bytes, 0, key.bucket, key.position);
    copyBytes(key.bytes, key.start, key.end, writer.bytes, KEY_PREFIX_BYTES);
    writer.raw(HEAD);
    write(writer);
    const { bytes, end } = writer;
    writeU32(bytes, keyEnd + VALUE_BYTES_AT, end - keyEnd - HEAD.length);
    const entryKey = this.#entryKey.pointAtEncoded(bytes, 0, keyEnd);
    this.#engine.withLoaded(() => this.#putter.put(entryKey, bytes, keyEnd, end));
  }

  /** Returns a writer for a record that changes with most log batches, and whose value has at most `maxBytes`. */
  rewriterOf(key: EngineKey, maxBytes: number): StateRecordRewriter {
    return new StateRecordRewriter(this.#engine, this.#putter, key, maxBytes);
  }

  /** Whether the record exists and its value is empty. */
  isEmpty(key: EngineKey): boolean {
    return this.get(key)?.length === 0;
  }

  /** The record's value, not copied, or `undefined`. */
  get(key: EngineKey): Uint8Array | undefined {
    const view = new RecordView();
    if (!this.#engine.withLoaded(() => this.#engine.read(key, view))) return undefined;
    const { bytes, start, end } = view;
    return winningSiblingIsTombstone(bytes, start)
      ? undefined
      : bytes.subarray(winningSiblingValueOffset(bytes, start), end);
  }

  remove(key: EngineKey, kind?: StreamHintOrTailRecordKind): void {
    this.#engine.withLoaded(() => this.#putter.putAbsent(key));
    if (kind !== undefined) this.#keyNumbers[kind].free(readU32BigEndian(key.bytes, 1));
  }
}

/**
 * Writes one record again and again. It keeps the record encoded behind its key, as in a log entry. The engine can then
 * overwrite the previous version in the memtable, like a follower's entry, without reading it first.
 */
export class StateRecordRewriter {
  readonly #engine: Engine;
  readonly #putter: LocalRecordOverwriter;
  readonly #key: EngineKey;
  readonly #writer: ByteWriter;
  readonly #words: DataView;

  constructor(engine: Engine, putter: LocalRecordOverwriter, key: EngineKey, maxValueBytes: number) {
    const keyEnd = KEY_PREFIX_BYTES + key.end - key.start;
    const bytes = new Uint8Array(keyEnd + HEAD.length + maxValueBytes);
    writeKeyPrefix(bytes, 0, key.bucket, key.position);
    bytes.set(key.bytes.subarray(key.start, key.end), KEY_PREFIX_BYTES);
    bytes.set(HEAD, keyEnd);
    this.#engine = engine;
    this.#putter = putter;
    this.#key = new EngineKey().pointAtEncoded(bytes, 0, keyEnd);
    this.#writer = new ByteWriter(bytes);
    this.#words = dataViewOf(bytes);
  }

  /** Returns the writer for the next value, which `store` then stores. */
  begin(): ByteWriter {
    this.#writer.end = this.#key.end + HEAD.length;
    return this.#writer;
  }

  store(): void {
    const key = this.#key;
    const { bytes, end } = this.#writer;
    assert(bytes === key.bytes, 'the value of a state record fits its buffer');
    writeU32(bytes, key.end + VALUE_BYTES_AT, end - key.end - HEAD.length);
    if (this.#engine.writer.overwrite(key, this.#words, end)) return;
    this.#engine.withLoaded(() => this.#putter.put(key, bytes, key.end, end));
  }
}

/** Allocates the numbers that form the keys of short-lived records. Freed numbers are reused first. */
class KeyNumbers {
  readonly #found = new Set<number>();
  readonly #freed: number[] = [];
  #next = 0;

  found(place: number): void {
    this.#found.add(place);
  }

  take(): number {
    const freed = this.#freed.pop();
    if (freed !== undefined) return freed;
    while (this.#found.delete(this.#next)) this.#next += 1;
    this.#next += 1;
    return this.#next - 1;
  }

  free(place: number): void {
    assert(place < this.#next || this.#found.has(place), 'only a place that is in use is freed');
    if (!this.#found.delete(place)) this.#freed.push(place);
  }
}

function namedKey(kind: number, { placementClass, bits, index }: PersistentPartitionId): EngineKey {
  const bytes = new Uint8Array(6 + placementClass.length);
  bytes[0] = kind;
  writeU32BigEndian(bytes, 1, index);
  bytes[5] = bits;
  bytes.set(asciiBytes(placementClass), 6);
  return keyAt(bytes);
}

function nameIn(key: Uint8Array): PersistentPartitionId {
  return {
    index: readU32BigEndian(key, 1),
    bits: key[5] as number,
    placementClass: keyBytesToString(key, 6, key.length),
  };
}

function keyAt(bytes: Uint8Array): EngineKey {
  return new EngineKey().pointAt(REPLICATION_STATE_BUCKET, bytes, 0, bytes.length);
}

/**
 * Decodes a commit log entry that holds replication state: either the positions of all partitions (kind `bookmark`) or
 * the state of one partition. Returns `undefined` for any other entry. `value` is empty if the entry removes the state.
 */
export function decodeReplicationStateLogEntry(
  bytes: Uint8Array,
  keyStart: number,
  recordStart: number,
  recordEnd: number,
): { readonly kind: 'bookmark' | PersistentPartitionId; readonly value: Uint8Array } | undefined {
  const nameStart = keyStart + KEY_PREFIX_BYTES;
  const first = bytes[nameStart];
  if (
    readBucketFromKeyPrefix(bytes, keyStart) !== REPLICATION_STATE_BUCKET ||
    (first !== BOOKMARK && first !== PARTITION)
  )
    return undefined;
  const valueStart = winningSiblingIsTombstone(bytes, recordStart)
    ? recordEnd
    : winningSiblingValueOffset(bytes, recordStart);
  const kind = first === BOOKMARK ? 'bookmark' : nameIn(bytes.subarray(nameStart, recordStart));
  return { kind, value: bytes.subarray(valueStart, recordEnd) };
}

/**
 * Whether the data directory has ever belonged to a ring member, the only writer of replication state. If so, it holds
 * Raft terms and write ids from that ring, which a new ring would misinterpret.
 */
export function wasMember({ identity, engine }: Pick<NodeParts, 'identity' | 'engine'>): boolean {
  return (
    identity.actor !== 1 || new ReplicationStateRecords(engine, new LocalRecordOverwriter(engine)).load().length > 0
  );
}

/** Writes and syncs the open log batch before returning. Returns false if the disk refused it. */
export function syncPendingCommitLogBatch(engine: Engine): boolean {
  const batch = engine.openBytes > 0 ? engine.openBatch : 0;
  engine.commitOrThrow();
  return engine.durableBatch >= batch;
}

/** Returns the result of `read`, or `undefined` if it hit a damaged block. */
export function readUnlessDamaged<T>(read: () => T): T | undefined {
  return fallbackOn([DamageError], undefined, read);
}
