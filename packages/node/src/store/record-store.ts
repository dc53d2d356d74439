/**
 * A node's records in the storage engine, as commands see them (`RecordReadWriteAccess`). This class reads records, and
 * owns the parts that change them: `admission` checks a write, `writer` creates a new version, and `merger` adds the
 * versions of other nodes. All of them share one record view, so that reads and writes allocate nothing.
 */
import type { Advice } from '@torc/base/advice';
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { decodeRecord } from '@torc/base/record/codec';
import {
  siblingCount,
  winningSiblingExpiresAtMs,
  winningSiblingIsTombstone,
  winningSiblingStamp,
  winningSiblingType,
  winningSiblingValueOffset,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import { readWinningSiblingExpiresAtMs } from '@torc/base/record/in-place';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import { STRING } from '@torc/base/record/value-type';
import type { VersionVector } from '@torc/base/record/version-vector';
import { liveSiblings } from '@torc/base/record/visibility';
import { copyToSlab } from '@torc/base/slab';
import type { Collection } from '@torc/collections/collection';
import { ABSENT_RECORD_VERSION_DOT } from '@torc/storage/absent-record';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { RECORD_FROM_ACTIVE_MEMTABLE, RecordView } from '@torc/storage/read/record-view';
import type { NodeLimits } from '../limits.ts';
import type { RunSizeMeter } from '../memory/run-size-meter.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { ExpiryClockSaver } from '../time/expiry-clock-saver.ts';
import type { HybridTimestampSource } from '../time/hybrid-timestamp-source.ts';
import { versionBeforeAbsence } from './absence.ts';
import { GarbageQueue } from './collections/garbage-queue.ts';
import { InPlaceRecordPatcher } from './collections/in-place-record-patcher.ts';
import { StoredCollections, type StoredCollectionsDeps } from './collections/stored-collections.ts';
import { StoredPages } from './collections/stored-pages.ts';
import { WatchStampAliases } from './collections/watch-stamp-aliases.ts';
import { ExpiredKeyAccessReporter } from './expired-key-access-reporter.ts';
import { KeyWriteSignal } from './key-write-signal.ts';
import { PurgedTombstones } from './purged-tombstones.ts';
import { RecordMerger } from './record-merger.ts';
import { RecordPublisher } from './record-publisher.ts';
import { RecordWriter, type VersionVectorWriterIdentity } from './record-writer.ts';
import { RunningCommand } from './running-command.ts';
import { REUSED_SCRATCH_BYTES, ScratchBuffer } from './scratch-buffer.ts';
import { SlotLocks } from './slot-locks.ts';
import { type ValueVersionToWrite, type KeyReadResultView, ValueBytesCopier } from './views.ts';
import { WriteAdmission } from './write-admission.ts';
import type { WriteSetBug } from './write-set-bugs.ts';
import { WriteSet } from './write-set.ts';

/** The 64-bit FNV prime. */
const DOT_HASH_FACTOR = 0x100_0000_01b3n;
const DOT_HASH_BITS = 48;

/** The versions of records with siblings begin here, above the timestamps of writes. They have no order. */
export const FIRST_HASHED_VERSION: number = 2 ** 53 - 2 ** DOT_HASH_BITS;

export interface RecordStoreDeps extends StoredCollectionsDeps {
  readonly clock: ExpiryClock;
  readonly monotonicClock: Pick<Clock, 'monotonicMs'>;
  readonly limits: NodeLimits;
  readonly advice: Advice;
  readonly runSize: RunSizeMeter;
  readonly probe: TestInstrumentationProbe;
  /** Injects a bug, to test the simulator's checkers: a merge keeps at most two siblings. */
  readonly dropsSiblings?: boolean;
  /** Injects another bug: a string that replaces a collection keeps its type. */
  readonly keepsType?: boolean;
  readonly writeSetBug?: WriteSetBug | undefined;
}

export class RecordStore {
  readonly #engine: Engine;
  readonly #stamps: HybridTimestampSource;
  readonly #clock: ExpiryClock;
  readonly limits: NodeLimits;
  readonly #siblingBuckets: ReadonlySet<number>;
  readonly #view = new RecordView();
  readonly admission: WriteAdmission;
  readonly writer: RecordWriter;
  readonly merger: RecordMerger;
  readonly running: RunningCommand;
  readonly runSize: RunSizeMeter;
  readonly slotLocks: SlotLocks;
  readonly expiries: ExpiredKeyAccessReporter;
  readonly clockSaver: ExpiryClockSaver;
  readonly purged: PurgedTombstones;
  readonly pages: StoredPages;
  readonly garbage: GarbageQueue = new GarbageQueue();
  readonly stampAliases: WatchStampAliases = new WatchStampAliases();
  readonly collections: StoredCollections;
  readonly writeSetBug: WriteSetBug | undefined;
  readonly mayBeStale = false;
  readonly keyWrites: KeyWriteSignal = new KeyWriteSignal();
  /** Called with the size of work that is about to be done in one turn. A ring member then warns its peers. */
  warnOfStall: (bytes: number) => void = () => {};
  readonly #values = new ValueBytesCopier();
  /**
   * Copies the values of transactions into their records. One instance serves all transactions, because consecutive
   * ones usually read from the same input buffer.
   */
  readonly #pendingValues = new ValueBytesCopier();
  #scratch: ScratchBuffer | undefined;

  constructor(deps: RecordStoreDeps, identity: VersionVectorWriterIdentity) {
    const { engine, limits, advice, stamps, dropsSiblings = false, keepsType = false } = deps;
    this.#engine = engine;
    this.runSize = deps.runSize;
    this.running = new RunningCommand(engine, limits.changeBytes);
    this.expiries = new ExpiredKeyAccessReporter(deps.clock);
    this.clockSaver = new ExpiryClockSaver(engine, deps.clock);
    this.purged = new PurgedTombstones(deps);
    const patcher = new InPlaceRecordPatcher(engine, this.running);
    this.pages = new StoredPages(engine, this, patcher, identity.actor);
    this.collections = new StoredCollections(deps, this.pages, identity.actor);
    this.writeSetBug = deps.writeSetBug;
    this.#stamps = stamps;
    this.#clock = deps.clock;
    this.limits = limits;
    this.#siblingBuckets = new Set(deps.buckets.filter((one) => one.conflict === 'siblings').map(({ db }) => db));
    const { expiries, garbage, keyWrites, running } = this;
    const publisher = new RecordPublisher(engine, running, keyWrites);
    const shared = { engine, limits, expiries, garbage, running, publisher, view: this.#view };
    this.slotLocks = new SlotLocks(running, keyWrites, deps.probe);
    this.admission = new WriteAdmission({ ...shared, advice, slotLocks: this.slotLocks, runSize: this.runSize });
    this.writer = new RecordWriter(
      {
        ...shared,
        stamps,
        patcher,
        keyWrites,
        keepsType,
        admission: this.admission,
        values: this.#values,
        siblingBuckets: this.#siblingBuckets,
      },
      identity,
    );
    this.merger = new RecordMerger({ ...shared, dropsSiblings });
  }

  /** Prefetches the memory that reads and writes of these keys will access. */
  fetch(keys: readonly EngineKey[], count: number): void {
    this.#engine.prefetch(keys, count);
  }

  /** Releases references to large value buffers, so that they can be garbage-collected. */
  forget(): void {
    this.#values.forget();
    this.#pendingValues.forget();
  }

  /** Reads the key's newest live value. Throws if the command must wait for the disk, a lock or memory. */
  read(key: EngineKey, into: KeyReadResultView): boolean {
    const view = this.#view;
    if (this.slotLocks.any) this.slotLocks.requireReadable(key);
    into.live = false;
    into.pendingBatch = 0;
    if (!this.#engine.read(key, view)) {
      if (view.hiddenBytes > 0) into.pendingBatch = view.pendingBatch;
      return false;
    }
    const { bytes, start } = view;
    into.pendingBatch = view.pendingBatch;
    if (siblingCount(bytes, start) > 1 && this.running.isActive) this.#noteExpiredSiblings(key);
    if (winningSiblingIsTombstone(bytes, start)) return this.#readBehindWinner(key, into);
    const words = view.from === RECORD_FROM_ACTIVE_MEMTABLE ? this.#engine.memtable.wordsOf(view.ref) : undefined;
    const expiresAtMs =
      words === undefined ? winningSiblingExpiresAtMs(bytes, start) : readWinningSiblingExpiresAtMs(words, start);
    if (this.hasExpired(expiresAtMs)) {
      // The leader deletes the value after the command, so this read counts as a write.
      if (this.slotLocks.any) this.slotLocks.requireWritable(key);
      this.running.foundExpired(key);
      this.clockSaver.noteExpired(expiresAtMs);
      this.expiries.onFound?.(key, expiresAtMs);
      return this.#readBehindWinner(key, into);
    }
    if (expiresAtMs !== 0) this.expiries.foundAlive(expiresAtMs);
    into.live = true;
    into.bytes = bytes;
    into.valueStart = winningSiblingValueOffset(bytes, start);
    into.valueEnd = into.valueStart + winningSiblingValueLength(bytes, start);
    if (into.needsValue && !into.isPartial) this.runSize.add(into.valueEnd - into.valueStart);
    into.expiresAtMs = expiresAtMs;
    into.type = winningSiblingType(bytes, start);
    into.words = words ?? (into.type === STRING ? undefined : this.#engine.lend(view));
    return true;
  }

  /** See `StoredCollections.open`. */
  collection(key: EngineKey, view: KeyReadResultView): Collection {
    return this.collections.open(key, view);
  }

  /**
   * Reads the newest live value of a key whose winning version is deleted or expired. Such a value can exist in a
   * database that keeps concurrent versions (siblings).
   */
  #readBehindWinner({ bucket }: EngineKey, into: KeyReadResultView): boolean {
    const { bytes, start, end } = this.#view;
    if (siblingCount(bytes, start) === 1) return false;
    return into.show(this.live(bucket, decodeRecord(bytes, start, end))[0], into.pendingBatch);
  }

  /** A command can also see that a version behind the winner has expired. */
  #noteExpiredSiblings(key: EngineKey): void {
    if (!this.#siblingBuckets.has(key.bucket)) return;
    const { bytes, start, end } = this.#view;
    const hasExpired = ({ tombstone, expiresAtMs = 0 }: Sibling): boolean =>
      tombstone !== true && this.hasExpired(expiresAtMs);
    if (decodeRecord(bytes, start, end).siblings.slice(1).some(hasExpired)) this.running.foundExpired(key);
  }

  /** Whether an expiry time has passed. An `expiresAtMs` of 0 means never. */
  hasExpired(expiresAtMs: number): boolean {
    return expiresAtMs !== 0 && expiresAtMs <= this.#clock.wallMs();
  }

  keepsSiblings(bucket: number): boolean {
    return this.#siblingBuckets.has(bucket);
  }

  /**
   * Returns the record's live values, newest first. The database's conflict rule decides whether these include
   * concurrent values (siblings) or only the latest.
   */
  live(bucket: number, record: TorcRecord | undefined): readonly Sibling[] {
    const rule = this.keepsSiblings(bucket) ? 'siblings' : 'latest';
    if (record === undefined) return [];
    const wallMs = this.#clock.wallMs();
    for (const { expiresAtMs = 0 } of record.siblings)
      if (expiresAtMs <= wallMs) this.clockSaver.noteExpired(expiresAtMs);
    return liveSiblings(record, rule, wallMs);
  }

  /**
   * The version that WATCH compares (`stampOfRecord`). A key without a record has the stamp of the last flush or
   * purge, because it may have been written before that.
   */
  stampOf(key: EngineKey): number {
    const stamp = this.#engine.read(key, this.#view) ? this.stampOfRecord(this.#view) : 0;
    if (stamp > ABSENT_RECORD_VERSION_DOT.stamp) return stamp;
    return Math.max(stamp, this.#engine.flushMarks.stampOf(key), this.purged.latestStampOf(key));
  }

  /**
   * The timestamp of a record's only version, which does not change when the collector rewrites a head. Concurrent
   * versions yield a hash of all their dots, because a hint can add an older sibling, or win with an equal timestamp.
   */
  stampOfRecord({ bytes, start, end }: RecordView): number {
    const unchanged = versionBeforeAbsence(bytes, start);
    if (unchanged !== undefined) return unchanged;
    if (siblingCount(bytes, start) === 1) return this.stampAliases.clientStampOf(winningSiblingStamp(bytes, start));
    return hashOfDots(decodeRecord(bytes, start, end).siblings);
  }

  /**
   * Runs `store`, which replaces the head with the timestamp `stamp` by one that has the same elements, or else writes
   * nothing. The new head keeps the old one's rank against hints, and does not make WATCH fail.
   */
  rewriteHead(stamp: number, store: () => void): void {
    const { publishedRecords } = this.#engine;
    this.running.keepingRank(store);
    if (this.#engine.publishedRecords > publishedRecords) this.stampAliases.add(stamp, this.lastStamp);
  }

  /** The timestamp of the key's winning version, which may be a tombstone, or 0 if it has none. */
  winnerStampOf(key: EngineKey): number {
    const view = this.#view;
    return this.#engine.read(key, view) ? winningSiblingStamp(view.bytes, view.start) : 0;
  }

  /** Returns a decoded copy of the record, if any. Throws `NEEDS_DISK_ERROR` if that requires a disk read. */
  record(key: EngineKey): TorcRecord | undefined {
    const view = this.#view;
    if (this.slotLocks.any) this.slotLocks.requireReadable(key);
    if (!this.#engine.read(key, view)) return undefined;
    this.runSize.add(view.end - view.start);
    return decodeRecord(view.bytes, view.start, view.end);
  }

  /** Returns a copy of the record's bytes, if any. Throws `NEEDS_DISK_ERROR` if that requires a disk read. */
  recordBytes(key: EngineKey): Uint8Array | undefined {
    const view = this.#view;
    return this.#engine.read(key, view) ? copyToSlab(view.bytes, view.start, view.end) : undefined;
  }

  prepare(): void {
    // On a standalone node, the rows of the previous command thus count towards the turn's time for commands.
    if (this.running.writeRows !== undefined && !this.running.isActive) this.running.writeRows();
    this.#stamps.refresh();
    this.expiries.beginCommand();
  }

  /**
   * The timestamp of the latest write, valid immediately after it. Write methods do not return it, because V8 would
   * allocate a heap number for each call.
   */
  get lastStamp(): number {
    return this.#stamps.last;
  }

  write(key: EngineKey, next: ValueVersionToWrite): void {
    this.writer.write(key, next);
  }

  writeSeen(key: EngineKey, next: ValueVersionToWrite, context: VersionVector): void {
    this.writer.writeSeen(key, next, context);
  }

  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    this.admission.requireSizes(keyBytes, valueBytes, storedBytes);
  }

  /** The memory for write sets that end within one synchronous call. Only one of them may exist at a time. */
  get scratch(): ScratchBuffer {
    return (this.#scratch ??= new ScratchBuffer(this.limits, REUSED_SCRATCH_BYTES));
  }

  writeSet(): WriteSet {
    return new WriteSet(this, this.scratch, this.#pendingValues);
  }

  hashOf(key: EngineKey): number {
    return this.#engine.memtable.hashOf(key);
  }
}

/** A polynomial hash that fits wherever a timestamp does. */
function hashOfDots(siblings: readonly Sibling[]): number {
  const numbers = siblings.flatMap(({ dot }) => [dot.actor, dot.stamp]);
  const hash = numbers.reduce((sum, next) => BigInt.asUintN(DOT_HASH_BITS, sum * DOT_HASH_FACTOR + BigInt(next)), 0n);
  return FIRST_HASHED_VERSION + Number(hash);
}
