/**
 * Saves the keys of uncommitted changes outside the commit log, so that old log segments can be removed.
 *
 * At startup, a node reads from the commit log which keys each partition changed after its last known commit. A
 * partition without a majority never commits its changes, so it would prevent log truncation forever. To avoid that,
 * the keys of a segment's uncommitted changes are copied into *archive records* before the segment is removed. The
 * records are grouped by partition. In the code, a partition's uncommitted changes are called its *tail*.
 *
 * 1. The archive covers the log batches from `fromBatch` up to `endBatch`. If a partition's uncommitted changes begin
 *    at `fromBatch` or later, each of their keys is in the archive or in the remaining log.
 * 2. `fromBatch` and `endBatch` are written after the keys, and take effect only once they are durable.
 * 3. An archive record is removed when the changes to all of its keys are committed, or when its partition is dropped.
 */
import { assert } from '@torc/base/assert';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import type { BacklogEntry } from '@torc/cluster/replication/backlog';
import type { EncodedRecordChanges, EncodedKeys } from '@torc/cluster/replication/changes';
import type { LogPosition } from '@torc/cluster/replication/position';
import type { RetainedSegment } from '@torc/storage/maintenance/log-retention';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { encodeKeyList } from './change-list.ts';
import type { LoadedStateRecord, ReplicationStateRecords } from './state-records.ts';
import { type UncommittedKey, UncommittedKeys, type UncommittedBatches } from './uncommitted-keys.ts';

/** The keys of uncommitted changes are archived in records of about this size. */
const RECORD_BYTES = 256 * 1024;

interface Span {
  readonly fromBatch: number;
  readonly endBatch: number;
}

interface KeyRecord {
  readonly place: EngineKey;
  readonly value: Uint8Array;
}

export class UncommittedKeyArchive {
  readonly #engine: Engine;
  readonly #records: ReplicationStateRecords;
  #span: Span = { fromBatch: 0, endBatch: 0 };
  readonly #kept = new Set<KeyRecord>();

  constructor(engine: Engine, records: ReplicationStateRecords, found: readonly LoadedStateRecord[]) {
    this.#engine = engine;
    this.#records = records;
    for (const { kind, key, value } of found) {
      if (kind === 'tail') this.#kept.add({ place: key, value });
      if (kind !== 'tail-span') continue;
      const reader = new ByteReader('the stored range of log batches whose keys were archived', value);
      this.#span = { fromBatch: reader.varint(), endBatch: reader.varint() };
    }
  }

  /**
   * Commit log batches numbered below this may be removed, because the keys of their uncommitted changes have been
   * archived.
   */
  get endBatch(): number {
    return this.#span.endBatch;
  }

  get isEmpty(): boolean {
    return this.#kept.size === 0;
  }

