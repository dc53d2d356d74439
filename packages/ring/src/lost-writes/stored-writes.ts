/** Reads a replica's records as the writes that a leader must have, and as the lines that save them if it does not. */
import { decodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import type { Replica } from '@torc/cluster/replication/replica';
import { EngineKey, FIRST_COLLECTION_PAGE_BUCKET, readBucketFromKeyPrefix } from '@torc/storage/key';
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

  /** The replica's newest committed keys, and the keys of its uncommitted tail. */
  recentKeysOf(replica: Replica): { witnesses: Uint8Array[]; tail: Uint8Array[] } {
    const isOwn = (key: Uint8Array): boolean => this.#isClientKeyOf(replica.partition, key);
    const tail = decodeDistinctKeys(replica.tail()).filter(isOwn);
    const seen = new Set(tail.map(textOf));
    const witnesses: Uint8Array[] = [];
    for (const keys of [
      ...replica.backlog.newest(SEARCHED_CHANGES),
      ...this.#deps.leaders.store.witnesses.of(replica.partition),
    ]) {
      for (const key of decodeDistinctKeys([keys]).reverse()) {
        if (witnesses.length < WITNESS_COUNT && isOwn(key) && !seen.has(textOf(key))) witnesses.push(key.slice());
        seen.add(textOf(key));
      }
      if (witnesses.length === WITNESS_COUNT) break;
    }
    return { witnesses, tail: tail.slice(0, TAIL_COUNT).map((key) => key.slice()) };
  }

  writesOf(keys: readonly Uint8Array[]): CheckedWrite[] {
    return keys.flatMap((key) => this.#visibleWritesOf(key, this.recordOf(key)));
  }

  writesIn(partition: number, changes: Uint8Array): CheckedWrite[] {
    const writes: CheckedWrite[] = [];
    for (const reader = new ChangeListReader(changes); reader.next(); ) {
      const key = changes.slice(reader.keyStart, reader.keyEnd);
      if (reader.isRange || reader.isAbsent || !this.#isClientKeyOf(partition, key)) continue;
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

  #isClientKeyOf(partition: number, key: Uint8Array): boolean {
    const isClientKey = readBucketFromKeyPrefix(key, 0) < FIRST_COLLECTION_PAGE_BUCKET;
    return isClientKey && this.#deps.leaders.partitions.ofKey(key, 0) === partition;
  }

  #visibleWritesOf(key: Uint8Array, record: TorcRecord | undefined): CheckedWrite[] {
    if (record === undefined || isAbsentRecord(record)) return [];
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
