/**
 * Builds and stores the new record for each of this node's writes.
 *
 * Nearly all writes are "blind", meaning that the client sent no causal context, and their key has a short version
 * vector. Their records are encoded directly into the memtable (`record/encoded-record.ts`). All other writes take a
 * slower path that decodes the record into objects (`record/write.ts`). Both paths produce the same bytes.
 */
import { copyBytes } from '@torc/base/bytes';
import { decodeRecord, encodedRecordBytes } from '@torc/base/record/codec';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import {
  vectorLengthAfterBlindWrite,
  recordSizeAfterBlindWrite,
  readHighestVersionVectorStamp,
  optionalRecordFieldsBytes,
  winningSiblingIsTombstone,
  winningSiblingLastWriteWinsStamp,
  winningSiblingType,
  encodeBlindWrite,
  writeOptionalRecordFields,
  type BlindWriteMetadata,
} from '@torc/base/record/encoded-record';
import {
  versionVectorEndOffset,
  overwriteRecordInPlace,
  readWinningSiblingExpiresAtMs,
  writeRecordHeaderForNewKey,
  VersionVectorScanResult,
} from '@torc/base/record/in-place';
import { tombstoneLosingCollectionSiblings } from '@torc/base/record/losing-collections';
import { type TorcRecord, lastWriteWinsStamp } from '@torc/base/record/record';
import { STRING } from '@torc/base/record/value-type';
import { type VersionVector, vectorCoversDot } from '@torc/base/record/version-vector';
import {
  highestStampInRecordOrCausalContext,
  forwardedLastWriteWinsStamp,
  recordAfterWrite,
} from '@torc/base/record/write';
import type { UncommittedPageDraft } from '@torc/collections/pages/draft';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { RECORD_FROM_ACTIVE_MEMTABLE, type RecordView } from '@torc/storage/read/record-view';
import type { NodeLimits } from '../limits.ts';
import type { HybridTimestampSource } from '../time/hybrid-timestamp-source.ts';
import type { GarbageQueue } from './collections/garbage-queue.ts';
import type { InPlaceRecordPatcher } from './collections/in-place-record-patcher.ts';
import type { ExpiredKeyAccessReporter } from './expired-key-access-reporter.ts';
import { isFlushCutoffKey } from './flush-cutoffs.ts';
import type { KeyWriteSignal } from './key-write-signal.ts';
import { type RecordPublisher, keyCountDeltaOfWrite } from './record-publisher.ts';
import type { RunningCommand } from './running-command.ts';
import { requireWithinSiblingLimits } from './sibling-limits.ts';
import type { ValueVersionToWrite, ValueBytesCopier } from './views.ts';
import type { WriteAdmission, WriteSetTotals } from './write-admission.ts';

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

interface RecordWriterDeps {
  readonly engine: Engine;
  /** Shared with the `RecordStore`, so it is valid only within one call. */
  readonly view: RecordView;
  readonly stamps: HybridTimestampSource;
  readonly limits: NodeLimits;
  readonly running: RunningCommand;
  readonly expiries: ExpiredKeyAccessReporter;
  readonly garbage: GarbageQueue;
  readonly admission: WriteAdmission;
  readonly publisher: RecordPublisher;
  readonly patcher: InPlaceRecordPatcher;
  readonly keyWrites: KeyWriteSignal;
  readonly values: ValueBytesCopier;
  readonly keepsType: boolean;
  readonly siblingBuckets: ReadonlySet<number>;
}

export class RecordWriter {
  readonly #engine: Engine;
  readonly #view: RecordView;
  readonly #stamps: HybridTimestampSource;
  readonly #limits: NodeLimits;
  readonly #running: RunningCommand;
  readonly #expiries: ExpiredKeyAccessReporter;
  readonly #garbage: GarbageQueue;
  readonly #admission: WriteAdmission;
  readonly #publisher: RecordPublisher;
  readonly #patcher: InPlaceRecordPatcher;
  readonly #keyWrites: KeyWriteSignal;
  readonly #values: ValueBytesCopier;
  readonly #keepsType: boolean;
  readonly #siblingBuckets: ReadonlySet<number>;
  readonly #version: BlindWriteMetadata;
  readonly #seen = new VersionVectorScanResult();
  #identity: VersionVectorWriterIdentity;

