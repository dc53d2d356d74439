/**
 * Stores hints on disk. A hint is a write that was accepted while its partition had no available leader. Hints are also
 * indexed by key in memory, so that reads served without a leader can see them.
 */
import { slotOf } from '@torc/base/position';
import { decodeRecord } from '@torc/base/record/codec';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { requestIdText } from '@torc/cluster/replication/request-log';
import type { RequestId, Hint } from '@torc/cluster/replication/messages';
import { ENTRY_HEADER_BYTES } from '@torc/storage/commit-log/entry';
import { EngineKey } from '@torc/storage/key';
import type { Partitions } from '../partitions.ts';
import { ChangeListReader, keyBytesToString } from './change-list.ts';
import { readHint, type StoredHint, writeHint } from './state-codec.ts';
import type { LoadedStateRecord, ReplicationStateRecords } from './state-records.ts';

/** The approximate memory that a hint takes in addition to its bytes. */
const OVERHEAD_BYTES = 1024;

interface IndexedHint {
  readonly hint: StoredHint;
  readonly place: EngineKey;
  readonly key: EngineKey;
}

export class HintRecords {
  readonly #records: ReplicationStateRecords;
  readonly #partitions: () => Partitions;
  readonly #byId = new Map<string, IndexedHint>();
  /**
   * For each key, the number of its stored hints, and one record that merges all of them. When a hint is removed, its
   * write stays in the merged record until the key's last hint is removed. That is safe because merging a write twice
   * has no effect.
   */
  readonly #byKey = new Map<string, { readonly record: TorcRecord; readonly liveBytes: number; hints: number }>();
  readonly #liveBytesByDb = new Map<number, number>();
  readonly #countBySlot = new Map<number, number>();
  #memoryBytes = 0;

  constructor(records: ReplicationStateRecords, partitions: () => Partitions, found: readonly LoadedStateRecord[]) {
    this.#records = records;
    this.#partitions = partitions;
    for (const { kind, key, value } of found) if (kind === 'hint') this.#add(readHint(value), key);
  }

  get count(): number {
    return this.#byId.size;
  }

  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** Estimates how much the hints add to a database once they are delivered: the size of each key's last hint. */
  liveBytesOf(db: number): number {
    return this.#liveBytesByDb.get(db) ?? 0;
  }

  all(): Hint[] {
    const partitions = this.#partitions();
    return [...this.#byId.values()].flatMap(({ hint, key }) => {
      const partition = partitions.at(key.bucket, key.position);
      return partition === undefined ? [] : [{ ...hint, partition }];
    });
  }

  /** Returns each key that has hints, with their merged record. */
  records(): { readonly key: EngineKey; readonly record: TorcRecord }[] {
    const keys = new Map(Array.from(this.#byId.values(), ({ key }) => [engineKeyToString(key), key]));
    return Array.from(keys.values(), (key) => ({ key, record: this.recordOf(key) as TorcRecord }));
  }

  recordOf(key: EngineKey): TorcRecord | undefined {
    return this.#byKey.get(engineKeyToString(key))?.record;
  }

  /** Whether a key of this slot has a hint, in any database. */
  hasSlot(slot: number): boolean {
    return this.#countBySlot.has(slot);
  }

  /** Stores a hint. A duplicate is written again, so that it is durable once the current log batch is synced. */
  keep(hint: Hint): void {
    const { place } = this.#byId.get(requestIdText(hint.id)) ?? this.#add(hint, this.#records.place('hint'));
    this.#records.put(place, (writer) => writeHint(writer, hint));
  }

  forget(id: RequestId): void {
    const kept = this.#byId.get(requestIdText(id));
    if (kept === undefined) return;
    this.#byId.delete(requestIdText(id));
    this.#countInSlot(kept.key, -1);
    this.#memoryBytes -= OVERHEAD_BYTES + kept.hint.changes.length;
    const ofKey = this.#byKey.get(engineKeyToString(kept.key));
    if (ofKey !== undefined && ofKey.hints > 1) ofKey.hints -= 1;
    else {
      this.#byKey.delete(engineKeyToString(kept.key));
      this.#addLiveBytes(kept.key, -(ofKey?.liveBytes ?? 0));
    }
    this.#records.remove(kept.place, 'hint');
  }

  #add(hint: StoredHint, place: EngineKey): IndexedHint {
    const { changes } = hint;
    const reader = new ChangeListReader(changes);
    reader.next();
    const kept = { hint, place, key: new EngineKey().pointAtEncoded(changes, reader.keyStart, reader.keyEnd) };
    const record = decodeRecord(changes, reader.keyEnd, reader.end);
    const text = engineKeyToString(kept.key);
    const before = this.#byKey.get(text) ?? { record, liveBytes: 0, hints: 0 };
    const liveBytes = record.siblings[0]?.tombstone === true ? 0 : changes.length;
    this.#addLiveBytes(kept.key, liveBytes - before.liveBytes);
    this.#byKey.set(text, { record: mergeRecords(before.record, record), liveBytes, hints: before.hints + 1 });
    this.#byId.set(requestIdText(hint.id), kept);
    this.#countInSlot(kept.key, 1);
    this.#memoryBytes += OVERHEAD_BYTES + changes.length;
    return kept;
  }

  #countInSlot({ position }: EngineKey, change: 1 | -1): void {
    const slot = slotOf(position);
    const count = (this.#countBySlot.get(slot) ?? 0) + change;
    if (count === 0) this.#countBySlot.delete(slot);
    else this.#countBySlot.set(slot, count);
  }

  #addLiveBytes({ bucket }: EngineKey, bytes: number): void {
    this.#liveBytesByDb.set(bucket, this.liveBytesOf(bucket) + bytes);
  }
}

/**
 * Returns the hint with its partition number recomputed by this node. During a split the sender may number partitions
 * differently.
 */
export function hintWithRecomputedPartition(hint: Hint, partitions: Partitions): Hint {
  const partition = partitions.ofKey(hint.changes, ENTRY_HEADER_BYTES) ?? hint.partition;
  return partition === hint.partition ? hint : { ...hint, partition };
}

export function engineKeyToString({ bucket, bytes, start, end }: EngineKey): string {
  return `${bucket} ${keyBytesToString(bytes, start, end)}`;
}
