/**
 * Buffers the writes of a transaction, or of a command on several keys. The buffered writes are either all applied to
 * the node's records or all dropped.
 *
 * 1. Only the transaction's own reads see the buffered writes. A write set exists for at most one event-loop turn,
 *    unless its keys are locked (`key-lock.ts`).
 * 2. Every check that can reject a write is made when the write is buffered. `apply` therefore either stores all
 *    writes, or throws before it has stored any.
 * 3. A write without a causal context normally gets its timestamp in `apply`, which encodes its record directly into
 *    the memtable. The record is built earlier only if a command asks for the write's id or version vector. Later
 *    writes of the same key then start from that record.
 * 4. A key or page that is written many times is stored once, and counts once towards the size in the commit log.
 * 5. Collections are changed through drafts, which leave the stored heads and pages untouched until `apply`.
 * 6. Drafts and large copied values may borrow memory from a memtable, so none is released while the set exists.
 *    Writes are applied in order, so a borrowed value is stored before a later write of its key overwrites it.
 */
// oxlint-disable max-lines -- buffering, savepoints and applying all work on one private list of writes
import { assert } from '@torc/base/assert';
import { ByteRange } from '@torc/base/byte-range';
import { copyBytes, dataViewOf, equalBytes } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import type { TorcRecord } from '@torc/base/record/record';
import type { VersionVector } from '@torc/base/record/version-vector';
import { Collection } from '@torc/collections/collection';
import { UncommittedPageDraft } from '@torc/collections/pages/draft';
import type { PageDraftSpliceJournal } from '@torc/collections/pages/draft-journal';
import {
  type CollectionId,
  type CollectionIdAndHashSeed,
  NO_OP_PAGE_MEMORY_RELEASE_COUNTER,
  type PageMemoryReleaseCounter,
  PAGE_USED_AFTER_RELEASE_MESSAGE,
} from '@torc/collections/pages/page-store';
import type { TreeSizeLimits } from '@torc/collections/pages/tree-size-limits';
import type { EmptyCollectionTemplate } from '@torc/collections/template';
import { EngineKey } from '@torc/storage/key';
import { MAX_VALUE_BYTES } from '../limits.ts';
import {
  CollectionStore,
  type OpenedCollectionRecord,
  type PageEditor,
  type PageReader,
} from './collections/collection-store.ts';
import { isCollectionValueType } from './collections/garbage-queue.ts';
import { PendingPageWrites } from './collections/pending-page-writes.ts';
import { BufferedKeyExistenceChanges } from './buffered-key-existence-changes.ts';
import type { PageWrite } from './collections/stored-pages.ts';
import type { RecordStore } from './record-store.ts';
import { removeReplacedWrites } from './replaced-writes.ts';
import type { WriteSetTotals } from './write-admission.ts';
import type { ScratchBuffer } from './scratch-buffer.ts';
import { ValueVersionToWrite, type KeyReadResultView, type ValueBytesCopier } from './views.ts';
import type { WriteSetSource } from './write-set-source.ts';

/**
 * One write that a transaction has buffered. The object is kept flat to save memory, because one command can make half
 * a million writes. The fields inherited from `WriteSetTotals` are running totals over all of the transaction's writes
 * up to and including this one.
 */
export interface PendingWrite
  extends WriteSetTotals,
    Pick<ValueVersionToWrite, 'expiresAtMs' | 'tombstone' | 'id' | 'storedBytes' | 'type'> {
  /** The write set's size just before this write was added. */
  readonly savepoint: number;
  /** The number of writes up to and including this one, with those that `dropReplacedWrites` has removed. */
  readonly count: number;
  /** This write's share of `logBytes`. */
  readonly ownLogBytes: number;
  /** The running total of the memory that replaced writes keep. */
  replacedBytes: number;
  /** The head of a collection that is being edited. It replaces the value in the shared buffer, which is then empty. */
  readonly draft: UncommittedPageDraft | undefined;
  /** A value that stays in the memtable. Like a draft, it replaces the value in the shared buffer. */
  readonly borrowed: { readonly source: number; readonly value: ByteRange } | undefined;
  readonly bucket: number;
  readonly position: number;
  readonly hash: number;
  /**
   * The offset of this write's key in the transaction's shared buffer (`ScratchBuffer`). The value follows the key,
   * from `valueStart` to `valueEnd`.
   */
  keyStart: number;
  valueStart: number;
  valueEnd: number;
  /** The write of the same key that this one replaces. */
  previous: PendingWrite | undefined;
  /** The most recent earlier write whose key has the same hash. Its key may be the same or a different one. */
  collision: PendingWrite | undefined;
  isReplaced: boolean;
  record: TorcRecord | undefined;
}