  constructor(deps: RecordWriterDeps, identity: VersionVectorWriterIdentity) {
    this.#engine = deps.engine;
    this.#view = deps.view;
    this.#stamps = deps.stamps;
    this.#limits = deps.limits;
    this.#running = deps.running;
    this.#expiries = deps.expiries;
    this.#garbage = deps.garbage;
    this.#admission = deps.admission;
    this.#publisher = deps.publisher;
    this.#patcher = deps.patcher;
    this.#keyWrites = deps.keyWrites;
    this.#values = deps.values;
    this.#keepsType = deps.keepsType;
    this.#siblingBuckets = deps.siblingBuckets;
    this.#identity = identity;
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

  /** Sets the actor of later writes. A leader switches to the actor of its hints for a write that is also a hint. */
  setActor(actor: number): void {
    this.#identity = { actor, lineageFloor: this.#identity.lineageFloor };
    this.#version.actor = actor;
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

  /**
   * Writes a value without a causal context, so that it supersedes all versions in the local record. If this throws a
   * `Refusal`, nothing has changed.
   */
  write(key: EngineKey, next: ValueVersionToWrite): void {
    this.#admission.check(key, next);
    const found = this.#engine.readForWrite(key, this.#view);
    // A write set has examined the old value when it buffered the write.
    const cause = found && !this.#admission.hasRoom ? this.#expiries.causeIn(this.#view) : undefined;
    if (next.isAbsence) this.#writeAbsence(key, next, found);
    else this.#writeOver(key, next, found);
    if (cause !== undefined) this.#expiries.onReplaced(key, cause);
  }

  /** Clients may still have an expired value in their caches, so its removal is an ordinary write. */
  #writeAbsence(key: EngineKey, next: ValueVersionToWrite, found: boolean): void {
    if (found && !winningSiblingIsTombstone(this.#view.bytes, this.#view.start)) this.#writeOver(key, next, found);
    else if (this.#siblingBuckets.has(key.bucket) && !isFlushCutoffKey(key.bytes, key.start, key.end))
      this.#keyWrites.asAbsence(() => this.put(key, withLowestRank(this.#draftOverStored(key, next))));
    else this.#keyWrites.asAbsence(() => this.#writeOver(key, next, found));
  }

  /** `#view` must show the key's record, if `foundBefore` says that there is one. */
  #writeOver(key: EngineKey, next: ValueVersionToWrite, foundBefore: boolean): void {
    const old = this.#view;
    let found = foundBefore;
    if (found && winningSiblingType(old.bytes, old.start) !== STRING) this.#garbage.replaces(key.bucket, old, next);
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
    const sizeBytes = clockBytes + optionalRecordFieldsBytes(version) + version.valueBytes;
    // A record that keeps its value is overwritten in place only if the value need not move.
    const keepsValue = next.source === old.ref && next.bytes === old.bytes;
    const ref = engine.writer.stage(key, old, sizeBytes, !keepsValue || sizeBytes === old.end - old.start);
    if (next.source !== 0) engine.writer.markAsCopyOf(next.source, next.bytes);
    const into = engine.memtable.bytesOf(ref);
    const at = engine.memtable.recordAt(ref);
    // Copy the old record's version vector into a newly allocated memtable entry. An entry that is overwritten in place
    // already contains it.
    if (ref !== old.ref) copyBytes(old.bytes, old.start, old.start + clockBytes, into, at);
    const intoWords = engine.memtable.wordsOf(ref);
    const namesAt = overwriteRecordInPlace(intoWords, at, this.#seen.own + at - old.start, version);
    const valueAt = writeOptionalRecordFields(into, namesAt, version);
    if (!keepsValue || ref !== old.ref) this.#values.copy(next, into, intoWords, valueAt);
    this.#publisher.publish(ref, key, old, change);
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
    this.#keyWrites.signal(key, 'write');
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
    const ref = engine.writer.stage(key, old, recordSizeAfterBlindWrite(intervals, version), false);
    if (next.source !== 0) engine.writer.markAsCopyOf(next.source, next.bytes);
    const into = engine.memtable.bytesOf(ref);
    const words = engine.memtable.wordsOf(ref);
    const at = engine.memtable.recordAt(ref);
    const valueAt = found
      ? encodeBlindWrite(into, at, old.bytes, oldAt, version)
      : writeOptionalRecordFields(into, writeRecordHeaderForNewKey(words, at, version), version);
    this.#values.copy(next, into, words, valueAt);
    this.#publisher.publish(ref, key, old, change);
  }

  /**
   * Fills the reusable `#version` object with the timestamps and metadata of a write. `oldAt` is the byte offset of the
   * record that the write replaces, or -1 if there is no such record.
   */
  #aim(next: ValueVersionToWrite, oldAt: number): BlindWriteMetadata {
    const version = this.#version;
    version.stamp = this.#stamps.next(this.#seen);
    const { sentStamp } = this.#running;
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
    this.#admission.check(key, next);
    const cause = this.#engine.readForWrite(key, this.#view) ? this.#expiries.causeIn(this.#view) : undefined;
    this.#writeLong(key, next, context);
    if (cause !== undefined) this.#expiries.onReplaced(key, cause);
  }

  #writeLong(key: EngineKey, next: ValueVersionToWrite, context?: VersionVector): void {
    this.put(key, this.#draftOverStored(key, next, context));
  }

  #draftOverStored(key: EngineKey, next: ValueVersionToWrite, context?: VersionVector): TorcRecord {
    const before = this.#record(key);
    // If reserving the timestamp synced the log, read the record again. A failed sync may have rolled back the version
    // that was just read.
    const isSynced = this.#stamps.prepare({ highest: highestStampInRecordOrCausalContext(before, context) });
    return this.draft(isSynced ? this.#record(key) : before, next, context);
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
    const version = next.version(forwardedWriteOrderStamp(local, this.#running.sentStamp, dot.stamp, context));
    const record = recordAfterWrite(
      local,
      version,
      dot,
      context === undefined ? { lineageFloor } : { lineageFloor, context },
    );
    const maxSiblings = Math.max(this.#limits.siblings, next.storedSiblings);
    requireWithinSiblingLimits(record, encodedRecordBytes(record), maxSiblings);
    return tombstoneLosingCollectionSiblings(record);
  }

  /** Stores a record that was built by the method `draft`. */
  put(key: EngineKey, record: TorcRecord): void {
    const engine = this.#engine;
    const old = this.#view;
    const size = encodedRecordBytes(record);
    this.#running.requireRoom(size);
    const wasValue = engine.readForWrite(key, old) && !winningSiblingIsTombstone(old.bytes, old.start);
    if (wasValue) this.#garbage.replaces(key.bucket, old);
    this.#publisher.publishDecoded(record, size, key, old, wasValue);
  }

  #record(key: EngineKey): TorcRecord | undefined {
    const view = this.#view;
    return this.#engine.read(key, view) ? decodeRecord(view.bytes, view.start, view.end) : undefined;
  }
}

/**
 * With siblings, a late hint stays beside the tombstone of a missing key, and must be the winner to count as a key. A
 * tombstone that is itself a hint keeps its rank, because flushes compare that.
 */
function withLowestRank(record: TorcRecord): TorcRecord {
  const isHint = record.siblings.some(({ dot }) => dot.actor >= actorIdForHintedHandoffWrites(0));
  return isHint ? record : { ...record, siblings: record.siblings.map((one) => ({ ...one, firstStamp: 1 })) };
}

/**
 * Returns the timestamp that ranks a forwarded write among concurrent versions of its key. A result of 0 means that the
 * write is ranked by its own timestamp, `stamp`.
 *
 * The coordinator is the node that forwarded the write. If the leader does not respond, the coordinator may also store
 * the write as a hint, so the write can exist twice. The coordinator's later writes must win over both copies, even if
 * a copy is stored after them. Both copies are therefore ranked by the time at which the write was sent, not by the
 * time at which each was stored.
 *
 * `sentStamp` is the time at which the write was forwarded. `context` holds the versions that the client had seen. If
 * `context` is undefined, the write replaces all versions in the record `local`.
 */
function forwardedWriteOrderStamp(
  local: TorcRecord | undefined,
  sentStamp: number,
  stamp: number,
  context: VersionVector | undefined,
): number {
  if (sentStamp === 0) return 0;
  // Check whether the client has seen a version that this replica lacks. The write must win over that version, but the
  // version's rank is unknown here, and the write's send time might be too early to exceed it. In that case return 0,
  // which ranks the write by its own, later timestamp.
  const vector = local?.vector ?? [];
  if (context?.every(({ actor, upto }) => vectorCoversDot(vector, { actor, stamp: upto })) === false) return 0;
  const winner = local?.siblings[0];
  return forwardedLastWriteWinsStamp(sentStamp, stamp, winner === undefined ? 0 : lastWriteWinsStamp(winner));
}
