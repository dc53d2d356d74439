/**
 * Writes flush marks, and hides the keys and pages that they have deleted (`docs/internals/flushes.md`). A mark is
 * *pending* until those records have been freed, and then *finished*.
 *
 * Invariants:
 * 1. The copy in memory equals the stored pending marks, however they arrive or leave: by a write, a rollback, an
 *    import or a dropped range.
 * 2. `Engine.read`, `Engine.readForWrite` and the cursors of snapshots never show a hidden record. Replication copies
 *    and compares the stored records instead, so it treats marks and hidden records like all others.
 * 3. `Engine.valueCount` counts stored values, hidden or not. The counts in a partition's pending marks add up to its
 *    visible keys, and change in the same log entry as these.
 */
import { copyBetweenDataViews, dataViewOf, readU32BigEndian } from '@torc/base/bytes';
import { DamageError, Refusal } from '@torc/base/errors';
import { SLOT_GROUP_COUNT, slotGroupOf } from '@torc/base/position';
import { winningSiblingIsTombstone, winningSiblingStamp } from '@torc/base/record/encoded-record';
import { ABSENT_RECORD } from '../absent-record.ts';
import { KEY_COUNT_DECREMENT, KEY_COUNT_INCREMENT, KEY_COUNT_UNCHANGED } from '../commit-log/entry.ts';
import { FORMAT_VERSION_OF_RELEASE_0_4 } from '../commit-log/frame.ts';
import type { BlockRequest } from '../cursor.ts';
import type { Engine } from '../engine.ts';
import {
  databaseOfBucket,
  type EngineKey,
  FIRST_COLLECTION_PAGE_BUCKET,
  isDataBucket,
  isFlushMarkBucket,
  KEY_PREFIX_BYTES,
  type KeyRange,
  readBucketFromKeyPrefix,
} from '../key.ts';
import { RecordView } from '../read/record-view.ts';
import { cursorOverCurrentData } from '../read/snapshot.ts';
import { type PendingFlushStamps, UNREADABLE_MARK } from '../flush-marks/hiding-cursor.ts';
import {
  encodeFlushMark,
  encodeTombstoneOfHidden,
  FLUSH_MARKS_RANGE,
  flushMarkKeyAt,
  isHiddenByMark,
  keyCountOfMark,
  pendingStampOfMark,
  type SlotGroupRange,
  slotGroupsOfPart,
} from '../flush-marks/mark.ts';
import { PendingMarks } from '../flush-marks/pending-marks.ts';