  /**
   * Returns the keys of all uncommitted changes. Keys from removed log segments come from this archive, and the others
   * from the commit log. Returns `undefined` if some of the keys can no longer be read.
   */
  read(tails: UncommittedBatches): UncommittedKeys | undefined {
    if (tails.firstBatch < this.#span.fromBatch) return undefined;
    const keys = new UncommittedKeys(tails);
    for (const { value } of this.#kept) for (const { key, batch } of keysOf(value)) keys.add(key, batch);
    return this.#engine.logRetention.read(Math.max(tails.firstBatch, this.endBatch), keys) ? keys : undefined;
  }

  /**
   * Copies the keys of a log segment's uncommitted changes into the archive, so that the segment can be removed. The
   * copied keys are durable on return, unless the disk is full.
   */
  add(segment: RetainedSegment, tails: UncommittedBatches): void {
    const { firstBatch, endBatch } = segment;
    if (endBatch <= this.endBatch) return;
    const neededBatch = Math.max(tails.firstBatch, this.endBatch);
    // The archive must cover consecutive log batches. If some batches cannot be read, the covered range restarts after
    // them. That happens if `--salvage` has discarded older log segments, or if this segment is damaged.
    let fromBatch = neededBatch < firstBatch ? firstBatch : this.#span.fromBatch;
    const keys = new UncommittedKeys(tails);
    if (neededBatch < endBatch && !segment.read(neededBatch, keys)) fromBatch = endBatch;
    for (const ofPartition of Map.groupBy(keys.all(), ({ partition }) => partition).values())
      this.#putKeys(ofPartition);
    const span = { fromBatch, endBatch };
    assert(fromBatch >= this.#span.fromBatch, 'the archive never claims batches that it has skipped');
    this.#putSpan(span);
    const batch = this.#engine.openBatch;
    if (this.#engine.commitNow() >= batch) this.#span = span;
  }

  /** Removes each archived list of keys once all the changes that it describes are committed or no longer needed. */
  prune(tails: UncommittedBatches): void {
    for (const record of this.#kept) {
      if (hasTailKey(record.value, tails)) continue;
      this.#kept.delete(record);
      this.#records.remove(record.place, 'tail');
    }
  }

  rewrite(): void {
    for (const { place, value } of this.#kept) this.#records.put(place, (writer) => writer.raw(value));
    if (this.endBatch > 0) this.#putSpan(this.#span);
  }

  #putKeys(keys: readonly UncommittedKey[]): void {
    for (let next = 0; next < keys.length;) {
      const writer = new ByteWriter();
      for (; next < keys.length && writer.end < RECORD_BYTES; next += 1) {
        const { key, batch } = keys[next] as UncommittedKey;
        writer.varint(batch);
        writer.varint(key.length);
        writer.raw(key);
      }
      const record = { place: this.#records.place('tail'), value: writer.written.slice() };
      this.#kept.add(record);
      this.#records.put(record.place, (into) => into.raw(record.value));
    }
  }

  #putSpan({ fromBatch, endBatch }: Span): void {
    this.#records.put(this.#records.tailSpanKey(), (writer) => {
      writer.varint(fromBatch);
      writer.varint(endBatch);
    });
  }
}

function* keysOf(value: Uint8Array): Generator<Omit<UncommittedKey, 'partition'>> {
  for (const reader = new ByteReader('an archived list of recently written keys', value); !reader.isDone;) {
    yield { batch: reader.varint(), key: reader.raw(reader.varint()) };
  }
}

function hasTailKey(value: Uint8Array, tails: UncommittedBatches): boolean {
  for (const { key, batch } of keysOf(value)) if (tails.partitionOf(key, 0, batch) !== undefined) return true;
  return false;
}

/**
 * Each replica's changes since its last known commit, rebuilt at startup. The keys come from the commit log and from
 * the archive of removed log segments, and the values come from the storage engine.
 *
 * The exact replication positions of these changes are unknown, so all are assigned the position just after the
 * replica's current one. A follower that catches up may then be sent too many changes, but never too few.
 */
export class RecoveredUncommittedChanges {
  readonly #tails: UncommittedBatches;
  /** The keys that each partition changed after its last known commit, or `undefined` if some keys are lost. */
  readonly #keys: ReadonlyMap<number, readonly UncommittedKey[]> | undefined;
  readonly #valuesOf: (keys: EncodedKeys) => EncodedRecordChanges;

  constructor(
    archive: UncommittedKeyArchive,
    tails: UncommittedBatches,
    valuesOf: (keys: EncodedKeys) => EncodedRecordChanges,
  ) {
    this.#valuesOf = valuesOf;
    this.#tails = tails;
    const keys = Number.isFinite(tails.firstBatch) ? archive.read(tails)?.all() : [];
    this.#keys = keys && Map.groupBy(keys, ({ partition }) => partition);
  }

  /**
   * Returns the partition's uncommitted changes, or `undefined` if part of the commit log that held them has been lost.
   */
  of(partition: number, { term, number }: LogPosition): BacklogEntry[] | undefined {
    if (!this.#tails.has(partition)) return [];
    if (this.#keys === undefined) return undefined;
    const keys = this.#keys.get(partition)?.map(({ key }) => key);
    return keys === undefined
      ? []
      : [{ at: { term, number: number + 1 }, changes: this.#valuesOf(encodeKeyList(keys)) }];
  }
}
