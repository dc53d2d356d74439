/**
 * Reads the live keys of a backup partition from a snapshot, as batches of entries. For a recovery point,
 * it reads only the keys that are named.
 *
 * 1. Tombstones and expired values are omitted, and so are pages that no live head names.
 * 2. A head and its pages come from the same snapshot, so they form a valid collection.
 *    A paged string is assembled from them, and becomes one entry like any other string.
 * 3. A batch is limited in bytes and in records visited, so it may be empty without being the last.
 * 4. Reading is paced as background work of the kind `backup`.
 */
import { isDeepStrictEqual } from 'node:util';
import type { BufferPool } from '@torc/base/buffer-pool';
import { writeU32 } from '@torc/base/bytes';
import { hash32 } from '@torc/base/hash';
import { liveSiblings } from '@torc/base/record/visibility';
import {
  readHighestVersionVectorStamp,
  siblingCount,
  winningSiblingExpiresAtMs,
  winningSiblingIsLive,
  winningSiblingType,
  winningSiblingValueOffset,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import { COLLECTION_PAGE_VALUE_TYPE, PAGED_STRING, STRING } from '@torc/base/record/value-type';
import { readCollectionId } from '@torc/collections/pages/head';
import { type CollectionId, COLLECTION_OWNER_KEY_PAGE_NUMBER } from '@torc/collections/pages/page-store';
import { expandStringPage, PagedStringAssembler, pagedStringLength } from '@torc/collections/types/paged-string';
import type { TorcNode } from '@torc/node/node';
import type { PacedSlices } from '@torc/node/pacing/background-work-pacer';
import {
  encodedPageKey,
  keyAfterCollectionPages,
  pageNumberOfKey,
  PageKey,
} from '@torc/node/store/collections/page-key';
import { encodeKey, type EngineKey, type KeyRange, keyRangeOfRingPositions } from '@torc/storage/key';
import type { PinnedShares } from '@torc/ring/backup/held-snapshots';
import { MAX_CLOCK_SKEW_MS } from '@torc/node/time/hybrid-timestamp-source';
import { RecordWalk } from '@torc/node/store/record-walk';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { BackupEntryBatch, BACKUP_BATCH_BYTES, type BackupKeyLocation } from './batch.ts';
import { keyHash } from './digest-list.ts';
import {
  type BackupEntry,
  DELETED_MARK_KIND,
  NO_BYTES,
  entryKindOf,
  PAGED_COLLECTION_ENTRY_KIND,
  PATCHED_MARK_KIND,
  REPLACED_MARK_KIND,
  SIBLINGS_ENTRY_KIND,
  encodeSiblings,
} from './entry.ts';
import { type BackupPartition, shareContains } from './backup-partition.ts';
import { writeStampOf } from './last-write.ts';
import { SnapshotLookups, valueAt } from './snapshot-lookups.ts';

/** Each record that is visited counts as this many bytes besides its entry. */
const RECORD_COST_BYTES = 64;
/**
 * The reader yields to the event loop after this much work. A batch has at most four such slices, which leaves room for
 * the entries by which the slices overshoot.
 */
const SLICE_BYTES: number = 120 * 1024;

/** A key that is looked up by itself counts as this many records. */
const LOOKUP_COST_RECORDS = 4;
/** The reader also pauses after this many lookups, because looking up a key is much slower than scanning past it. */
const SLICE_LOOKUPS = 64;

type Batches = AsyncGenerator<BackupEntryBatch, void, void>;

export class BatchReader {
  readonly #node: TorcNode;
  readonly #snapshot: Snapshot;
  readonly #pool: BufferPool;
  readonly #slices: PacedSlices;
  #wallMs: number;
  /** These read past the block cache, so that a backup does not evict the blocks that clients use. */
  readonly #keyBlocks: ScanBlockSource;
  readonly #pageBlocks: ScanBlockSource;
  #batch: BackupEntryBatch;
  #recordCount = 0;
  #pauseAtBytes = SLICE_BYTES;
  #sliceLookups = 0;

  /**
   * Values count as expired by the time of the snapshot, as far as another member's clock confirms it. A later time
   * would omit a collection whose expiry has been extended since, and which a recovery point has patched.
   */
  constructor(node: TorcNode, { snapshot, takenMs }: Pick<PinnedShares, 'snapshot' | 'takenMs'>, pool: BufferPool) {
    this.#node = node;
    this.#snapshot = snapshot;
    this.#pool = pool;
    this.#slices = node.pacer.slicesOf('backup');
    this.#wallMs = Math.min(takenMs, node.wallMs());
    const { blocks, compressor } = node.engine.parts;
    this.#keyBlocks = new ScanBlockSource(blocks, compressor);
    this.#pageBlocks = new ScanBlockSource(blocks, compressor);
    this.#batch = new BackupEntryBatch(pool);
  }

  /** Throws a `DamageError` or a `DiskError` if the records cannot be read. The caller should release each batch. */
  async *batches({ databases, first, last }: BackupPartition): Batches {
    this.#wallMs = await this.#node.confirmTime(this.#wallMs);
    await this.#slices.next();
    for (const db of databases) {
      const keepsSiblings = this.#node.keepsSiblings(db);
      const walk = new RecordWalk(
        this.#node.engine,
        this.#snapshot,
        keyRangeOfRingPositions(db, first, last),
        this.#keyBlocks,
      );
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        if (!this.#addUnlessPaged(walk, keepsSiblings)) yield* this.#addPaged(walk);
        if (this.#countRecord()) yield* this.#pause();
      }
    }
    this.#slices.end();
    this.#batch.isLast = true;
    yield this.#batch;
  }

  /**
   * Like `batches`, for these keys, each after its mark. The reader must already have the state of `earlier`, because a
   * collection that is also in that snapshot becomes a patch.
   */
  async *changes(keys: readonly EngineKey[], earlier: PinnedShares | undefined): Batches {
    const { engine } = this.#node;
    this.#wallMs = await this.#node.confirmTime(this.#wallMs);
    await this.#slices.next();
    const lookups = new SnapshotLookups(engine, this.#snapshot);
    const before = earlier && new SnapshotLookups(engine, earlier.snapshot);
    for (const { bucket: db, position, bytes, start, end } of keys) {
      const key = bytes.subarray(start, end);
      const encoded = encodeKey(db, position, key);
      const walk = await lookups.find(encoded);
      const [id, keepsSiblings] = [walk && pagedIdAt(walk, this.#wallMs), this.#node.keepsSiblings(db)];
      const stamp = walk === undefined ? 0 : readHighestVersionVectorStamp(walk.recordBytes, walk.recordStart);
      const number = writeStampOf(this.#node, stamp);
      const mark = (kind: number): void =>
        this.#add({ kind, number, key, value: NO_BYTES }, { db, position, hash: 0 }, 0);
      const mayPatch = id && !keepsSiblings && earlier?.shares.some((share) => shareContains(share, db, position));
      if (walk === undefined || !this.#isLive(walk, keepsSiblings)) mark(DELETED_MARK_KIND);
      else if (mayPatch && before && (await this.#hadCollection(before, encoded, id))) {
        mark(PATCHED_MARK_KIND);
        yield* this.#addPatch(walk, lookups.pagesChangedSince(before, pageRangeOf(db, id)));
      } else {
        mark(REPLACED_MARK_KIND);
        if (!this.#addUnlessPaged(walk, keepsSiblings)) yield* this.#addPaged(walk);
      }
      if (this.#countLookups(1)) yield* this.#pause();
    }
    this.#slices.end();
    this.#batch.isLast = true;
    yield this.#batch;
  }

  #isLive(walk: RecordWalk, keepsSiblings: boolean): boolean {
    return keepsSiblings && siblingCount(walk.recordBytes, walk.recordStart) > 1
      ? liveSiblings(walk.record(), 'siblings', this.#wallMs).length > 0
      : winningSiblingIsLive(walk.recordBytes, walk.recordStart, this.#wallMs);
  }

  /** A collection near its expiry does not count, because a node with another clock may have omitted it. */
  async #hadCollection(before: SnapshotLookups, key: Uint8Array, id: CollectionId): Promise<boolean> {
    const walk = await before.find(key);
    return walk !== undefined && isDeepStrictEqual(pagedIdAt(walk, this.#wallMs + MAX_CLOCK_SKEW_MS), id);
  }

  /** The pages of a string are numbered by their offsets, and its last entry has only its length. */
  async *#addPatch(heads: RecordWalk, pages: ReturnType<SnapshotLookups['pagesChangedSince']>): Batches {
    const { recordBytes, recordStart } = heads;
    const [key, head, owner] = [Uint8Array.from(keyAt(heads)), Uint8Array.from(valueAt(heads)), ownerAt(heads)];
    const type = winningSiblingType(recordBytes, recordStart);
    const last = { kind: entryKindOf(type), number: winningSiblingExpiresAtMs(recordBytes, recordStart), key };
    for await (const page of pages) {
      if (page !== undefined) {
        const [number, value] =
          type === PAGED_STRING ? expandStringPage(head, page.number, page.content) : [page.number, page.content];
        this.#add({ kind: COLLECTION_PAGE_VALUE_TYPE, number, key: NO_BYTES, value }, owner, 0);
      }
      if (page === undefined ? this.#countRecord() : this.#countLookups(2)) yield* this.#pause();
    }
    if (type !== PAGED_STRING) return this.#add({ ...last, value: head }, owner, 0);
    const length = new Uint8Array(4);
    writeU32(length, 0, pagedStringLength(head, 0));
    this.#add({ ...last, kind: STRING, value: length }, owner, 0);
  }

  /** Nearly every record takes this path, so it copies from the cursor without creating an `BackupEntry`. */
  #addUnlessPaged(walk: RecordWalk, keepsSiblings: boolean): boolean {
    const { key, recordBytes, recordStart } = walk;
    if (keepsSiblings && siblingCount(recordBytes, recordStart) > 1) this.#addSiblings(walk);
    else if (winningSiblingIsLive(recordBytes, recordStart, this.#wallMs)) {
      const batch = this.#batch;
      const kind = entryKindOf(winningSiblingType(recordBytes, recordStart));
      const valueStart = winningSiblingValueOffset(recordBytes, recordStart);
      const valueBytes = winningSiblingValueLength(recordBytes, recordStart);
      if (kind !== STRING && readCollectionId(recordBytes, valueStart) !== undefined) return false;
      batch.begin(
        kind,
        key.bucket,
        winningSiblingExpiresAtMs(recordBytes, recordStart),
        key.end - key.start,
        valueBytes,
      );
      batch.append(key.bytes, key.start, key.end);
      batch.append(recordBytes, valueStart, valueStart + valueBytes);
      batch.end(ownerAt(walk), versionAt(walk));
    }
    return true;
  }

  #addSiblings(walk: RecordWalk): void {
    const versions = liveSiblings(walk.record(), 'siblings', this.#wallMs).toReversed();
    if (versions.length === 0) return;
    const { recordBytes, recordStart, recordEnd } = walk.cursor;
    const entry = { kind: SIBLINGS_ENTRY_KIND, number: 0, key: keyAt(walk), value: encodeSiblings(versions) };
    this.#add(entry, ownerAt(walk), hash32(recordBytes, recordStart, recordEnd, 0));
  }

  async *#addPaged(heads: RecordWalk): Batches {
    const { recordBytes, recordStart } = heads;
    // The bytes of a cursor are not valid after a pause.
    const [key, value] = [Uint8Array.from(keyAt(heads)), Uint8Array.from(valueAt(heads))];
    const head = {
      kind: entryKindOf(winningSiblingType(recordBytes, recordStart)),
      number: winningSiblingExpiresAtMs(recordBytes, recordStart),
    };
    const [owner, version] = [ownerAt(heads), versionAt(heads)];
    const string = head.kind === PAGED_STRING ? new PagedStringAssembler(value) : undefined;
    if (string === undefined)
      this.#add({ kind: PAGED_COLLECTION_ENTRY_KIND, number: 0, key, value: NO_BYTES }, owner, 0);
    const pages = pageRangeOf(owner.db, readCollectionId(value, 0) as CollectionId);
    const walk = new RecordWalk(this.#node.engine, this.#snapshot, pages, this.#pageBlocks);
    for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
      if (winningSiblingType(walk.recordBytes, walk.recordStart) === COLLECTION_PAGE_VALUE_TYPE) {
        const page = {
          kind: COLLECTION_PAGE_VALUE_TYPE,
          number: pageNumberOfKey(walk.key),
          key: NO_BYTES,
          value: valueAt(walk),
        };
        if (string === undefined) this.#add(page, owner, versionAt(walk));
        else string.addPage(page.number, page.value);
      }
      if (this.#countRecord()) yield* this.#pause();
    }
    const entry =
      string === undefined ? { ...head, key, value } : { ...head, kind: STRING, key, value: string.finish() };
    this.#add(entry, owner, version);
  }

  #add({ kind, number, key, value }: Omit<BackupEntry, 'db'>, owner: BackupKeyLocation, version: number): void {
    const batch = this.#batch;
    batch.begin(kind, owner.db, number, key.length, value.length);
    batch.append(key, 0, key.length);
    batch.append(value, 0, value.length);
    batch.end(owner, version);
  }

  get #workBytes(): number {
    return this.#batch.sizeBytes + this.#recordCount * RECORD_COST_BYTES;
  }

  /** Returns whether a pause is due. */
  #countRecord(count = 1): boolean {
    this.#recordCount += count;
    return this.#workBytes >= this.#pauseAtBytes;
  }

  /** Returns true if the reader must pause, because the current slice has reached its limit of bytes or lookups. */
  #countLookups(count: number): boolean {
    this.#sliceLookups += count;
    return this.#countRecord(count * LOOKUP_COST_RECORDS) || this.#sliceLookups >= SLICE_LOOKUPS;
  }

  async *#pause(): Batches {
    this.#slices.end();
    if (this.#workBytes + SLICE_BYTES > BACKUP_BATCH_BYTES) {
      yield this.#batch;
      this.#batch = new BackupEntryBatch(this.#pool);
      this.#recordCount = 0;
    }
    await this.#slices.next();
    this.#pauseAtBytes = this.#workBytes + SLICE_BYTES;
    this.#sliceLookups = 0;
  }
}

function keyAt({ key }: RecordWalk): Uint8Array {
  return key.bytes.subarray(key.start, key.end);
}

/** Returns the id of the collection or paged string at the walk, if it is live and has pages. */
function pagedIdAt(walk: RecordWalk, wallMs: number): CollectionId | undefined {
  const { recordBytes, recordStart } = walk;
  if (!winningSiblingIsLive(recordBytes, recordStart, wallMs)) return undefined;
  return winningSiblingType(recordBytes, recordStart) === STRING ? undefined : readCollectionId(valueAt(walk), 0);
}

/** The range of a collection's pages, without its owner page. */
function pageRangeOf(db: number, id: CollectionId): KeyRange {
  const firstPage = new PageKey().aim(db, id, COLLECTION_OWNER_KEY_PAGE_NUMBER + 1);
  return { from: encodedPageKey(firstPage), to: keyAfterCollectionPages(firstPage) };
}

function ownerAt({ key }: RecordWalk): BackupKeyLocation {
  return { db: key.bucket, position: key.position, hash: keyHash(key.bytes, key.start, key.end) };
}

/** Hashes the record up to its value. These bytes include the dot, which changes with every write. */
function versionAt({ recordBytes, recordStart }: RecordWalk): number {
  return hash32(recordBytes, recordStart, winningSiblingValueOffset(recordBytes, recordStart), 0);
}
