/** Reads a replica's records as the writes that a leader must have, and as the lines that save them if it does not. */
import { readU32BigEndian } from '@torc/base/bytes';
import { SLOT_GROUP_COUNT, slotGroupOf } from '@torc/base/position';
import { decodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import type { Replica } from '@torc/cluster/replication/replica';
import { flushMarkKeyAt } from '@torc/storage/flush-marks/mark';
import {
  databaseOfBucket,
  encodeKey,
  EngineKey,
  FIRST_COLLECTION_PAGE_BUCKET,
  isFlushMarkBucket,
  readBucketFromKeyPrefix,
} from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { CheckedWrite } from '@torc/wire/peer/disk-messages';
import type { TorcNode } from '@torc/node/node';
import { KeyReadResultView } from '@torc/node/store/views';
import { ChangeListReader, decodeDistinctKeys, keyBytesToString } from '../replication/replica-store/change-list.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { keyLineOf } from './key-lines.ts';
import type { LineSource } from './lost-writes-file.ts';

const WITNESS_COUNT = 8;
const SEARCHED_CHANGES = 1024;
const TAIL_COUNT = 248;

export interface StoredWritesDeps extends PickNodeDependencies<'ring'> {
  readonly node: TorcNode;
  readonly leaders: ReplicationHost;
}

export class StoredWrites {
  readonly #deps: StoredWritesDeps;

  constructor(deps: StoredWritesDeps) {
    this.#deps = deps;
  }

  /** Reads these records from disk, so that the other methods do not block. */
  load(keys: readonly Uint8Array[]): Promise<void> {
    return this.#deps.node.load(keys.map(engineKeyOf));
  }

  /** The replica's newest committed keys, and the keys of its uncommitted tail. Both may include flush marks. */
  recentKeysOf(replica: Replica): { witnesses: Uint8Array[]; tail: Uint8Array[] } {
    const isOwn = (key: Uint8Array): boolean => this.#isCheckedKeyOf(replica.partition, key);
    const tail = decodeDistinctKeys(replica.tail()).filter(isOwn);
    const seen = new Set(tail.map(textOf));
    const witnesses: Uint8Array[] = [];
    const add = (key: Uint8Array): void => {
      if (isOwn(key) && !seen.has(textOf(key))) witnesses.push(key.slice());
      seen.add(textOf(key));
    };
    for (const keys of [
      ...replica.backlog.newest(SEARCHED_CHANGES),
      ...this.#deps.leaders.store.witnesses.of(replica.partition),
    ]) {
      for (const key of decodeDistinctKeys([keys]).reverse()) if (witnesses.length < WITNESS_COUNT) add(key);
      if (witnesses.length === WITNESS_COUNT) break;
    }
    if (witnesses.length > 0) for (const key of this.#flushMarksOf(replica.partition)) add(key);
    return { witnesses, tail: tail.slice(0, TAIL_COUNT).map((key) => key.slice()) };
  }

  writesOf(keys: readonly Uint8Array[]): CheckedWrite[] {
    return keys.flatMap((key) => this.#visibleWritesOf(key, this.recordOf(key)));
  }

  writesIn(partition: number, changes: Uint8Array): CheckedWrite[] {
    const writes: CheckedWrite[] = [];
    for (const reader = new ChangeListReader(changes); reader.next();) {
      const key = changes.slice(reader.keyStart, reader.keyEnd);
      if (reader.isRange || reader.isAbsent || !this.#isCheckedKeyOf(partition, key)) continue;
      writes.push(...this.#visibleWritesOf(key, decodeRecord(changes, reader.keyEnd, reader.end)));
    }
    return writes;
  }

  linesOf(writes: readonly CheckedWrite[]): LineSource[] {
    return writes.map((write) => (maxBytes) => this.lineOf(write, maxBytes));
  }

  lineOf({ key: encoded, actor, dotStamp }: CheckedWrite, maxBytes: number): string {
    const { engine, keyspace } = this.#deps.node;
    const key = engineKeyOf(encoded);
    if (isFlushMarkBucket(key.bucket)) return this.#flushLineOf(key);
    const siblings = this.recordOf(encoded)?.siblings ?? [];
    const version = siblings.find(({ dot }) => dot.actor === actor && dot.stamp === dotStamp) ?? siblings[0];
    if (version === undefined) return '';
    return engine.withLoaded(() => {
      const collection =
        version.type === undefined
          ? undefined
          : keyspace.openCollection(key.bucket, key.bytes, key.start, key.end, new KeyReadResultView());
      return keyLineOf({ key, version, collection }, maxBytes);
    });
  }

  recordOf(key: Uint8Array): TorcRecord | undefined {
    const { engine } = this.#deps.node;
    const view = new RecordView();
    const isFound = engine.withLoaded(() => engine.read(engineKeyOf(key), view));
    return isFound ? decodeRecord(view.bytes, view.start, view.end) : undefined;
  }

  /** A flush writes the marks of a partition in one entry, so the first of each database stands for all. */
  #flushMarksOf(partition: number): Uint8Array[] {
    const { partitions } = this.#deps.leaders;
    return partitions.databases
      .filter((db) => partitions.spans(partition, db))
      .map((db) => flushMarkKeyAt(db, this.#firstSlotGroupOf(partition)))
      .map(({ bucket, position, bytes }) => encodeKey(bucket, position, bytes));
  }

  #firstSlotGroupOf(partition: number): number {
    const { bits, index } = this.#deps.leaders.partitions.shareOf(partition);
    return Math.floor((index * SLOT_GROUP_COUNT) / 2 ** bits);
  }

  /** A lost flush is saved as the delete of a key that names it. */
  #flushLineOf({ bucket, position }: EngineKey): string {
    const { partitions } = this.#deps.leaders;
    const key = `FLUSHDB of slots ${partitions.slotsOf(partitions.at(bucket, position) ?? 0).join('-')}`;
    return `${JSON.stringify({ db: databaseOfBucket(bucket), key, type: 'string', expiresAtMs: 1, value: '' })}\n`;
  }

  #isCheckedKeyOf(partition: number, key: Uint8Array): boolean {
    const bucket = readBucketFromKeyPrefix(key, 0);
    const isChecked = isFlushMarkBucket(bucket)
      ? slotGroupOf(readU32BigEndian(key, 2)) === this.#firstSlotGroupOf(partition)
      : bucket < FIRST_COLLECTION_PAGE_BUCKET;
    return isChecked && this.#deps.leaders.partitions.ofKey(key, 0) === partition;
  }

  #visibleWritesOf(key: Uint8Array, record: TorcRecord | undefined): CheckedWrite[] {
    if (record === undefined) return [];
    if (isFlushMarkBucket(readBucketFromKeyPrefix(key, 0)))
      return record.siblings.map(({ dot }) => ({ key, actor: dot.actor, dotStamp: dot.stamp, isValue: false }));
    if (isAbsentRecord(record)) return [];
    const bucket = this.#deps.ring.topology.buckets.find(({ db }) => db === readBucketFromKeyPrefix(key, 0));
    return record.siblings
      .slice(0, bucket?.conflict === 'siblings' ? undefined : 1)
      .map(({ dot, tombstone }) => ({ key, actor: dot.actor, dotStamp: dot.stamp, isValue: tombstone !== true }));
  }
}

export function engineKeyOf(key: Uint8Array): EngineKey {
  return new EngineKey().pointAtEncoded(key, 0, key.length);
}

export function isAbsentRecord({ siblings }: TorcRecord): boolean {
  return siblings[0]?.dot.actor === 0;
}

export function textOf(key: Uint8Array): string {
  return keyBytesToString(key, 0, key.length);
}
