/**
 * Stores hints on disk, and indexes them by key in memory, so that reads served without a leader can see them.
 *
 * 1. A hint is one record in a numbered place. The place of a forgotten hint is overwritten by the next new hint, so
 *    under load hints need no deletions, and the memtable holds only a few hundred of them.
 * 2. A place that is not reused is erased within two `ERASE_INTERVAL_MS`. Until then, a crash brings its hint back. The
 *    leader then finds that it has the write or a newer one, or that the hint is below the horizon.
 */
import { assert } from '@torc/base/assert';
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import { decodeRecord, encodeRecord, FLAG_HAS_LAST_WRITE_WINS_STAMP } from '@torc/base/record/codec';
import { recordSupersedes, winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import type { HintedVersions } from '@torc/cluster/replication/changes';
import type { RequestId, Hint } from '@torc/cluster/replication/messages';
import { RequestIdMap } from '@torc/cluster/replication/request-id-map';
import { ENTRY_HEADER_BYTES } from '@torc/storage/commit-log/entry';
import { EngineKey } from '@torc/storage/key';
import type { Partitions } from '../partitions.ts';
import { ChangeListReader, keyBytesToString } from './change-list.ts';
import { EngineKeyMap, type KeyHasher } from './engine-key-map.ts';
import { readHint, type StoredHint, writeHint } from './state-codec.ts';
import type { LoadedStateRecord, ReplicationStateRecords } from './state-records.ts';

/** The approximate memory that a hint takes in addition to its bytes. */
const OVERHEAD_BYTES = 1024;

const ERASE_INTERVAL_MS = 50;

/**
 * The merged record of a key's hints. A forgotten hint's write stays in it until the key's last hint is forgotten. That
 * is safe because merging a write twice has no effect.
 */
interface HintedKey {
  readonly key: EngineKey;
  /** The encoded record starts at `start`, and ends with the array. */
  bytes: Uint8Array;
  start: number;
  liveBytes: number;
  hintCount: number;
}

interface IndexedHint {
  readonly hint: StoredHint;
  readonly place: EngineKey;
  readonly ofKey: HintedKey;
}

export interface HintRecordsDeps {
  readonly records: ReplicationStateRecords;
  readonly partitions: () => Partitions;
  readonly keys: KeyHasher;
}

export class HintRecords {
  readonly #records: ReplicationStateRecords;
  readonly #partitions: () => Partitions;
  readonly #byId = new RequestIdMap<IndexedHint>();
  readonly #byKey: EngineKeyMap<HintedKey>;
  readonly #liveBytesByDb = new Map<number, number>();
  #countBySlot: Uint32Array | undefined;
  #memoryBytes = 0;
  /** The places that still hold a forgotten hint. The last is reused first. */
  readonly #forgotten: EngineKey[] = [];
  /** The number of leading places in `#forgotten` that have been there since `#erasedMs`. */
  #unusedCount = 0;
  #erasedMs: number = Number.NEGATIVE_INFINITY;

  constructor({ records, partitions, keys }: HintRecordsDeps, found: readonly LoadedStateRecord[]) {
    this.#records = records;
    this.#partitions = partitions;
    this.#byKey = new EngineKeyMap(keys);
    for (const { kind, key, value } of found) {
      if (kind !== 'hint') continue;
      const hint = readHint(value);
      // A peer can send a hint again that was forgotten, but not yet erased.
      if (this.#byId.get(hint.id) === undefined) this.#add(hint, key);
      else this.#forgotten.push(key);
    }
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
    const oldestFirst = this.#byId
      .values()
      .sort((a, b) => a.hint.stamp - b.hint.stamp || a.hint.id.count - b.hint.id.count);
    return oldestFirst.flatMap(({ hint, ofKey: { key } }) => {
      const partition = partitions.at(key.bucket, key.position);
      return partition === undefined ? [] : [{ ...hint, partition }];
    });
  }

  /** Returns each key that has hints, with their merged record. */
  records(): { readonly key: EngineKey; readonly record: TorcRecord }[] {
    const keys = new Set(Array.from(this.#byId.values(), ({ ofKey }) => ofKey));
    return Array.from(keys, ({ key, bytes, start }) => ({ key, record: decodeRecord(bytes, start) }));
  }

  has(key: EngineKey): boolean {
    return this.hasSlot(slotOf(key.position)) && this.#byKey.get(key) !== undefined;
  }

  recordOf(key: EngineKey): TorcRecord | undefined {
    const ofKey = this.hasSlot(slotOf(key.position)) ? this.#byKey.get(key) : undefined;
    return ofKey && decodeRecord(ofKey.bytes, ofKey.start);
  }

  /** Whether a key of this slot has a hint, in any database. */
  hasSlot(slot: number): boolean {
    return (this.#countBySlot?.[slot] ?? 0) > 0;
  }

  /** Stores a hint. A duplicate is written again, so that it is durable once the current log batch is synced. */
  keep(hint: Hint): void {
    const { place } = this.#byId.get(hint.id) ?? this.#add(hint, this.#forgotten.pop() ?? this.#records.place('hint'));
    this.#unusedCount = Math.min(this.#unusedCount, this.#forgotten.length);
    this.#records.put(place, (writer) => writeHint(writer, hint));
  }

  forget(id: RequestId): void {
    const kept = this.#byId.get(id);
    if (kept === undefined) return;
    const { hint, ofKey, place } = kept;
    this.#byId.delete(id);
    this.#memoryBytes -= OVERHEAD_BYTES + hint.changes.length;
    this.#forgotten.push(place);
    ofKey.hintCount -= 1;
    assert(ofKey.hintCount >= 0, 'a key counts each of its hints');
    assert(this.#byId.size > 0 || this.#memoryBytes === 0, 'the memory of all hints is released with them');
    if (ofKey.hintCount > 0) return;
    this.#byKey.delete(ofKey.key);
    this.#countInSlot(ofKey.key, -1);
    this.#setLiveBytes(ofKey, 0);
  }

  /** Removes the writes of forgotten hints from the merged records. A restamped write would appear there twice. */
  remerge(): void {
    const begun = new Set<HintedKey>();
    for (const { hint, ofKey } of this.#byId.values()) {
      const reader = new ChangeListReader(hint.changes);
      reader.next();
      if (begun.has(ofKey)) mergeInto(ofKey, hint.changes, reader.keyEnd);
      else [ofKey.bytes, ofKey.start] = [hint.changes, reader.keyEnd];
      begun.add(ofKey);
    }
  }

  /** Erases the places that have not been reused for a whole interval. */
  tick(nowMs: number): void {
    if (this.#forgotten.length === 0 || nowMs - this.#erasedMs < ERASE_INTERVAL_MS) return;
    this.#erasedMs = nowMs;
    this.eraseForgotten(this.#unusedCount);
  }

  eraseForgotten(count: number = this.#forgotten.length): void {
    assert(count <= this.#forgotten.length, 'a place that is reused no longer counts as unused');
    const places = this.#forgotten.splice(0, count);
    this.#unusedCount = this.#forgotten.length;
    for (const place of places) this.#records.remove(place, 'hint');
  }

  #add(hint: StoredHint, place: EngineKey): IndexedHint {
    const { changes } = hint;
    const reader = new ChangeListReader(changes);
    reader.next();
    const { keyStart, keyEnd } = reader;
    const key = new EngineKey().pointAtEncoded(changes, keyStart, keyEnd);
    let ofKey = this.#byKey.get(key);
    if (ofKey === undefined) {
      ofKey = { key, bytes: changes, start: keyEnd, liveBytes: 0, hintCount: 0 };
      this.#byKey.set(key, ofKey);
      this.#countInSlot(key, 1);
    } else mergeInto(ofKey, changes, keyEnd);
    ofKey.hintCount += 1;
    this.#setLiveBytes(ofKey, winningSiblingIsTombstone(changes, keyEnd) ? 0 : changes.length);
    this.#memoryBytes += OVERHEAD_BYTES + changes.length;
    const kept = { hint, place, ofKey };
    this.#byId.set(hint.id, kept);
    return kept;
  }

  #countInSlot({ position }: EngineKey, change: 1 | -1): void {
    const counts = (this.#countBySlot ??= new Uint32Array(SLOT_COUNT));
    assert(change > 0 || counts[slotOf(position)] !== 0, 'a slot counts each of its hinted keys');
    counts[slotOf(position)] = (counts[slotOf(position)] as number) + change;
  }

  #setLiveBytes(ofKey: HintedKey, liveBytes: number): void {
    const { bucket } = ofKey.key;
    this.#liveBytesByDb.set(bucket, this.liveBytesOf(bucket) + liveBytes - ofKey.liveBytes);
    ofKey.liveBytes = liveBytes;
    assert(this.liveBytesOf(bucket) >= liveBytes, 'a database counts the bytes of each of its hinted keys');
  }
}

function mergeInto(ofKey: HintedKey, bytes: Uint8Array, start: number): void {
  const supersedes = recordSupersedes(bytes, start, ofKey.bytes, ofKey.start);
  ofKey.bytes = supersedes
    ? bytes
    : encodeRecord(mergeRecords(decodeRecord(ofKey.bytes, ofKey.start), decodeRecord(bytes, start))).slice();
  ofKey.start = supersedes ? start : 0;
}

export function keyTextOfHint(changes: Uint8Array): string {
  const reader = new ChangeListReader(changes);
  reader.next();
  return keyBytesToString(changes, reader.keyStart, reader.keyEnd);
}

export function versionsOfHint(changes: Uint8Array): HintedVersions {
  const reader = new ChangeListReader(changes);
  reader.next();
  const { vector, siblings } = decodeRecord(changes, reader.keyEnd, reader.end);
  return { vector, dots: siblings.map(({ dot }) => dot) };
}

/** Whether a hint has a separate timestamp for its rank, as the hint of every forwarded write does. */
export function isRankedBySending(changes: Uint8Array): boolean {
  const reader = new ChangeListReader(changes);
  return reader.next() && ((changes[reader.keyEnd + 1] ?? 0) & FLAG_HAS_LAST_WRITE_WINS_STAMP) !== 0;
}

/**
 * Returns the hint with its partition number recomputed by this node. During a split the sender may number partitions
 * differently.
 */
export function hintWithRecomputedPartition(hint: Hint, partitions: Partitions): Hint {
  const partition = partitions.ofKey(hint.changes, ENTRY_HEADER_BYTES) ?? hint.partition;
  return partition === hint.partition ? hint : { ...hint, partition };
}