export class FlushMarks {
  /** Whether any mark is pending. Otherwise no record is hidden. */
  any = false;
  /** The highest stamp of the marks that were written or loaded since the start. */
  highestStamp = 0;
  /** Called, in the middle of a write, when `highestStamp` has risen or the first mark has become pending. */
  onMark: () => void = () => {};
  /** Whether the current write is this node's own. A follower receives the counts from its leader instead. */
  isOwnWrite: () => boolean = () => false;
  readonly #engine: Engine;
  readonly #ignoresCommit: boolean;
  readonly #pending = new PendingMarks();
  readonly #key = flushMarkKeyAt(0, 0);
  readonly #view = new RecordView();
  /** The record that was stored last, cached because the same one is usually stored under many keys. */
  #record = ABSENT_RECORD;
  #recordWords = dataViewOf(ABSENT_RECORD);
  /**
   * For each database, the number of keys that were added (or removed, if negative) since `saveKeyCounts` last ran.
   * `group` is the slot group of one of these keys, and its mark will store the change.
   */
  readonly #unsaved = new Map<number, { readonly group: number; keyCount: number }>();
  /**
   * The newest log batch that contains marks, and these marks as database × `SLOT_GROUP_COUNT` + slot group. They are
   * read again if the batch is rolled back.
   */
  #written: { readonly batch: number; readonly marks: number[] } = { batch: -1, marks: [] };

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#ignoresCommit = engine.parts.probe.planted('flush-visible-before-commit');
  }

  /** The databases that have a pending mark. */
  get databases(): number[] {
    return [...this.#pending.databases.keys()];
  }

  /** The log batch that last changed the stamp of a mark in these databases, or 0 if none has since the start. */
  get lastBatch(): number {
    return Math.max(0, ...Array.from(this.#pending.databases.values(), ({ batch }) => batch));
  }

  has(db: number): boolean {
    return this.#pending.databases.has(db);
  }

  /** Returns the highest stamp of the pending marks in these slot groups, or 0 if there is none. */
  pendingStampIn({ db, first, last }: SlotGroupRange): number {
    const stamps = this.#pending.databases.get(db)?.stamps.subarray(first, last + 1);
    return stamps?.reduce((highest, stamp) => Math.max(highest, stamp), 0) ?? 0;
  }

  /** Returns the stamp of the mark of a key or page, pending or finished, or 0. It may block on the disk. */
  stampOf({ bucket, position }: EngineKey): number {
    if (this.#engine.formatVersion < FORMAT_VERSION_OF_RELEASE_0_4) return 0;
    const view = this.#view;
    return this.#read(databaseOfBucket(bucket), slotGroupOf(position))
      ? winningSiblingStamp(view.bytes, view.start)
      : 0;
  }

  /** See `Engine.keyCount`. */
  keyCountOf(db: number): number {
    const storedCount = this.#engine.valueCount(db);
    const database = this.#pending.databases.get(db);
    if (database === undefined) return storedCount;
    const keyCount = database.keyCount + database.finishedKeyCount + (this.#unsaved.get(db)?.keyCount ?? 0);
    return Math.max(0, Math.min(storedCount, keyCount));
  }

  /** False while only a part of the database's slot groups has pending marks. */
  isKeyCountExact(db: number): boolean {
    return (this.#pending.databases.get(db)?.pendingGroups ?? SLOT_GROUP_COUNT) === SLOT_GROUP_COUNT;
  }

  /** Whether the stored record of a key or page is hidden. */
  hides(key: EngineKey, bytes: Uint8Array, start: number): boolean {
    if (!isDataBucket(key.bucket)) return false;
    const [db, group] = [databaseOfBucket(key.bucket), slotGroupOf(key.position)];
    // The damaged mark may have been repaired since it was loaded. If not, this throws a `DamageError`.
    if (this.#pendingStampAt(db, group) === UNREADABLE_MARK) this.#load(db, group);
    return isHiddenByMark(bytes, start, this.#pendingStampAt(db, group));
  }

  /** If the record that `view` shows is hidden, makes `view` show an absent key, and returns true. */
  hide(key: EngineKey, view: RecordView): boolean {
    if (!this.hides(key, view.bytes, view.start)) return false;
    view.hide(view.end - view.start, !winningSiblingIsTombstone(view.bytes, view.start));
    const batch = this.#pending.databases.get(databaseOfBucket(key.bucket))?.batch ?? 0;
    if (batch !== 0 && !this.#ignoresCommit)
      view.pendingBatch = Math.max(view.pendingBatch, this.#engine.pending.of(batch >>> 0));
    return true;
  }

  /** Returns an ordinary tombstone that can replace a hidden record. Only a key needs more than the absent record. */
  tombstoneOf({ bucket, position }: EngineKey, bytes: Uint8Array, start: number, end: number): Uint8Array {
    if (bucket >= FIRST_COLLECTION_PAGE_BUCKET) return ABSENT_RECORD;
    return encodeTombstoneOfHidden(bytes, start, end, this.#pendingStampAt(bucket, slotGroupOf(position)));
  }

  share(): PendingFlushStamps {
    return this.#pending.share();
  }

  /** Deletes all keys in these slot groups. `stamp` must exceed the stamps of all stored records. */
  write(groups: SlotGroupRange, stamp: number): void {
    this.saveKeyCounts();
    const mark = encodeFlushMark(stamp, 0);
    for (let group = groups.first; group <= groups.last; group += 1) this.#put(groups.db, group, mark);
  }

  /**
   * Replaces a hidden record with a tombstone, without a disk read. The caller has found the record in a snapshot, and
   * no memtable or table has been added or removed since. Does nothing if the key has been written meanwhile.
   */
  free(key: EngineKey, sizeBytes: number, isValue: boolean, tombstone: Uint8Array = ABSENT_RECORD): void {
    const { memtable } = this.#engine;
    const ref = memtable.find(key);
    if (ref !== 0 && !this.hides(key, memtable.bytesOf(ref), memtable.recordAt(ref))) return;
    this.#view.assume(ref, 0);
    this.#view.hide(
      sizeBytes,
      ref === 0 ? isValue : !winningSiblingIsTombstone(memtable.bytesOf(ref), memtable.recordAt(ref)),
    );
    this.#store(key, tombstone, KEY_COUNT_UNCHANGED);
  }

  /** Call when these slot groups have no hidden records left. */
  finish({ db, first, last }: SlotGroupRange): void {
    this.saveKeyCounts();
    let [stamp, mark] = [0, ABSENT_RECORD];
    for (let group = first; group <= last; group += 1) {
      const pendingStamp = this.#pendingStampAt(db, group);
      if (pendingStamp === 0 || pendingStamp === UNREADABLE_MARK) continue;
      if (pendingStamp !== stamp) [stamp, mark] = [pendingStamp, encodeFlushMark(pendingStamp, undefined)];
      this.#put(db, group, mark);
    }
  }

  /** Adds the effect of this node's latest writes to the marks' counts. Call it before their log entry is complete. */
  saveKeyCounts(): void {
    if (this.#unsaved.size === 0) return;
    const unsaved = [...this.#unsaved];
    this.#unsaved.clear();
    if (this.#isLogStopped()) return;
    for (const [db, { group, keyCount }] of unsaved) {
      const stamp = this.#pendingStampAt(db, group);
      if (keyCount === 0 || stamp === 0 || this.#engine.parts.probe.planted('flush-count-not-saved')) continue;
      this.#put(db, group, encodeFlushMark(stamp, (this.#pending.databases.get(db)?.keyCounts[group] ?? 0) + keyCount));
    }
  }

  /**
   * Notes a write, whose record begins at `bytes[start]`. `change` is its effect on the number of visible values.
   * Returns its effect on the number of stored values, which differs if it replaces a hidden one.
   */
  onWrite(key: EngineKey, old: RecordView, bytes: Uint8Array, start: number, change: number): number {
    const { bucket, position } = key;
    if (isFlushMarkBucket(bucket)) this.#onMarkWrite(databaseOfBucket(bucket), slotGroupOf(position), bytes, start);
    else if (change !== KEY_COUNT_UNCHANGED) this.#count(bucket, slotGroupOf(position), change);
    if (!old.hidesValue) return change;
    return change === KEY_COUNT_INCREMENT ? KEY_COUNT_UNCHANGED : KEY_COUNT_DECREMENT;
  }

  /** Call after the memtable has been rolled back. */
  onRefused(batch: number): void {
    this.#unsaved.clear();
    if (this.#written.batch !== batch) return;
    for (const mark of this.#written.marks.splice(0))
      this.#tryLoad(Math.floor(mark / SLOT_GROUP_COUNT), mark % SLOT_GROUP_COUNT);
  }

  /** Reads the marks at startup. */
  loadAll(): void {
    const { formatVersion, parts } = this.#engine;
    if (formatVersion < FORMAT_VERSION_OF_RELEASE_0_4 || parts.probe.planted('flush-marks-not-loaded')) return;
    try {
      this.#pending.addStored(cursorOverCurrentData(parts, FLUSH_MARKS_RANGE), (cursor) =>
        cursor.provide(parts.blocks.loadOwned(cursor.wants as BlockRequest)),
      );
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      for (const [bucket, count] of parts.counts.all())
        if (isFlushMarkBucket(bucket) && count > 0) this.#loadGroups(slotGroupsOfPart(databaseOfBucket(bucket), 0, 0));
    }
    this.any = this.#pending.databases.size > 0;
    for (const { stamps } of this.#pending.databases.values()) for (const stamp of stamps) this.#noteStamp(stamp);
  }

  /** Call after a range of one bucket was imported or dropped. */
  onRangeReplaced({ from, to }: KeyRange): void {
    const bucket = readBucketFromKeyPrefix(from, 0);
    const db = databaseOfBucket(bucket);
    if (!isFlushMarkBucket(bucket) || (!this.has(db) && this.#engine.valueCount(bucket) === 0)) return;
    const isBounded = to !== undefined && to.length >= KEY_PREFIX_BYTES && readBucketFromKeyPrefix(to, 0) === bucket;
    this.#loadGroups({
      db,
      first: from.length >= KEY_PREFIX_BYTES ? slotGroupOf(readU32BigEndian(from, 2)) : 0,
      last: isBounded ? slotGroupOf(readU32BigEndian(to, 2)) : SLOT_GROUP_COUNT - 1,
    });
  }

  /** Call after damaged blocks were discarded. */
  reloadPending(): void {
    for (const db of this.databases) this.#loadGroups(slotGroupsOfPart(db, 0, 0));
  }

  #isLogStopped(): boolean {
    try {
      this.#engine.log.requireRunning();
      return false;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return true;
    }
  }

  #pendingStampAt(db: number, group: number): number {
    return this.#pending.databases.get(db)?.stamps[group] ?? 0;
  }

  #count(bucket: number, group: number, change: number): void {
    const stamp = this.#pendingStampAt(bucket, group);
    const added = change === KEY_COUNT_INCREMENT ? 1 : -1;
    if (stamp === 0) return this.#pending.databases.get(bucket)?.addFinishedKeys(group, added);
    if (stamp === UNREADABLE_MARK || !this.isOwnWrite()) return;
    let unsaved = this.#unsaved.get(bucket);
    if (unsaved === undefined) this.#unsaved.set(bucket, (unsaved = { group, keyCount: 0 }));
    unsaved.keyCount += added;
  }

  #onMarkWrite(db: number, group: number, bytes: Uint8Array, start: number): void {
    const batch = this.#engine.openBatch;
    this.#engine.raiseFormatVersion(FORMAT_VERSION_OF_RELEASE_0_4);
    if (this.#written.batch !== batch) this.#written = { batch, marks: [] };
    this.#written.marks.push(db * SLOT_GROUP_COUNT + group);
    this.#set(db, group, pendingStampOfMark(bytes, start), keyCountOfMark(bytes, start), batch);
    this.#noteStamp(winningSiblingStamp(bytes, start));
  }

  #set(db: number, group: number, stamp: number, keyCount: number, batch: number): void {
    const hadAny = this.any;
    this.#pending.set(db, group, stamp, keyCount, batch);
    this.any = this.#pending.databases.size > 0;
    if (this.any && !hadAny) this.onMark();
  }

  #noteStamp(stamp: number): void {
    if (stamp <= this.highestStamp || stamp === UNREADABLE_MARK) return;
    this.highestStamp = stamp;
    this.onMark();
  }

  #put(db: number, group: number, mark: Uint8Array): void {
    const key = flushMarkKeyAt(db, group, this.#key);
    const wasPending = this.#pendingStampAt(db, group) !== 0;
    const isPending = !winningSiblingIsTombstone(mark, 0);
    const change = isPending ? KEY_COUNT_INCREMENT : KEY_COUNT_DECREMENT;
    this.#view.assume(this.#engine.memtable.find(key), wasPending ? mark.length : 0);
    this.#store(key, mark, wasPending === isPending ? KEY_COUNT_UNCHANGED : change);
  }

  /** `#view` must describe the record that is replaced. */
  #store(key: EngineKey, record: Uint8Array, change: number): void {
    const engine = this.#engine;
    const ref = engine.writer.stage(key, this.#view, record.length, false);
    if (record !== this.#record) [this.#record, this.#recordWords] = [record, dataViewOf(record)];
    const { memtable } = engine;
    copyBetweenDataViews(this.#recordWords, 0, record.length, memtable.wordsOf(ref), memtable.recordAt(ref));
    engine.writer.publish(ref, key, this.#view, change);
  }

  #read(db: number, group: number): boolean {
    return this.#engine.withLoaded(() => this.#engine.read(flushMarkKeyAt(db, group, this.#key), this.#view));
  }

  #load(db: number, group: number): void {
    if (!this.#read(db, group)) return this.#set(db, group, 0, 0, 0);
    const { bytes, start } = this.#view;
    this.#set(db, group, pendingStampOfMark(bytes, start), keyCountOfMark(bytes, start), 0);
    this.#noteStamp(winningSiblingStamp(bytes, start));
  }

  #tryLoad(db: number, group: number): void {
    try {
      this.#load(db, group);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#set(db, group, UNREADABLE_MARK, 0, 0);
    }
  }

  #loadGroups({ db, first, last }: SlotGroupRange): void {
    for (let group = first; group <= last; group += 1) this.#tryLoad(db, group);
  }
}