type Addition = Pick<PendingWrite, 'hash' | 'collision' | 'previous' | 'record' | 'draft'> & {
  /** The running totals without and with the new write. */
  readonly before: WriteSetTotals;
  readonly totals: WriteSetTotals;
};

const NO_WRITES: WriteSetTotals = { logBytes: 0, highest: 0 };

const NO_PAGES = [] as const;

/** On a full disk, the maximum number of tombstones of missing keys for each other write of a command. */
const MAX_ABSENCES_PER_WRITE = 16;

/** The approximate size of a decoded record without its values. */
const RECORD_OBJECT_BYTES = 256;

/** The largest page: an element of the maximum size, with room for a field name. */
const MAX_PAGE_BYTES: number = MAX_VALUE_BYTES + 1024 * 1024;

/** A command that builds a collection keeps about this many bytes of splices. */
const MAX_KEPT_SPLICE_BYTES: number = 4 * 1024 * 1024;

/** `dropReplacedWrites` waits until at least this many bytes of writes have been replaced. */
const MIN_DROPPED_BYTES: number = 1024 * 1024;

/** Up to this many pending writes, a linear search for a key is cheaper than building a hash index. */
const MAX_SEARCHED = 32;

export class WriteSet implements PageReader, PageEditor {
  readonly mayBeStale = false;
  /** Whether heads and pages are copied when they are read, as is necessary if the set outlasts the turn. */
  protected readonly copiesPages: boolean = false;
  readonly #journal: PageDraftSpliceJournal;
  #pages: PendingPageWrites | undefined;
  #keyChanges: BufferedKeyExistenceChanges | undefined;
  #editsOldHead = false;
  #hasBorrowed = false;
  #limitsAbsences = false;
  readonly #store: RecordStore;
  readonly #source: WriteSetSource;
  #writes: PendingWrite[] = [];
  /**
   * An index from key hash to the last write with that hash. It is built once there are more than `MAX_SEARCHED`
   * writes.
   */
  #latest: Map<number, PendingWrite> | undefined;
  readonly #lineageFloor: number;
  readonly #releaseCountAtStart: number;
  readonly #key = new EngineKey();
  readonly #next = new ValueVersionToWrite();
  readonly #values: ValueBytesCopier;
  #scratch: ScratchBuffer;

  constructor(store: RecordStore, scratch: ScratchBuffer, values: ValueBytesCopier, source: WriteSetSource = store) {
    this.#source = source;
    this.#values = values;
    this.#scratch = scratch;
    this.#journal = scratch.journal;
    this.#journal.clear();
    this.#store = store;
    this.#lineageFloor = store.writer.lineageFloor;
    this.#releaseCountAtStart = store.pages.releases.count;
  }

  /** Returns `this`, because a command inside a transaction shares the transaction's write set. */
  writeSet(): this {
    return this;
  }

