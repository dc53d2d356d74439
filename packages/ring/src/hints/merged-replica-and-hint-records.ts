/**
 * Collects the records of a command's keys by merging the copies from replicas and hinted writes. Between nodes, these
 * records are encoded as lists of changes (`change-list.ts`).
 */
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { flushMarkKeyOf, withoutFlushedVersions } from '@torc/storage/flush-marks/mark';
import { EngineKey, isFlushMarkBucket, KEY_PREFIX_BYTES, writeKeyPrefix } from '@torc/storage/key';
import { ChangeListReader, ChangeListWriter } from '../replication/replica-store/change-list.ts';
import { engineKeyToString } from '../replication/replica-store/hint-records.ts';

export class MergedReplicaAndHintRecords {
  readonly #records = new Map<string, TorcRecord>();
  /** The keys of the flush marks that have been added. A mark from one source also applies to the others' records. */
  readonly markKeys: EngineKey[] = [];
  /** Whether the records are read for another node, which merges them with its own. */
  readonly isForPeer: boolean;

  constructor(isForPeer = false) {
    this.isForPeer = isForPeer;
  }

  get(key: EngineKey): TorcRecord | undefined {
    const record = this.#records.get(engineKeyToString(key));
    if (record === undefined || this.markKeys.length === 0 || isFlushMarkBucket(key.bucket)) return record;
    return withoutFlushedVersions(record, this.get(flushMarkKeyOf(key))?.siblings[0]?.dot.stamp ?? 0);
  }

  add(key: EngineKey, record: TorcRecord | undefined): void {
    if (record === undefined) return;
    const text = engineKeyToString(key);
    if (isFlushMarkBucket(key.bucket) && !this.#records.has(text)) this.markKeys.push(key);
    this.#records.set(text, mergeRecords(this.#records.get(text) ?? record, record));
  }

  /**
   * Merges the records of an encoded list of changes into this collection, and returns all keys in the list. Throws a
   * `CodecError` if the list is malformed.
   */
  addList(list: Uint8Array): EngineKey[] {
    const keys: EngineKey[] = [];
    for (const reader = new ChangeListReader(list); reader.next(); ) {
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
  for (const key of keys) {
    const bytes = new Uint8Array(KEY_PREFIX_BYTES + key.end - key.start);
    writeKeyPrefix(bytes, 0, key.bucket, key.position);
    bytes.set(key.bytes.subarray(key.start, key.end), KEY_PREFIX_BYTES);
    const record = recordOf?.(key);
    if (record === undefined) writer.absent(bytes);
    else writer.record(bytes, encodeRecord(record));
  }
  return writer.written;
}
