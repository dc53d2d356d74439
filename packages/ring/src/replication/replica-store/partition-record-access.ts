/** Reads and writes a partition's records for replication: by list of changes, by key, or page by page. */
import { compareBytes } from '@torc/base/bytes';
import { DamageError, Refusal } from '@torc/base/errors';
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import { readHighestVersionVectorStamp } from '@torc/base/record/encoded-record';
import { lastWriteWinsStamp, sameDot, type Sibling, type TorcRecord } from '@torc/base/record/record';
import { vectorCoversDot } from '@torc/base/record/version-vector';
import {
  type EncodedRecordChanges,
  recordChangesInByteRange,
  type RecordPageForKeyList,
  type EncodedKeys,
  type RecordPageForKeyRange,
} from '@torc/cluster/replication/changes';
import { MAX_CLOCK_SKEW_MS } from '@torc/node/time/hybrid-timestamp-source';
import { isAbsent } from '@torc/storage/absent-record';
import type { Engine } from '@torc/storage/engine';
import { withoutFlushedVersions } from '@torc/storage/flush-marks/mark';
import { EngineKey, type KeyRange } from '@torc/storage/key';
import { MAX_KEYS_PER_PREFETCH } from '@torc/storage/memtable/memtable';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '@torc/node/node-parts';
import { tombstoneOf } from '@torc/node/store/expired-value-tombstone-writer';
import { flushCutoffKeyOf } from '@torc/node/store/flush-cutoffs';
import type { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import {
  ChangeListReader,
  ChangeListWriter,
  encodeKeyList,
  decodeDistinctKeys,
  keyBytesToString,
  decodeKeyRanges,
} from './change-list.ts';
import type { BackgroundDiskReads } from './background-disk-reads.ts';
import { readUnlessDamaged } from './state-records.ts';
import { PARTITION_SCAN_PAGE_BYTES, PartitionPageReader } from './partition-page-reader.ts';
import type { FollowerPatchApplier } from './follower-patch-applier.ts';
import { PatchExpander } from './patch-expander.ts';
import { forEachRecordSync } from './record-scan.ts';

/** Number of keys loaded at once when a page needs the disk. It is small because records may be large. */
const LOADED_KEYS = 16;

type MergeParts = Pick<NodeParts, 'recordStore' | 'stamps'>;

export class PartitionRecordAccess {
  /** The records that it reads have just been written, so they are in memory. */
  readonly patchExpander: PatchExpander = new PatchExpander((key, writer) =>
    this.#engine.withLoaded(() => this.#writeValue(key, writer)),
  );
  readonly #ahead = Array.from({ length: MAX_KEYS_PER_PREFETCH }, () => new EngineKey());
  readonly #engine: Engine;
  readonly #putter: LocalRecordOverwriter;
  readonly #patches: FollowerPatchApplier;
  readonly #loads: BackgroundDiskReads;
  readonly #key = new EngineKey();
  readonly #view = new RecordView();

  constructor(
    engine: Engine,
    putter: LocalRecordOverwriter,
    patches: FollowerPatchApplier,
    loads: BackgroundDiskReads,
  ) {
    this.#patches = patches;
    this.#engine = engine;
    this.#putter = putter;
    this.#loads = loads;
  }

  /**
   * Applies a list of changes. Returns false if a damaged block stopped it part-way. A patch that does not apply is
   * skipped, and noted in `FollowerPatchApplier.failedOffsets`.
   *
   * Set `isCaughtUp` if the changes come from the log of an identical replica. Each change then states its effect on
   * the count of stored values, so the old record need not be read to update that count.
   */
  put(changes: EncodedRecordChanges, isCaughtUp = false): boolean {
    try {
      this.#engine.withLoaded(() => this.#put(changes, isCaughtUp));
      return true;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return false;
    }
  }

  #put(changes: EncodedRecordChanges, isCaughtUp: boolean): void {
    if (!isCaughtUp) this.#clear(changes);
    const reader = new ChangeListReader(changes);
    const scout = new ChangeListReader(changes);
    for (let count = this.#fetch(scout); count > 0; count = this.#fetch(scout)) {
      for (let i = 0; i < count && reader.next(); i += 1) {
        const { keyEnd, end } = reader;
        const key = this.#ahead[i] as EngineKey;
        if (reader.isRange) continue;
        if (reader.isAbsent) this.#putter.putAbsent(key);
        else if (reader.isPatch) this.#patches.put(key, changes, keyEnd, end);
        else this.#putter.put(key, changes, keyEnd, end, isCaughtUp ? reader.change : undefined);
      }
    }
  }

  /**
   * Prefetches the memtable entries of the next few keys into the CPU cache. Returns how many keys were read from
   * `scout`.
   */
  #fetch(scout: ChangeListReader): number {
    let count = 0;
    while (count < MAX_KEYS_PER_PREFETCH && scout.next())
      (this.#ahead[count++] as EngineKey).pointAtEncoded(scout.bytes, scout.keyStart, scout.keyEnd);
    if (count > 1) this.#engine.prefetch(this.#ahead, count);
    return count;
  }

  /**
   * A list of changes can declare key ranges for which it lists all records. This deletes the local records that lie in
   * those ranges but are not listed. The deletes are applied after the scan, because a write invalidates the memtable's
   * sort order.
   */
  #clear(changes: EncodedRecordChanges): void {
    const ranges = decodeKeyRanges(changes);
    if (ranges.length === 0) return;
    const surplus: Uint8Array[] = [];
    // The received records and the local records are both sorted by key, so compare them in one pass (a merge join).
    const listed = new ChangeListReader(changes);
    let isListed = listed.next();
    forEachRecordSync(this.#engine, ranges, ({ keyBytes, keyStart, keyEnd, recordBytes, recordStart }) => {
      let order = -1;
      for (; isListed; isListed = listed.next()) {
        order = listed.isRange ? -1 : compareBytes(changes, listed.keyStart, listed.keyEnd, keyBytes, keyStart, keyEnd);
        if (order >= 0) break;
      }
      if (order !== 0 && !isAbsent(recordBytes, recordStart)) surplus.push(keyBytes.slice(keyStart, keyEnd));
    });
    for (const key of surplus) this.#putter.putAbsent(this.#key.pointAtEncoded(key, 0, key.length));
  }

  valuesOf(partition: number, keys: readonly Uint8Array[]): EncodedRecordChanges | undefined {
    if (keys.length === 0) return encodeKeyList(keys);
    return this.#loads.answer(
      () => `values of ${partition}`,
      (mayWait) => (mayWait ? this.#engine.withLoaded(() => this.#valuesOf(keys)) : this.#valuesOf(keys)),
      () =>
        this.#engine.load(
          keys.map((key) => new EngineKey().pointAtEncoded(key, 0, key.length)),
          new RecordView(),
        ),
    );
  }

  /** Like `valuesOf`, but blocks on the disk. */
  valuesNow(keys: EncodedKeys): EncodedRecordChanges {
    // If a block is damaged, return the keys without values. That is safe because a damaged replica sends nothing to
    // followers, and a later catch-up reads the values again.
    return readUnlessDamaged(() => this.#engine.withLoaded(() => this.#valuesOf(decodeDistinctKeys([keys])))) ?? keys;
  }

  #valuesOf(keys: readonly Uint8Array[]): EncodedRecordChanges {
    const writer = new ChangeListWriter();
    for (const key of keys) this.#writeValue(key, writer);
    return writer.written;
  }

  #writeValue(key: Uint8Array, writer: ChangeListWriter): void {
    const view = this.#view;
    const found = this.#engine.readStored(this.#key.pointAtEncoded(key, 0, key.length), view);
    if (found && !isAbsent(view.bytes, view.start)) writer.record(key, view.bytes.subarray(view.start, view.end));
    else writer.absent(key);
  }

  /**
   * Reads a page of records for the listed keys. `isOwn` receives each key's offset in `list`, and returns false to
   * skip the key.
   */
  pageOfKeys(
    partition: number,
    list: EncodedKeys,
    isOwn: (start: number) => boolean,
  ): RecordPageForKeyList | undefined {
    const load = (): Promise<void> => this.#readAhead(list, isOwn);
    return this.#loads.answer(
      () => `keys of ${partition}`,
      (mayWait) => this.#pageOfKeys(list, isOwn, mayWait),
      load,
    );
  }

  /** Loads the records of about one page into the caches. The page is read later, because they may change meanwhile. */
  async #readAhead(list: EncodedKeys, isOwn: (start: number) => boolean): Promise<void> {
    const reader = new ChangeListReader(list);
    const view = new RecordView();
    for (let sizeBytes = 0; sizeBytes < PARTITION_SCAN_PAGE_BYTES;) {
      const keys: EngineKey[] = [];
      while (keys.length < LOADED_KEYS && reader.next()) {
        if (isOwn(reader.keyStart)) keys.push(new EngineKey().pointAtEncoded(list, reader.keyStart, reader.keyEnd));
      }
      await this.#engine.load(keys, view);
      if (keys.length < LOADED_KEYS) return;
      for (const key of keys) {
        sizeBytes += key.end - key.start;
        if (this.#engine.withLoaded(() => this.#engine.readStored(key, view))) sizeBytes += view.end - view.start;
      }
    }
  }

  /**
   * Reads one page of records for the listed keys. The page ends early if a key would need a disk read. If `mayWait` is
   * set, the first key of the page is an exception, and is read with blocking I/O.
   */
  #pageOfKeys(list: EncodedKeys, isOwn: (start: number) => boolean, mayWait: boolean): RecordPageForKeyList {
    const writer = new ChangeListWriter();
    const reader = new ChangeListReader(list);
    let at = 0;
    try {
      for (; writer.sizeBytes < PARTITION_SCAN_PAGE_BYTES && reader.next(); at = reader.end) {
        if (!isOwn(reader.keyStart)) continue;
        const key = list.subarray(reader.keyStart, reader.keyEnd);
        if (mayWait && writer.sizeBytes === 0) this.#engine.withLoaded(() => this.#writeValue(key, writer));
        else this.#writeValue(key, writer);
      }
    } catch (error) {
      if (error !== NEEDS_DISK_ERROR || writer.sizeBytes === 0) throw error;
    }
    return { changes: writer.written, rest: at < list.length ? list.subarray(at) : undefined };
  }

  /** Merges a hint (a write accepted while no leader was available) with the local record of its key. */
  merge(
    changes: EncodedRecordChanges,
    node: MergeParts & Pick<NodeParts, 'evictor' | 'ports'>,
    horizon: number,
  ): EncodedRecordChanges | 'had' | 'loading' {
    const reader = new ChangeListReader(changes);
    if (!reader.next()) return 'had';
    const { bytes, keyStart, keyEnd, end } = reader;
    const key = new EngineKey().pointAtEncoded(bytes, keyStart, keyEnd);
    const { recordStore, evictor, ports } = node;
    const sent = decodeRecord(bytes, keyEnd, end);
    const hint = ports.probe.planted('hint-ignores-flush') ? sent : this.#hintWithoutFlushed(key, sent, node);
    if (hint === undefined) {
      ports.probe.reached('flush: an older hint is dropped');
      return 'had';
    }
    const winner = hint.siblings[0] as Sibling;
    const isLate = evictor.isLateHint(key.bucket, winner);
    if (isLate === undefined) return 'loading';
    const merge = (): void => {
      const local = hint.siblings.length > 1 || isLate ? recordStore.record(key) : undefined;
      const merged = withoutDeadSiblings(hint, local, horizon);
      // A hint below the eviction horizon becomes a tombstone, unless the record already includes it. The key may have
      // been evicted and its tombstone purged, so the value would resurrect it (`eviction/eviction-horizons.ts`).
      const isEvicted = isLate && !vectorCoversDot(local?.vector ?? [], winner.dot);
      if (isEvicted) ports.probe.reached('eviction: late hint evicted');
      const record = isEvicted ? { ...merged, siblings: merged.siblings.map(tombstoneOf) } : merged;
      this.#mergeEncoded(key, record === sent ? bytes.subarray(keyEnd, end) : encodeRecord(record), node);
      if (winner.tombstone !== true) evictor.noteWrite(key.bucket, key.bytes, key.start, key.end);
    };
    const tryMerge = (): boolean => recordStore.slotLocks.mergeHint(key, lastWriteWinsStamp(winner), merge);
    recordStore.running.begin(0);
    try {
      const merged = this.#loads.answer(
        () => `hint for ${keyBytesToString(bytes, keyStart, keyEnd)}`,
        (mayWait) => (mayWait ? this.#engine.withLoaded(tryMerge) : tryMerge()),
        () => this.#engine.load([key], new RecordView()),
      );
      const written = recordStore.running.end();
      return merged !== true ? 'loading' : ((written && recordChangesInByteRange(written)) ?? 'had');
    } catch (error) {
      recordStore.running.end();
      // A refusal means that the disk or the memtable is full. Return `loading`, so that the caller retries the merge
      // later.
      if (error instanceof Refusal) return 'loading';
      throw error;
    }
  }

  #hintWithoutFlushed(key: EngineKey, hint: TorcRecord, { recordStore }: MergeParts): TorcRecord | undefined {
    const cutoff = this.#engine.withLoaded(() => recordStore.winnerStampOf(flushCutoffKeyOf(key)));
    return withoutFlushedVersions(hint, this.#engine.flushMarks.stampOf(key), cutoff);
  }

  /** Removes the versions that a flush has deleted. Every record must pass this before it is merged. */
  withoutFlushed(key: EngineKey, record: TorcRecord): TorcRecord | undefined {
    return withoutFlushedVersions(record, this.#engine.flushMarks.stampOf(key));
  }

  mergeRecord(key: EngineKey, record: TorcRecord, node: MergeParts): void {
    this.#mergeEncoded(key, encodeRecord(record), node);
  }

  #mergeEncoded(key: EngineKey, bytes: Uint8Array, { recordStore, stamps }: MergeParts): void {
    // The stamp of a later flush must exceed those of this record, even after a restart.
    stamps.cover(readHighestVersionVectorStamp(bytes, 0), MAX_CLOCK_SKEW_MS);
    const isNone = this.#engine.read(key, this.#view) && isAbsent(this.#view.bytes, this.#view.start);
    if (isNone) {
      this.#putter.put(key, bytes, 0, bytes.length);
      recordStore.keyWrites.signal(key, 'write');
    } else recordStore.merger.mergeBytes(key, bytes);
  }

  /** Reads one page of the partition's records from `ranges`, which must be in key order. */
  page(
    partition: number,
    ranges: readonly KeyRange[],
    from: Uint8Array | undefined,
    isForMerge = false,
  ): RecordPageForKeyRange | undefined {
    const left = from === undefined ? ranges : rangesFrom(ranges, from);
    const walk = new PartitionPageReader(this.#engine, left, isForMerge);
    return this.#loads.answer(
      () => `page of ${partition}`,
      (mayWait) => walk.read(mayWait),
      () => walk.load(),
    );
  }
}

