/**
 * Reads and writes a node's records in the storage engine, and builds the new record for each write.
 *
 * Nearly all writes are "blind", meaning that the client sent no causal context, and their key has a short version
 * vector. Their records are encoded directly into the memtable (`record/encoded-record.ts`). All other writes take a
 * slower path that decodes the record into objects (`record/write.ts`). Both paths produce the same bytes.
 */
// oxlint-disable max-lines -- reads and writes share one record view and one version object, to allocate nothing
import { copyBytes, equalBytes } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import { STRING } from '@torc/base/record/value-type';
import type { VersionVector } from '@torc/base/record/version-vector';
import { decodeRecord, encodedRecordBytes, encodeRecord, encodeRecordInto } from '@torc/base/record/codec';
import {
  versionVectorEndOffset,
  overwriteRecordInPlace,
  readWinningSiblingExpiresAtMs,
  writeRecordHeaderForNewKey,
  VersionVectorScanResult,
} from '@torc/base/record/in-place';
import { tombstoneLosingCollectionSiblings } from '@torc/base/record/losing-collections';
import { mergeRecords } from '@torc/base/record/merge';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import {
  vectorLengthAfterBlindWrite,
  recordSizeAfterBlindWrite,
  readHighestVersionVectorStamp,
  isSingleSiblingRecord,
  optionalRecordFieldsBytes,
  siblingCount,
  recordSupersedes,
  winningSiblingExpiresAtMs,
  winningSiblingIsTombstone,
  winningSiblingLastWriteWinsStamp,
  winningSiblingStamp,
  winningSiblingType,
  winningSiblingValueOffset,
  winningSiblingValueLength,
  encodeBlindWrite,
  writeOptionalRecordFields,
  type BlindWriteMetadata,
} from '@torc/base/record/encoded-record';
import {
  highestStampInRecordOrCausalContext,
  forwardedLastWriteWinsStamp,
  recordAfterWrite,
} from '@torc/base/record/write';
import { copyToSlab } from '@torc/base/slab';
import type { Collection } from '@torc/collections/collection';
import type { UncommittedPageDraft } from '@torc/collections/pages/draft';
import type { Engine } from '@torc/storage/engine';
import {
  KEY_COUNT_INCREMENT,
  ENTRY_HEADER_BYTES,
  KEY_COUNT_DECREMENT,
  KEY_COUNT_UNCHANGED,
} from '@torc/storage/commit-log/entry';
import { type EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import { RECORD_FROM_ACTIVE_MEMTABLE, RecordView } from '@torc/storage/read/record-view';
import { liveSiblings } from '@torc/base/record/visibility';
import type { NodeLimits } from '../limits.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { CollectionFeatureGate } from './collections/collection-feature-gate.ts';
import { StoredCollections, type StoredCollectionsDeps } from './collections/stored-collections.ts';
import { GarbageQueue } from './collections/garbage-queue.ts';
import { WatchStampAliases } from './collections/watch-stamp-aliases.ts';
import { InPlaceRecordPatcher } from './collections/in-place-record-patcher.ts';
import { StoredPages } from './collections/stored-pages.ts';
import { ExpiredKeyAccessReporter } from './expired-key-access-reporter.ts';
import { KeyWriteSignal } from './key-write-signal.ts';
import { RunningCommand } from './running-command.ts';
import { ScratchBuffer } from './scratch-buffer.ts';
import { requireWithinSiblingLimits } from './sibling-limits.ts';
import { forwardedWriteOrderStamp } from './order-stamp.ts';
import type { HybridTimestampSource } from '../time/hybrid-timestamp-source.ts';
import { type ValueVersionToWrite, type KeyReadResultView, ValueBytesCopier } from './views.ts';
import { WriteSet, type WriteSetTotals } from './write-set.ts';
import type { WriteSetBug } from './write-set-bugs.ts';

export interface VersionVectorWriterIdentity {
  readonly actor: number;
  /**
   * A version vector lists each node's writes as intervals of timestamps. A new write normally extends this node's last
   * interval. If that interval ends below `lineageFloor`, the write starts a new interval instead. This node may have
   * lost some writes with timestamps below `lineageFloor`, and an extended interval would wrongly claim to include
   * them.
   */
  readonly lineageFloor: number;
}

export interface RecordStoreDeps extends StoredCollectionsDeps {
  readonly engine: Engine;
  readonly clock: ExpiryClock;
  readonly limits: NodeLimits;
  /** Injects a bug, to test the simulator's checkers: a merge keeps at most two siblings. */
  readonly dropsSiblings?: boolean;
  /** Injects another bug: a string that replaces a collection keeps its type. */
  readonly keepsType?: boolean;
  readonly writeSetBug?: WriteSetBug | undefined;
}

/**
 * The most bytes by which a write without a causal context can grow a record's metadata. The write can add a version
 * header, a version vector entry, and a timestamp for ranking concurrent versions.
 */
const GROWTH_BYTES = 64;

export class RecordStore {
  #identity: VersionVectorWriterIdentity;
  readonly #engine: Engine;
  readonly #stamps: HybridTimestampSource;
  readonly #clock: ExpiryClock;
  readonly limits: NodeLimits;
  readonly #siblingBuckets: ReadonlySet<number>;
  readonly #version: BlindWriteMetadata;
  readonly #dropsSiblings: boolean;
  readonly #keepsType: boolean;
  readonly #view = new RecordView();
  /**
   * Whether writes skip their check for free space. True only while `withRoom` runs, whose caller has already made that
   * check for all of its writes.
   */
  #hasRoom = false;
  readonly running: RunningCommand;
  readonly expiries: ExpiredKeyAccessReporter;
  readonly pages: StoredPages;
  readonly gate: CollectionFeatureGate = new CollectionFeatureGate();
  readonly garbage: GarbageQueue = new GarbageQueue();
  readonly stampAliases: WatchStampAliases = new WatchStampAliases();
  readonly #patcher: InPlaceRecordPatcher;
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
  readonly #seen = new VersionVectorScanResult();
  #scratch: ScratchBuffer | undefined;

  constructor(deps: RecordStoreDeps, identity: VersionVectorWriterIdentity) {
    this.#identity = identity;
    this.#engine = deps.engine;
    this.running = new RunningCommand(deps.engine, deps.limits.changeBytes);
    this.expiries = new ExpiredKeyAccessReporter(deps.clock);
    this.#patcher = new InPlaceRecordPatcher(deps.engine, this.running);
    this.pages = new StoredPages(deps.engine, this.running, this.#patcher, identity.actor);
    this.collections = new StoredCollections(deps, this.pages, this.gate, identity.actor);
    this.writeSetBug = deps.writeSetBug;
    this.#stamps = deps.stamps;
    this.#clock = deps.clock;
    this.limits = deps.limits;
    this.#siblingBuckets = new Set(deps.buckets.filter((one) => one.conflict === 'siblings').map(({ db }) => db));
    this.#dropsSiblings = deps.dropsSiblings === true;
    this.#keepsType = deps.keepsType === true;
    this.#version = {
      ...identity,
      stamp: 0,
      tombstone: false,
      expiresAtMs: 0,
      id: undefined,
      valueBytes: 0,
      firstStamp: 0,
      type: STRING,
    };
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

  /** Reads the key's newest live value. Throws `NEEDS_DISK_ERROR` if that requires a disk read. */
  read(key: EngineKey, into: KeyReadResultView): boolean {
    const view = this.#view;
    into.live = false;
    into.pendingBatch = 0;
    if (!this.#engine.read(key, view)) return false;
    const { bytes, start } = view;
    into.pendingBatch = view.pendingBatch;
    if (siblingCount(bytes, start) > 1 && this.running.isActive) this.#noteExpiredSiblings(key);
    if (winningSiblingIsTombstone(bytes, start)) return this.#readBehindWinner(key, into);
    const words = view.from === RECORD_FROM_ACTIVE_MEMTABLE ? this.#engine.memtable.wordsOf(view.ref) : undefined;
    const expiresAtMs =
      words === undefined ? winningSiblingExpiresAtMs(bytes, start) : readWinningSiblingExpiresAtMs(words, start);
    if (this.hasExpired(expiresAtMs)) {
      this.running.foundExpired(key);
      this.expiries.onFound?.(key, expiresAtMs);
      return this.#readBehindWinner(key, into);
    }
    if (expiresAtMs !== 0) this.expiries.foundAlive(expiresAtMs);
    into.live = true;
    into.bytes = bytes;
    into.valueStart = winningSiblingValueOffset(bytes, start);
    into.valueEnd = into.valueStart + winningSiblingValueLength(bytes, start);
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
    return record === undefined ? [] : liveSiblings(record, rule, this.#clock.wallMs());
  }

  /** Like `winnerStampOf`, but it does not change when the collector rewrites a head. */
  stampOf(key: EngineKey): number {
    return this.stampAliases.clientStampOf(this.winnerStampOf(key));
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
    return this.#engine.read(key, view) ? decodeRecord(view.bytes, view.start, view.end) : undefined;
  }

  /** Returns a copy of the record's bytes, if any. Throws `NEEDS_DISK_ERROR` if that requires a disk read. */
  recordBytes(key: EngineKey): Uint8Array | undefined {
    const view = this.#view;
    return this.#engine.read(key, view) ? copyToSlab(view.bytes, view.start, view.end) : undefined;
  }

  get lineageFloor(): number {
    return this.#identity.lineageFloor;
  }

  /**
   * Makes later writes start a new interval in each version vector. A version vector lists a node's writes as intervals
   * of timestamps, and a write normally extends the node's last interval.
   *
   * Call this whenever writes may have been lost locally: at every start, and after a commit log batch is rolled back.
   * A peer may already have received the lost writes, and an extended interval would wrongly include them.
   */
  raiseLineageFloor(): void {
    this.#identity = { ...this.#identity, lineageFloor: this.#stamps.last + 1 };
    this.#version.lineageFloor = this.#identity.lineageFloor;
  }

  prepare(): void {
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

  /**
   * Writes a value without a causal context, so that it supersedes all versions in the local record. If this throws a
   * `Refusal`, nothing has changed.
   */
  write(key: EngineKey, next: ValueVersionToWrite): void {
    this.#admit(key, next);
    const found = this.#engine.readForWrite(key, this.#view);
    // A write set has examined the old value when it buffered the write.
    const cause = found && !this.#hasRoom ? this.expiries.causeIn(this.#view) : undefined;
    this.#writeOver(key, next, found);
    if (cause !== undefined) this.expiries.onReplaced(key, cause);
  }

  /** `#view` must show the key's record, if `foundBefore` says that there is one. */
  #writeOver(key: EngineKey, next: ValueVersionToWrite, foundBefore: boolean): void {
    const old = this.#view;
    let found = foundBefore;
    if (found && winningSiblingType(old.bytes, old.start) !== STRING) this.garbage.replaces(key.bucket, old, next);
    if (old.from === RECORD_FROM_ACTIVE_MEMTABLE) {
      const words = this.#engine.memtable.wordsOf(old.ref);
      this.#seen.scan(words, old.start, this.#identity);
      if (this.#stamps.prepare(this.#seen)) found = this.#engine.readForWrite(key, old);
      else if (this.#seen.own >= 0) return this.#overwrite(key, next, words);
    }
    return this.#replace(key, next, found);
  }

  /**
   * Fast path for overwriting a record. It requires that the record is in the active memtable, and that its version
   * vector needs no new entry. The record is modified in place if the engine allows it.
   */
  #overwrite(key: EngineKey, next: ValueVersionToWrite, words: DataView): void {
    const engine = this.#engine;
    const old = this.#view;
    const version = this.#aim(next, old.start);
    const change = keyCountDeltaOfWrite(!winningSiblingIsTombstone(old.bytes, old.start), !next.tombstone);
    const clockBytes = versionVectorEndOffset(words, old.start);
    const ref = engine.stage(key, old, clockBytes + optionalRecordFieldsBytes(version) + version.valueBytes, true);
    const into = engine.memtable.bytesOf(ref);
    const at = engine.memtable.recordAt(ref);
    // Copy the old record's version vector into a newly allocated memtable entry. An entry that is overwritten in place
    // already contains it.
    if (ref !== old.ref) copyBytes(old.bytes, old.start, old.start + clockBytes, into, at);
    const intoWords = engine.memtable.wordsOf(ref);
    const namesAt = overwriteRecordInPlace(intoWords, at, this.#seen.own + at - old.start, version);
    this.#values.copy(next, into, intoWords, writeOptionalRecordFields(into, namesAt, version));
    this.#publish(ref, key, old, change);
  }

  /**
   * Writes the changed head of a collection as a patch, with a reserved timestamp. `next` has its type and expiry.
   * Returns false, and changes nothing, if it must be written whole.
   */
  patch(key: EngineKey, next: ValueVersionToWrite, draft: UncommittedPageDraft): boolean {
    const old = this.#view;
    if (!this.#engine.readForWrite(key, old) || old.from !== RECORD_FROM_ACTIVE_MEMTABLE) return false;
    const words = this.#engine.memtable.wordsOf(old.ref);
    if (
      winningSiblingType(old.bytes, old.start) !== next.type ||
      readWinningSiblingExpiresAtMs(words, old.start) !== next.expiresAtMs
    )
      return false;
    this.#seen.scan(words, old.start, this.#identity);
    if (this.#seen.own < 0 || !this.#patcher.write(old.ref, draft, this.#aim(next, old.start))) return false;
    this.keyWrites.signal(key, 'write');
    return true;
  }

  #replace(key: EngineKey, next: ValueVersionToWrite, foundBefore: boolean): void {
    const engine = this.#engine;
    const old = this.#view;
    let found = foundBefore;
    this.#seen.highest = readHighestVersionVectorStamp(old.bytes, found ? old.start : -1);
    if (this.#stamps.prepare(this.#seen)) found = engine.readForWrite(key, old);
    const oldAt = found ? old.start : -1;
    const { actor, lineageFloor } = this.#identity;
    const intervals = vectorLengthAfterBlindWrite(old.bytes, oldAt, actor, lineageFloor);
    if (intervals < 0) return this.#writeLong(key, next);
    const version = this.#aim(next, oldAt);
    const change = keyCountDeltaOfWrite(found && !winningSiblingIsTombstone(old.bytes, oldAt), !next.tombstone);
    const ref = engine.stage(key, old, recordSizeAfterBlindWrite(intervals, version), false);
    const into = engine.memtable.bytesOf(ref);
    const words = engine.memtable.wordsOf(ref);
    const at = engine.memtable.recordAt(ref);
    const valueAt = found
      ? encodeBlindWrite(into, at, old.bytes, oldAt, version)
      : writeOptionalRecordFields(into, writeRecordHeaderForNewKey(words, at, version), version);
    this.#values.copy(next, into, words, valueAt);
    this.#publish(ref, key, old, change);
  }

  /** Makes the record that was prepared at memtable reference `ref` visible to reads. */
  #publish(ref: number, key: EngineKey, old: RecordView, change: number): void {
    const engine = this.#engine;
    const { running } = this;
    if (running.isActive) running.wrote(key.end - key.start + engine.memtable.recordBytes(ref));
    engine.publish(ref, key, old, change);
    this.keyWrites.signal(key, 'write');
  }

  /**
   * Fills the reusable `#version` object with the timestamps and metadata of a write. `oldAt` is the byte offset of the
   * record that the write replaces, or -1 if there is no such record.
   */
  #aim(next: ValueVersionToWrite, oldAt: number): BlindWriteMetadata {
    const version = this.#version;
    version.stamp = this.#stamps.next(this.#seen);
    const { sentStamp } = this.running;
    version.firstStamp =
      sentStamp === 0
        ? 0
        : forwardedLastWriteWinsStamp(
            sentStamp,
            version.stamp,
            winningSiblingLastWriteWinsStamp(this.#view.bytes, oldAt),
          );
    // A head always has this field, so that its layout does not depend on whether a command was forwarded.
    if (next.type !== STRING && version.firstStamp === 0) version.firstStamp = version.stamp;
    version.type = next.type;
    if (this.#keepsType && oldAt >= 0 && !next.tombstone) version.type ||= winningSiblingType(this.#view.bytes, oldAt);
    version.tombstone = next.tombstone;
    version.expiresAtMs = next.expiresAtMs;
    version.id = next.id;
    version.valueBytes = next.valueEnd - next.valueStart;
    return version;
  }

  /** A write with a causal context. It supersedes the versions in `context`, and keeps the others as siblings. */
  writeSeen(key: EngineKey, next: ValueVersionToWrite, context: VersionVector): void {
    this.#admit(key, next);
    const cause = this.#engine.readForWrite(key, this.#view) ? this.expiries.causeIn(this.#view) : undefined;
    this.#writeLong(key, next, context);
    if (cause !== undefined) this.expiries.onReplaced(key, cause);
  }

  /**
   * Merges another replica's record into the local one. Returns the batch that makes the result durable, or 0 if it is
   * durable already. A merge is rejected only for lack of space: it then throws a `Refusal` and changes nothing.
   */
  merge(key: EngineKey, incoming: TorcRecord): number {
    const view = this.#view;
    const found = this.#engine.readForWrite(key, view);
    const local = found ? decodeRecord(view.bytes, view.start, view.end) : undefined;
    const merged = this.#mergeWith(local, incoming);
    const size = encodedRecordBytes(merged);
    if (local !== undefined && size === view.end - view.start) {
      const bytes = encodeRecord(merged);
      if (equalBytes(bytes, 0, size, view.bytes, view.start, view.end)) return view.pendingBatch;
    }
    requireWithinSiblingLimits(merged, size, Number.POSITIVE_INFINITY);
    this.#engine.admit(merged.siblings.every((sibling) => sibling.tombstone === true));
    if (found) this.garbage.replaces(key.bucket, view);
    const ref = this.#engine.stage(key, view, size, false);
    encodeRecordInto(merged, this.#engine.memtable.bytesOf(ref), this.#engine.memtable.recordAt(ref));
    const batch = this.#engine.openBatch;
    this.#publish(ref, key, view, keyCountDeltaOfWrite(isValue(local), isValue(merged)));
    return batch;
  }

  /** Like `merge`, for an encoded record. Throws a `CodecError` if the bytes are malformed. */
  mergeBytes(key: EngineKey, incoming: Uint8Array): number {
    if (!isSingleSiblingRecord(incoming, 0, incoming.length)) return this.merge(key, decodeRecord(incoming));
    const engine = this.#engine;
    const view = this.#view;
    const isValueNow = !winningSiblingIsTombstone(incoming, 0);
    const found = engine.readForWrite(key, view);
    if (found && !recordSupersedes(incoming, 0, view.bytes, view.start)) return this.merge(key, decodeRecord(incoming));
    engine.admit(!isValueNow);
    if (found) this.garbage.replaces(key.bucket, view);
    const change = keyCountDeltaOfWrite(found && !winningSiblingIsTombstone(view.bytes, view.start), isValueNow);
    const ref = engine.stage(key, view, incoming.length, view.from === RECORD_FROM_ACTIVE_MEMTABLE);
    copyBytes(incoming, 0, incoming.length, engine.memtable.bytesOf(ref), engine.memtable.recordAt(ref));
    const batch = engine.openBatch;
    this.#publish(ref, key, view, change);
    return batch;
  }

  #mergeWith(local: TorcRecord | undefined, incoming: TorcRecord): TorcRecord {
    const merged = local === undefined ? incoming : tombstoneLosingCollectionSiblings(mergeRecords(local, incoming));
    if (this.#dropsSiblings && merged.siblings.length > 2) return { ...merged, siblings: merged.siblings.slice(0, 2) };
    return merged;
  }

  writeSet(): WriteSet {
    return new WriteSet(this, (this.#scratch ??= new ScratchBuffer(this.limits)), this.#pendingValues);
  }

  hashOf(key: EngineKey): number {
    return this.#engine.memtable.hashOf(key);
  }

  /**
   * Checks that one more write can be added to a transaction. `pending` holds the size in the commit log and the
   * highest replaced timestamp of the transaction's earlier writes. Returns those totals with this write included.
   * Throws a `Refusal` if the write is rejected, or `NEEDS_DISK_ERROR` if a disk read is needed.
   */
  admit(key: EngineKey, next: ValueVersionToWrite, pending: WriteSetTotals): WriteSetTotals {
    this.#admit(key, next);
    return this.measure(key, (next.id?.length ?? 0) + next.valueEnd - next.valueStart, pending);
  }

  /** Like `admit`, for a value of `valueBytes`. It checks only the size limit of the whole command. */
  measure(key: EngineKey, valueBytes: number, pending: WriteSetTotals): WriteSetTotals {
    const old = this.#view;
    const oldAt = this.#engine.readForWrite(key, old) ? old.start : -1;
    const headBytes = GROWTH_BYTES + (oldAt < 0 ? 0 : winningSiblingValueOffset(old.bytes, oldAt) - oldAt);
    const recordBytes = headBytes + valueBytes;
    const logBytes = pending.logBytes + ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES + key.end - key.start + recordBytes;
    this.running.requireRoom(logBytes);
    const expired = oldAt < 0 ? undefined : this.expiries.causeIn(old);
    return { logBytes, highest: Math.max(pending.highest, readHighestVersionVectorStamp(old.bytes, oldAt)), expired };
  }

  /**
   * Adds the size of the rest of `record`, such as its concurrent versions (siblings), to a transaction's estimated
   * size in the commit log. `admitted` is the estimate that `admit` returned for the write `next`. Call this if the
   * write's record has already been built.
   */
  admitRecord(record: TorcRecord, next: ValueVersionToWrite, admitted: WriteSetTotals): WriteSetTotals {
    const logBytes = admitted.logBytes + encodedRecordBytes(record) - (next.valueEnd - next.valueStart);
    this.running.requireRoom(logBytes);
    return { ...admitted, logBytes };
  }

  /**
   * Reserves timestamps for the next `count` writes, by making sure that a high enough upper bound on timestamps is on
   * disk. Those writes then need no disk sync in between, so they go into one commit log batch. Throws a `Refusal` if
   * the disk is full.
   */
  reserveStamps(seen: WriteSetTotals, count: number): void {
    this.#stamps.reserve(seen, count);
  }

  /** Issues one of the timestamps that `reserveStamps` has reserved. */
  nextStamp(seen: WriteSetTotals): number {
    return this.#stamps.next(seen);
  }

  #admit(key: EngineKey, next: ValueVersionToWrite): void {
    this.requireSizes(key.end - key.start, next.valueEnd - next.valueStart, next.storedBytes);
    if (this.running.isActive) this.running.requireRoom(next.valueEnd - next.valueStart);
    if (!this.#hasRoom) this.#engine.admit(next.tombstone);
  }

  /** Throws a `Refusal` if a key or a value is too long. See `ValueVersionToWrite.storedBytes`. */
  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    const limits = this.limits;
    if (keyBytes > limits.keyBytes) {
      throw new Refusal('key-too-long', `key too long (at most ${limits.keyBytes} bytes); nothing was written`);
    }
    if (valueBytes > limits.valueBytes && valueBytes > storedBytes) {
      const text = `value too long (at most ${limits.valueBytes} bytes): it exceeds --max-value-bytes`;
      throw new Refusal('value-too-long', `${text}; nothing was written`);
    }
  }

  /**
   * Runs `work`, for whose writes the caller has already checked that there is enough space. The writes skip their own
   * space check, and any disk reads in `work` block.
   */
  withRoom(work: () => void): void {
    this.#hasRoom = true;
    try {
      this.#engine.withLoaded(work);
    } finally {
      this.#hasRoom = false;
    }
  }

  #writeLong(key: EngineKey, next: ValueVersionToWrite, context?: VersionVector): void {
    const before = this.record(key);
    // If reserving the timestamp synced the log, read the record again. A failed sync may have rolled back the version
    // that was just read.
    const isSynced = this.#stamps.prepare({ highest: highestStampInRecordOrCausalContext(before, context) });
    this.put(key, this.draft(isSynced ? this.record(key) : before, next, context));
  }

  /** Builds the record that results from writing over `local`, without storing it. Throws a `Refusal`. */
  draft(local: TorcRecord | undefined, next: ValueVersionToWrite, context?: VersionVector): TorcRecord {
    const { actor, lineageFloor } = this.#identity;
    // The new version must win over all known versions, so its timestamp must exceed theirs. Conflict resolution may
    // order a forwarded write by the time at which it was sent, instead of by its timestamp. That time is never later
    // than the timestamp, so exceeding the timestamps is enough.
    const seen = { highest: highestStampInRecordOrCausalContext(local, context) };
    this.#stamps.prepare(seen);
    const dot = { actor, stamp: this.#stamps.next(seen) };
    const version = next.version(forwardedWriteOrderStamp(local, this.running.sentStamp, dot.stamp, context));
    const record = recordAfterWrite(
      local,
      version,
      dot,
      context === undefined ? { lineageFloor } : { lineageFloor, context },
    );
    const maxSiblings = Math.max(this.limits.siblings, next.storedSiblings);
    requireWithinSiblingLimits(record, encodedRecordBytes(record), maxSiblings);
    return tombstoneLosingCollectionSiblings(record);
  }

  /** Stores a record that was built by the method `draft`. */
  put(key: EngineKey, record: TorcRecord): void {
    const engine = this.#engine;
    const old = this.#view;
    const size = encodedRecordBytes(record);
    this.running.requireRoom(size);
    const wasValue = engine.readForWrite(key, old) && !winningSiblingIsTombstone(old.bytes, old.start);
    if (wasValue) this.garbage.replaces(key.bucket, old);
    const ref = engine.stage(key, old, size, false);
    encodeRecordInto(record, engine.memtable.bytesOf(ref), engine.memtable.recordAt(ref));
    this.#publish(ref, key, old, keyCountDeltaOfWrite(wasValue, isValue(record)));
  }
}

/**
 * How a write changes the number of values in its database (-1, 0 or 1), given whether the key has a value before and
 * after.
 */
export function keyCountDeltaOfWrite(before: boolean, after: boolean): number {
  if (before === after) return KEY_COUNT_UNCHANGED;
  return after ? KEY_COUNT_INCREMENT : KEY_COUNT_DECREMENT;
}

function isValue(record: TorcRecord | undefined): boolean {
  const winner = record?.siblings[0];
  return winner !== undefined && winner.tombstone !== true;
}
