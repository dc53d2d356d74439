/**
 * Stores the last keys that each replica has changed. After a restart the commit log may no longer have them, and the
 * replica needs them to check its leader (`lost-writes/leader-history-check.ts`).
 */
import type { EncodedKeys } from '@torc/cluster/replication/changes';
import { FIRST_COLLECTION_PAGE_BUCKET, readBucketFromKeyPrefix } from '@torc/storage/key';
import type { Partitions } from '../partitions.ts';
import { ChangeListReader, encodeKeyList, keyBytesToString } from './change-list.ts';
import { readUnlessDamaged, type ReplicationStateRecords } from './state-records.ts';

const KEY_COUNT = 2;
const MAX_KEY_BYTES = 1024;

export class WitnessKeys {
  readonly #records: ReplicationStateRecords;
  readonly #partitions: () => Partitions;
  readonly #written = new Map<number, string>();

  constructor(records: ReplicationStateRecords, partitions: () => Partitions) {
    this.#records = records;
    this.#partitions = partitions;
  }

  of(partition: number): EncodedKeys[] {
    const key = this.#records.witnessKey(this.#partitions().nameOf(partition));
    const value = readUnlessDamaged(() => this.#records.get(key));
    return value === undefined ? [] : [value.slice()];
  }

  /** Stores the witnesses of each partition. `newest` lists its recently changed keys, newest first. */
  write(newest: ReadonlyMap<number, readonly EncodedKeys[]>): void {
    for (const [partition, lists] of newest) {
      const keys = encodeKeyList(firstClientKeysOf(lists));
      const text = keyBytesToString(keys, 0, keys.length);
      if (text === (this.#written.get(partition) ?? '') || text === '') continue;
      this.#written.set(partition, text);
      this.#records.put(this.#records.witnessKey(this.#partitions().nameOf(partition)), (writer) => writer.raw(keys));
    }
  }

  /** Call after a rollback or a split. */
  reset(): void {
    this.#written.clear();
  }
}

function firstClientKeysOf(lists: readonly EncodedKeys[]): Uint8Array[] {
  const keys: Uint8Array[] = [];
  for (const list of lists) {
    for (const reader = new ChangeListReader(list); keys.length < KEY_COUNT && reader.next();) {
      const key = list.subarray(reader.keyStart, reader.keyEnd);
      const isClientKey = !reader.isRange && readBucketFromKeyPrefix(key, 0) < FIRST_COLLECTION_PAGE_BUCKET;
      if (isClientKey && key.length <= MAX_KEY_BYTES) keys.push(key);
    }
  }
  return keys;
}