function rangesFrom(ranges: readonly KeyRange[], from: Uint8Array): KeyRange[] {
  const isBelow = (to: Uint8Array | undefined): boolean =>
    to !== undefined && compareBytes(to, 0, to.length, from, 0, from.length) <= 0;
  const [first, ...others] = ranges.filter(({ to }) => !isBelow(to));
  if (first === undefined) return [];
  const isInside = compareBytes(first.from, 0, first.from.length, from, 0, from.length) < 0;
  return [isInside ? { ...first, from } : first, ...others];
}

/**
 * Returns a hinted write without the concurrent versions (siblings) that have been deleted since it was made. Merging
 * those versions would resurrect them if their tombstones have been purged.
 *
 * Every version older than the timestamp `horizon` has reached the leader. If such a version is missing from the
 * leader's record (`local`), it must have been deleted. The newest version is the hinted write itself, and is always
 * kept.
 */
function withoutDeadSiblings(hint: TorcRecord, local: TorcRecord | undefined, horizon: number): TorcRecord {
  if (hint.siblings.length === 1) return hint;
  const min = Math.min(horizon, Math.max(...hint.siblings.map(({ dot }) => dot.stamp)));
  const siblings = hint.siblings.filter(
    ({ dot }) => dot.stamp >= min || local?.siblings.some((kept) => sameDot(kept.dot, dot)) === true,
  );
  return siblings.length === hint.siblings.length ? hint : { vector: hint.vector, siblings };
}
