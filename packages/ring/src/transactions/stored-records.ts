/**
 * Stores the intents and commit records of the slots that this node leads. They are records in a hidden bucket, at the
 * first position of their slot, so replication, repair and moves carry them like pages.
 *
 * A record's key is its slot, and the lowest number that is free there. Keys are thus reused, and a new leader's scan
 * does not cross a tombstone for every past transaction.
 */
import { readU32BigEndian, writeU32BigEndian } from '@torc/base/bytes';
import { decodeRecord, encodedRecordBytes, encodeRecordInto } from '@torc/base/record/codec';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { Sibling } from '@torc/base/record/record';
import {
  type CommitRecord,
  databaseOfSlot,
  firstPositionOfSlot,
  type Intent,
  type SlotId,
} from '@torc/cluster/transactions/messages';
import { ABSENT_RECORD } from '@torc/storage/absent-record';
import {
  EngineKey,
  isTransactionBucket,
  type KeyRange,
  readBucketFromKeyPrefix,
  transactionBucketOf,
} from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { keyCountDeltaOfWrite } from '@torc/node/store/record-publisher';
import { forEachRecordSync } from '../replication/replica-store/record-scan.ts';
import { RECORD_ENCODING } from './codec.ts';

type LocalParts = Pick<NodeParts, 'engine' | 'identity' | 'recordStore'>;

export interface StoredRecord {
  readonly slot: SlotId;
  readonly partition: number;
  readonly number: number;
  /** The stamp with which it was stored. */
  readonly stamp: number;
  readonly content: Intent | CommitRecord;
}

const NO_WRITES = { logBytes: 0, highest: 0 };
const KEY_BYTES = 8;
const BUFFER_BYTES = 4096;

export class StoredRecords {
  readonly #node: LocalParts;
  /** Each overwriter keeps its last buffer, and a view of it. This one gets only `#buffer`. */
  readonly #smallOverwriter: LocalRecordOverwriter;
  readonly #overwriter: LocalRecordOverwriter;
  /** A transaction has at most one record in a slot, so each slot's records are indexed by transaction id. */
  readonly #slots = new Map<SlotId, Map<string, StoredRecord>>();
  readonly #key = new EngineKey();
  readonly #buffer = new Uint8Array(BUFFER_BYTES);

  constructor(node: LocalParts) {
    this.#node = node;
    this.#overwriter = new LocalRecordOverwriter(node.engine);
    this.#smallOverwriter = new LocalRecordOverwriter(node.engine);
    this.#key.bytes = new Uint8Array(KEY_BYTES);
    this.#key.end = KEY_BYTES;
  }

  get isEmpty(): boolean {
    return this.#slots.size === 0;
  }

  *all(): Generator<StoredRecord> {
    for (const records of this.#slots.values()) yield* records.values();
  }

  find(slot: SlotId, transactionId: string): StoredRecord | undefined {
    return this.#slots.get(slot)?.get(transactionId);
  }

  /** Returns a timestamp for `put`. Call it before the entry's first write, because it may sync the log, or throw. */
  reserveStamp(): number {
    const { running, writer } = this.#node.recordStore;
    writer.reserveStamps(NO_WRITES, 1);
    running.requireRoom(0);
    return writer.nextStamp(NO_WRITES);
  }

  /** Adds or replaces the record of a transaction, as part of the running entry. It cannot fail. */
  put({ slot, partition, content }: Omit<StoredRecord, 'number' | 'stamp'>, stamp: number): StoredRecord {
    const { actor } = this.#node.identity;
    const replaced = this.find(slot, content.transaction.id);
    const record = { slot, partition, content, stamp, number: replaced?.number ?? this.#freeNumberIn(slot) };
    const stored = {
      vector: [{ actor, since: stamp, upto: stamp }],
      siblings: [{ dot: { actor, stamp }, value: RECORD_ENCODING.encode(content) }],
    };
    const sizeBytes = encodedRecordBytes(stored);
    const bytes = sizeBytes <= BUFFER_BYTES ? this.#buffer : new Uint8Array(sizeBytes);
    encodeRecordInto(stored, bytes, 0);
    const overwriter = bytes === this.#buffer ? this.#smallOverwriter : this.#overwriter;
    overwriter.put(this.#keyOf(record), bytes, 0, sizeBytes, keyCountDeltaOfWrite(replaced !== undefined, true));
    this.#remember(record);
    return record;
  }

  /** Deletes a record as part of the running entry. It cannot fail. */
  delete(record: StoredRecord): void {
    this.#overwriter.put(
      this.#keyOf(record),
      ABSENT_RECORD,
      0,
      ABSENT_RECORD.length,
      keyCountDeltaOfWrite(true, false),
    );
    this.forget(record);
  }

  /** Removes a record from memory only, because this node no longer leads its slot. */
  forget({ slot, content }: StoredRecord): void {
    const records = this.#slots.get(slot);
    records?.delete(content.transaction.id);
    if (records?.size === 0) this.#slots.delete(slot);
  }

  /** Reads the records of a partition with these key ranges. It blocks on the disk, and loads all or nothing. */
  load(partition: number, ranges: readonly KeyRange[]): StoredRecord[] {
    const records: StoredRecord[] = [];
    const own = ranges.filter(({ from }) => isTransactionBucket(readBucketFromKeyPrefix(from, 0)));
    if (own.length === 0) return records;
    forEachRecordSync(this.#node.engine, own, ({ keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd }) => {
      const key = new EngineKey().pointAtEncoded(keyBytes, keyStart, keyEnd);
      const record = decodeStoredRecord(partition, key, recordBytes, recordStart, recordEnd);
      if (record !== undefined) records.push(record);
    });
    for (const record of records) this.#remember(record);
    return records;
  }

  #remember(record: StoredRecord): void {
    this.#slots.getOrInsertComputed(record.slot, () => new Map()).set(record.content.transaction.id, record);
  }

  /** The result is valid until the next call. */
  #keyOf({ slot, number }: StoredRecord): EngineKey {
    const key = this.#key;
    key.bucket = transactionBucketOf(databaseOfSlot(slot));
    key.position = firstPositionOfSlot(slot);
    key.hash = -1;
    writeU32BigEndian(key.bytes, 0, slot);
    writeU32BigEndian(key.bytes, 4, number);
    return key;
  }

  #freeNumberIn(slot: SlotId): number {
    const records = this.#slots.get(slot);
    if (records === undefined) return 0;
    const used = new Set(records.values().map(({ number }) => number));
    let number = 0;
    while (used.has(number)) number += 1;
    return number;
  }
}

/** Returns `undefined` for a tombstone. The result does not refer to `bytes`. */
export function decodeStoredRecord(
  partition: number,
  key: EngineKey,
  bytes: Uint8Array,
  start: number,
  end: number,
): StoredRecord | undefined {
  if (winningSiblingIsTombstone(bytes, start)) return undefined;
  const [slot, number] = [readU32BigEndian(key.bytes, key.start), readU32BigEndian(key.bytes, key.start + 4)];
  const { dot, value } = decodeRecord(new Uint8Array(bytes.subarray(start, end))).siblings[0] as Sibling;
  return { slot, partition, number, stamp: dot.stamp, content: RECORD_ENCODING.decode(value) };
}
