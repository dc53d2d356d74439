/**
 * Collects the records of a command's keys by merging the copies from replicas and hinted writes. Between nodes, these
 * records are encoded as lists of changes (`change-list.ts`).
 */
import { copyBytes } from '@torc/base/bytes';
import { decodeRecord, encodedRecordBytes, encodeRecordInto } from '@torc/base/record/codec';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { allocateSlabBytes } from '@torc/base/slab';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_TYPE_FULL_RECORD,
  KEY_COUNT_UNCHANGED,
  writeEntryHeader,
} from '@torc/storage/commit-log/entry';
import { flushMarkKeyOf, withoutFlushedVersions } from '@torc/storage/flush-marks/mark';
import { EngineKey, isFlushMarkBucket, KEY_PREFIX_BYTES, writeKeyPrefix } from '@torc/storage/key';
import { ChangeListReader, ChangeListWriter } from '../replication/replica-store/change-list.ts';
import { EngineKeyMap, type KeyHasher } from '../replication/replica-store/engine-key-map.ts';

export class MergedReplicaAndHintRecords {
  readonly #records: EngineKeyMap<TorcRecord>;
  /** The keys of the flush marks that have been added. A mark from one source also applies to the others' records. */
  readonly markKeys: EngineKey[] = [];
  /** Whether the records are read for another node, which merges them with its own. */
  readonly isForPeer: boolean;

  constructor(keys: KeyHasher, isForPeer = false) {
    this.#records = new EngineKeyMap(keys);
    this.isForPeer = isForPeer;
  }

  get(key: EngineKey): TorcRecord | undefined {
    const record = this.#records.get(key);
    if (record === undefined || this.markKeys.length === 0 || isFlushMarkBucket(key.bucket)) return record;
    return withoutFlushedVersions(record, this.get(flushMarkKeyOf(key))?.siblings[0]?.dot.stamp ?? 0);
  }

  add(key: EngineKey, record: TorcRecord | undefined): void {
    if (record === undefined) return;
    const known = this.#records.get(key);
    if (known === undefined && isFlushMarkBucket(key.bucket)) this.markKeys.push(key);
    this.#records.set(key, known === undefined ? record : mergeRecords(known, record));
  }

  /** Like `add`, for a client's record that supersedes the result of `get`. */
  replace(key: EngineKey, record: TorcRecord): void {
    this.#records.set(key, record);
  }

  /**
   * Merges the records of an encoded list of changes into this collection, and returns all keys in the list. Throws a
   * `CodecError` if the list is malformed.
   */
  addList(list: Uint8Array): EngineKey[] {
    const keys: EngineKey[] = [];
    for (const reader = new ChangeListReader(list); reader.next();) {
      const key = new EngineKey().pointAtEncoded(list, reader.keyStart, reader.keyEnd);
      keys.push(key);
      if (!reader.isAbsent) this.add(key, decodeRecord(list, reader.keyEnd, reader.end));
    }
    return keys;
  }
}

/**
 * Encodes the keys as a list of changes. Each key is paired with the record that `recordOf` returns for it, or is
 * marked as absent if there is none.
 */
export function encodeChangeList(
  keys: readonly EngineKey[],
  recordOf?: (key: EngineKey) => TorcRecord | undefined,
): Uint8Array {
  const writer = new ChangeListWriter(64);
  for (const key of keys) writer.list(encodeChange(key, recordOf?.(key)));
  return writer.written;
}

/** Encodes a list of one change. */
export function encodeChange(key: EngineKey, record: TorcRecord | undefined): Uint8Array {
  const keyBytes = KEY_PREFIX_BYTES + key.end - key.start;
  const recordBytes = record === undefined ? 0 : encodedRecordBytes(record);
  const bytes = allocateSlabBytes(ENTRY_HEADER_BYTES + keyBytes + recordBytes);
  writeEntryHeader(bytes, 0, ENTRY_TYPE_FULL_RECORD, KEY_COUNT_UNCHANGED, keyBytes, recordBytes);
  writeKeyPrefix(bytes, ENTRY_HEADER_BYTES, key.bucket, key.position);
  copyBytes(key.bytes, key.start, key.end, bytes, ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES);
  if (record !== undefined) encodeRecordInto(record, bytes, ENTRY_HEADER_BYTES + keyBytes);
  return bytes;
}