  /**
   * A number that grows with every buffered change, and is 0 if there is none. It can be used as a savepoint: passing
   * it to `truncate` later discards all changes made since.
   */
  get size(): number {
    return (this.#writes.at(-1)?.count ?? 0) + (this.#pages?.all.length ?? 0) + this.#journal.end;
  }

  /**
   * An upper bound on the number of bytes that `apply` adds to the commit log. It is a method, because V8 calls its
   * runtime for every use of a private getter.
   */
  #logBytes(): number {
    return (this.#writes.at(-1)?.logBytes ?? 0) + (this.#pages?.logBytes ?? 0) + this.#journal.grownBytes;
  }

  /** The size of the buffered changes. Replaced ones count too, because a savepoint may bring them back. */
  get bufferedBytes(): number {
    return this.#logBytes() + (this.#writes.at(-1)?.replacedBytes ?? 0) + (this.#pages?.replacedBytes ?? 0);
  }

  /** The size of the changes that `apply` would store. */
  get changedBytes(): number {
    return this.#logBytes();
  }

  hasWrite(key: EngineKey): boolean {
    return this.#find(key) !== undefined;
  }

  get keyChanges(): BufferedKeyExistenceChanges {
    return (this.#keyChanges ??= new BufferedKeyExistenceChanges({
      all: this.#writes,
      keyAt: (index) => this.#keyOf(this.#writes[index] as PendingWrite),
      has: (key) => this.#find(key) !== undefined,
    }));
  }

  get lastStamp(): number {
    const last = this.#writes.at(-1);
    if (last !== undefined) this.#recordOf(last);
    return this.#store.lastStamp;
  }

  read(key: EngineKey, into: KeyReadResultView): boolean {
    const write = this.#find(key);
    if (write === undefined) return this.#source.read(key, into);
    const { draft, expiresAtMs, record, tombstone, type } = write;
    if (record !== undefined) return into.show(this.#store.live(key.bucket, record)[0]);
    const isLive = !tombstone && !this.#store.hasExpired(expiresAtMs);
    into.live = isLive;
    into.pendingBatch = 0;
    if (!isLive) return false;
    const content = draft?.content() ?? write.borrowed?.value;
    into.bytes = content?.bytes ?? this.#scratch.bytes;
    into.words = content?.words;
    into.valueStart = content?.start ?? write.valueStart;
    into.valueEnd = content?.end ?? write.valueEnd;
    into.expiresAtMs = expiresAtMs;
    into.type = type;
    return true;
  }

  /** Opens the collection whose head has just been read into `view`. */
  collection(key: EngineKey, { bytes, words, valueStart, valueEnd, type, expiresAtMs }: KeyReadResultView): Collection {
    const mustCopy = words === undefined || this.copiesPages;
    const head = mustCopy
      ? this.#store.pages.copy(bytes, valueStart, valueEnd)
      : new ByteRange(bytes, words, valueStart, valueEnd);
    return new Collection(new CollectionStore(this, this, { key, type, expiresAtMs, isNew: false }), head, false);
  }

  newCollection(key: EngineKey, { type, emptyHead, expiresAtMs = 0 }: EmptyCollectionTemplate): Collection {
    return new Collection(new CollectionStore(this, this, { key, type, expiresAtMs, isNew: true }), emptyHead, true);
  }

  get treeSizes(): TreeSizeLimits {
    return this.#store.collections.treeSizes;
  }

  get releases(): PageMemoryReleaseCounter {
    return this.copiesPages ? NO_OP_PAGE_MEMORY_RELEASE_COUNTER : this.#store.pages.releases;
  }

  readPage(db: number, id: CollectionId, number: number): ByteRange | undefined {
    const pending = this.#pages?.find(id, number);
    return pending === undefined ? this.#source.pages.read(db, id, number, this.copiesPages) : pending.draft?.content();
  }

  missedPages(db: number, id: CollectionId, numbers: readonly number[]): void {
    this.#source.pages.missedPages(db, id, numbers);
  }

  isPageChanged(id: CollectionId, number: number): boolean {
    return this.#pages?.find(id, number) !== undefined;
  }

  editPage(db: number, id: CollectionId, number: number, content: ByteRange): UncommittedPageDraft {
    const pending = this.#pages?.find(id, number)?.draft;
    if (pending !== undefined) return this.#withinLimits(pending);
    const draft = new UncommittedPageDraft(this.#journal, content);
    this.#addPage(db, id, number, draft, draft.sizeBytes);
    return draft;
  }

  createPage(db: number, id: CollectionId, number: number, sizeBytes: number): ByteRange {
    if (sizeBytes > MAX_PAGE_BYTES) {
      throw new Refusal('value-too-long', `element too long (at most ${MAX_PAGE_BYTES} bytes); nothing was written`);
    }
    this.#store.runSize.addWritten(sizeBytes);
    this.#store.garbage.createdPages += 1;
    const content = this.#journal.allocate(sizeBytes);
    this.#addPage(db, id, number, new UncommittedPageDraft(this.#journal, content), -1);
    return content;
  }

  /** Buffers a whole page that another write set has built. For `storedBytes`, see `PageWrite`. */
  putPage(db: number, id: CollectionId, number: number, content: Uint8Array, storedBytes: number): void {
    this.#addPage(db, id, number, new UncommittedPageDraft(this.#journal, ByteRange.of(content)), storedBytes);
  }

  freePage(db: number, id: CollectionId, number: number, sizeBytes: number): void {
    this.#addPage(db, id, number, undefined, this.#source.pages.sizeOf(db, id, number, sizeBytes));
  }

  editHead({ key, type, expiresAtMs, isNew }: OpenedCollectionRecord, content: ByteRange): UncommittedPageDraft {
    const store = this.#store;
    const hash = store.hashOf(key);
    const collision = this.#lastWith(hash);
    const previous = this.#findFrom(collision, key);
    if (previous?.draft !== undefined && !isNew) return this.#withinLimits(previous.draft);
    if (isNew) {
      store.collections.requireAllowed(key.bucket);
      store.requireSizes(key.end - key.start, 0);
    } else this.#editsOldHead = true;
    const draft = new UncommittedPageDraft(this.#journal, content);
    const before = this.#totalsWithout(previous);
    const totals = this.#source.admission.measure(key, draft.sizeBytes, before);
    const next = this.#next.value(content.bytes, 0, 0, expiresAtMs).typed(type);
    this.#add(key, next, { hash, collision, previous, record: undefined, draft, before, totals });
    return draft;
  }

  newIdentity(_db: number, position: number): CollectionIdAndHashSeed {
    const identity = this.#store.collections.newIdentity(position);
    this.#requireNoRollback();
    this.#store.garbage.onNewId();
    return identity;
  }

  detached(db: number, id: CollectionId): void {
    this.#store.garbage.add(db, id);
  }

  #addPage(
    db: number,
    id: CollectionId,
    number: number,
    draft: UncommittedPageDraft | undefined,
    storedBytes: number,
  ): void {
    const savepoint = this.size;
    (this.#pages ??= new PendingPageWrites()).add(db, id, number, draft, storedBytes, savepoint);
    this.#withinLimits(undefined);
  }

  /** Returns `result`, unless the buffered changes are too large. */
  #withinLimits<T>(result: T): T {
    this.#source.running.requireRoom(this.#logBytes());
    // The keys and values in the shared buffer have a limit of their own.
    this.#journal.requireWithinLimit(this.bufferedBytes - (this.#writes.at(-1)?.valueEnd ?? 0) + this.#journal.end);
    return result;
  }

  stampOf(key: EngineKey): number {
    if (this.#find(key) === undefined) return this.#source.stampOf(key);
    return this.#store.stampAliases.clientStampOf(this.record(key)?.siblings[0]?.dot.stamp ?? 0);
  }

  record(key: EngineKey): TorcRecord | undefined {
    const write = this.#find(key);
    return write === undefined ? this.#source.record(key) : this.#recordOf(write);
  }

  /** Buffers a write. If it throws a `Refusal` or `NEEDS_DISK_ERROR`, nothing was added. */
  write(key: EngineKey, next: ValueVersionToWrite, context?: VersionVector): void {
    const hash = this.#store.hashOf(key);
    const collision = this.#lastWith(hash);
    const previous = this.#findFrom(collision, key);
    const needsRecord = context !== undefined || previous?.record !== undefined;
    const before = this.#totalsWithout(previous);
    // An edit that also changes its head's expiry has been admitted already. It may be a removal on a full disk.
    let totals =
      previous?.draft !== undefined && previous.type === next.type
        ? this.#source.admission.measure(key, next.valueEnd - next.valueStart, before)
        : this.#source.admission.admit(key, next, before);
    const record = needsRecord ? this.#store.writer.draft(this.record(key), next, context) : undefined;
    if (record !== undefined) totals = this.#store.admission.admitRecord(record, next, totals);
    this.#add(key, next, { hash, collision, previous, record, draft: undefined, before, totals });
  }

  /** Returns the running totals without `replaced`, the write that the next one replaces, because it is not stored. */
  #totalsWithout(replaced: PendingWrite | undefined): WriteSetTotals {
    const totals = this.#writes.at(-1) ?? NO_WRITES;
    if (replaced === undefined) return totals;
    return { logBytes: totals.logBytes - logBytesOf(replaced), highest: totals.highest };
  }

  #add(
    key: EngineKey,
    next: ValueVersionToWrite,
    { hash, collision, previous, record, draft, before, totals }: Addition,
  ): void {
    const { bucket, position, start, end } = key;
    const { expiresAtMs, id, storedBytes, tombstone, type } = next;
    const last = this.#writes.at(-1);
    const keyStart = last?.valueEnd ?? 0;
    const valueStart = keyStart + end - start;
    const borrowed = next.source === 0 || this.copiesPages ? undefined : this.#borrow(next);
    const valueEnd = borrowed === undefined ? valueStart + next.valueEnd - next.valueStart : valueStart;
    if (valueEnd > this.#scratch.bytes.length) this.#scratch = this.#scratch.grownTo(valueEnd);
    const { bytes, words } = this.#scratch;
    copyBytes(key.bytes, start, end, bytes, keyStart);
    if (draft === undefined && borrowed === undefined) this.#values.copy(next, bytes, words, valueStart);
    const { logBytes, highest } = totals;
    const write = {
      bucket,
      position,
      hash,
      keyStart,
      valueStart,
      valueEnd,
      expiresAtMs,
      tombstone,
      id,
      storedBytes,
      type,
      savepoint: this.size,
      count: (last?.count ?? 0) + 1,
      draft,
      borrowed,
      previous,
      collision,
      isReplaced: false,
      record,
      logBytes,
      ownLogBytes: logBytes - before.logBytes,
      replacedBytes: (last?.replacedBytes ?? 0) + (previous === undefined ? 0 : keptBytesOf(previous)),
      highest,
      expired: previous === undefined ? totals.expired : undefined,
    };
    this.#writes.push(write);
    if (this.#latest !== undefined) this.#latest.set(hash, write);
    else if (this.#writes.length > MAX_SEARCHED) this.#latest = indexByHash(this.#writes);
    if (previous !== undefined) previous.isReplaced = true;
  }

  #borrow({ bytes, source, valueStart, valueEnd }: ValueVersionToWrite): PendingWrite['borrowed'] {
    this.#hasBorrowed = true;
    return { source, value: new ByteRange(bytes, dataViewOf(bytes), valueStart, valueEnd) };
  }

  writeSeen(key: EngineKey, next: ValueVersionToWrite, context: VersionVector): void {
    this.write(key, next, context);
  }

  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    this.#store.requireSizes(keyBytes, valueBytes, storedBytes);
  }

  prepare(): void {
    this.#store.prepare();
  }

  limitAbsences(): void {
    this.#limitsAbsences = true;
  }

  /** Drops the writes after a savepoint. */
  truncate(size: number): void {
    if (size === 0 && this.#store.writeSetBug === 'dropped-write-set-leaves-write') this.apply();
    const writes = this.#writes;
    const kept = writes.findLastIndex(({ savepoint }) => savepoint < size) + 1;
    this.#keyChanges?.truncate(kept);
    for (const { collision, hash, previous } of writes.splice(kept).reverse()) {
      if (previous !== undefined) previous.isReplaced = false;
      if (collision === undefined) this.#latest?.delete(hash);
      else this.#latest?.set(hash, collision);
    }
    this.#pages?.truncate(size);
    const pages = this.#pages?.all ?? [];
    const journal = this.#journal;
    const journalEnd = size - (writes.at(-1)?.count ?? 0) - pages.length;
    if (journalEnd < 0 || journalEnd >= journal.end) return;
    // The journal also counts the growth of the drafts that have just been dropped, so count that of the others anew.
    let grownBytes = 0;
    for (const { draft } of [...writes, ...pages]) {
      draft?.truncate(journalEnd);
      grownBytes += draft === undefined ? 0 : draft.sizeBytes - draft.base.length;
    }
    journal.end = journalEnd;
    journal.grownBytes = grownBytes;
  }

  /**
   * Frees the memory of the writes that were made after a savepoint and then replaced. All later savepoints become
   * invalid. Returns the size of the replaced writes that had to stay. Pass that to the next call as `keptBytes`, and 0
   * to the first, so that a call does nothing until enough further writes have been replaced.
   */
  dropReplacedWrites(savepoint: number, keptBytes: number): number {
    const last = this.#writes.at(-1);
    const minBytes = Math.max(MIN_DROPPED_BYTES, keptBytes, (last?.logBytes ?? 0) / 2);
    if (last === undefined || last.replacedBytes - keptBytes < minBytes) return keptBytes;
    const latest = removeReplacedWrites(this.#writes, this.#scratch.bytes, savepoint, keptBytesOf);
    this.#latest = this.#writes.length > MAX_SEARCHED ? latest : undefined;
    this.#keyChanges = undefined;
    return last.replacedBytes;
  }

  /**
   * Stores all pending writes in the current commit log batch, so that they become durable together. Throws a `Refusal`
   * if the disk is full.
   */
  apply(): void {
    const store = this.#store;
    if (this.size === 0) return;
    const totals = this.#writes.at(-1) ?? NO_WRITES;
    const pages = this.#pages?.all;
    if (this.#limitsAbsences && this.#hasTooManyAbsences()) store.admission.requireFreeSpace();
    if (this.#journal.end > 0) store.running.requireRoom(this.#logBytes());
    store.warnOfStall(this.#logBytes());
    // A head whose patch is given up uses two timestamps.
    store.writer.reserveStamps(totals, 2 * this.#writes.length + 1);
    this.#requireNoRollback();
    this.#assertNotReleased();
    store.admission.withRoom(() => {
      // The heads get later timestamps than their pages, so the next change of a page gets a later one, too.
      const pageStamp = pages === undefined ? 0 : store.writer.nextStamp(totals);
      for (const page of pages ?? NO_PAGES) if (!page.isReplaced) store.pages.write(page, pageStamp);
      if (store.writeSetBug !== undefined && pages !== undefined) this.#mishandleHeads();
      for (const write of this.#writes) {
        if (write.expired !== undefined) store.expiries.onReplaced(this.#keyOf(write), write.expired);
        if (write.isReplaced) this.#queueIfHead(write);
        else if (write.record !== undefined) store.writer.put(this.#keyOf(write), write.record);
        else if (!this.#patch(write)) store.write(this.#keyOf(write), this.#versionOf(write));
      }
    });
    this.#assertNotReleased();
    this.#writes = [];
    this.#keyChanges = undefined;
    this.#latest = undefined;
    this.#pages = undefined;
    this.#journal.clear();
  }

  /** Yields the last write of each key. Both objects are valid only until the next step. */
  *finalWrites(): Generator<[EngineKey, ValueVersionToWrite]> {
    for (const write of this.#writes) if (!write.isReplaced) yield [this.#keyOf(write), this.#versionOf(write)];
  }

  finalPages(): readonly PageWrite[] {
    return this.#pages?.all.filter(({ isReplaced }) => !isReplaced) ?? NO_PAGES;
  }

  /** The tombstone of an expired value frees space like any other delete. */
  #hasTooManyAbsences(): boolean {
    const { length } = this.#writes.filter((write) => write.expired === undefined && this.#versionOf(write).isAbsence);
    return length > MAX_ABSENCES_PER_WRITE * (this.#writes.length - length);
  }

  /** Injects the planted bugs that separate heads from their pages. */
  #mishandleHeads(): void {
    const { pages, writeSetBug } = this.#store;
    if (writeSetBug === 'head-and-pages-in-two-entries') pages.commitNow();
    if (writeSetBug !== 'page-changes-without-head') return;
    for (const write of this.#writes) {
      if (write.draft === undefined) continue;
      const [{ bytes, start, end }, { base }] = [write.draft.content(), write.draft];
      write.isReplaced ||= equalBytes(bytes, start, end, base.bytes, base.start, base.end);
    }
  }

  /**
   * Returns the size of the buffered changes if all pages have accepted ids and no existing collection has been edited,
   * and otherwise 0. Many splices of few pages count by their own size, because `storePages` also releases them.
   */
  protected bytesIfOnlyPagesOf(accepts: (id: CollectionId) => boolean): number {
    if (this.#editsOldHead || this.#pages?.all.every(({ id }) => accepts(id)) === false) return 0;
    if (this.#journal.end > MAX_KEPT_SPLICE_BYTES) return this.#journal.end;
    return this.#pages === undefined ? 0 : this.bufferedBytes;
  }

  /**
   * Stores only the pages, which must belong to new collections. All earlier savepoints become invalid. `withHeads` is
   * a planted bug.
   */
  storePages(withHeads: boolean): void {
    const store = this.#store;
    store.writer.reserveStamps(NO_WRITES, 1);
    this.#requireNoRollback();
    const stamp = store.writer.nextStamp(NO_WRITES);
    for (const page of this.#pages?.all ?? NO_PAGES) if (!page.isReplaced) store.pages.write(page, stamp);
    for (const write of this.#writes) {
      write.draft?.rebase();
      if (withHeads) store.admission.withRoom(() => store.write(this.#keyOf(write), this.#versionOf(write)));
    }
    this.#pages = undefined;
    this.#journal.clear();
  }

  /** A head that was replaced before it was stored may leave pages that no stored head has ever named. */
  #queueIfHead(write: PendingWrite): void {
    if (!isCollectionValueType(write.type)) return;
    const { bytes, valueStart } = this.#versionOf(write);
    this.#store.garbage.addHead(write.bucket, bytes, valueStart);
  }

  /** Stores a write as a patch, if possible. */
  #patch(write: PendingWrite): boolean {
    const { draft, expiresAtMs, type } = write;
    if (draft === undefined) return false;
    const next = this.#next.value(draft.base.bytes, 0, 0, expiresAtMs).typed(type);
    return this.#store.writer.patch(this.#keyOf(write), next, draft);
  }

  /**
   * Reserving timestamps may sync the commit log. If the disk was full, that sync has rolled back earlier writes, which
   * this transaction may have read. `lineageFloor` changes with every rollback.
   */
  #requireNoRollback(): void {
    if (this.#store.writer.lineageFloor !== this.#lineageFloor) {
      throw new Refusal('disk-full', 'the disk is full: nothing was written');
    }
  }

  /** Every edit of a collection adds to the journal. */
  #assertNotReleased(): void {
    if ((this.#journal.end === 0 && !this.#hasBorrowed) || this.copiesPages) return;
    assert(this.#store.pages.releases.count === this.#releaseCountAtStart, PAGE_USED_AFTER_RELEASE_MESSAGE);
  }

  #find(key: EngineKey): PendingWrite | undefined {
    return this.#writes.length === 0 ? undefined : this.#findFrom(this.#lastWith(this.#store.hashOf(key)), key);
  }

  #lastWith(hash: number): PendingWrite | undefined {
    if (this.#latest !== undefined) return this.#latest.get(hash);
    for (let at = this.#writes.length - 1; at >= 0; at -= 1) {
      const write = this.#writes[at] as PendingWrite;
      if (write.hash === hash) return write;
    }
    return undefined;
  }

  #recordOf(write: PendingWrite): TorcRecord {
    if (write.record !== undefined) return write.record;
    const record = this.#store.writer.draft(this.#source.record(this.#keyOf(write)), this.#versionOf(write));
    // A head can still change, so its record is not kept.
    if (write.draft === undefined) write.record = record;
    return record;
  }

  /**
   * Returns the engine key of a pending write, reusing its stored ring position and hash instead of computing them
   * again.
   */
  #keyOf({ bucket, hash, keyStart, position, valueStart }: PendingWrite): EngineKey {
    const key = this.#key;
    key.bucket = bucket;
    key.bytes = this.#scratch.bytes;
    key.start = keyStart;
    key.end = valueStart;
    key.position = position;
    key.hash = hash >>> 0;
    return key;
  }

  #versionOf(write: PendingWrite): ValueVersionToWrite {
    const { borrowed, draft, expiresAtMs, id, storedBytes, tombstone, type, valueEnd, valueStart } = write;
    if (draft !== undefined) {
      const { bytes, start, end } = draft.content();
      return this.#next
        .value(bytes, start, end, expiresAtMs)
        .typed(type)
        .fromStored(end - start);
    }
    if (tombstone) this.#next.deletion();
    else if (borrowed === undefined)
      this.#next.value(this.#scratch.bytes, valueStart, valueEnd, expiresAtMs).typed(type);
    else {
      const { bytes, start, end } = borrowed.value;
      this.#next.value(bytes, start, end, expiresAtMs).borrowedFrom(borrowed.source);
    }
    return this.#next.fromStored(storedBytes).named(id);
  }

  #findFrom(last: PendingWrite | undefined, { bucket, bytes, start, end }: EngineKey): PendingWrite | undefined {
    for (let write = last; write !== undefined; write = write.collision) {
      const isSame = equalBytes(this.#scratch.bytes, write.keyStart, write.valueStart, bytes, start, end);
      if (isSame && write.bucket === bucket) return write;
    }
    return undefined;
  }
}

function indexByHash(writes: readonly PendingWrite[]): Map<number, PendingWrite> {
  return new Map(writes.map((write) => [write.hash, write]));
}

/** The growth of a draft is part of its size, although the journal counts it. */
function logBytesOf({ draft, ownLogBytes }: PendingWrite): number {
  return draft === undefined ? ownLogBytes : ownLogBytes + draft.sizeBytes - draft.base.length;
}

/** Estimates the memory that a replaced write keeps. Its record shares the values of its siblings with later ones. */
function keptBytesOf(write: PendingWrite): number {
  return write.record === undefined ? logBytesOf(write) : RECORD_OBJECT_BYTES + write.valueEnd - write.keyStart;
}
