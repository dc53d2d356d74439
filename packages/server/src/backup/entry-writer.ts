/**
 * Writes the entries of one restore command into its write set.
 *
 * 1. Every value is a new write of this node, and every collection with pages gets a new id. Nothing of the source's
 *    clocks or node ids is stored, so nothing can clash with earlier or later writes.
 * 2. A collection becomes visible with its head, which follows all its pages. If a command ends before the head, its
 *    result is a token, and the next command begins with the same `PAGED_COLLECTION_ENTRY_KIND` entry and that token as
 *    its number.
 * 3. The layout of every head and page is verified before it is stored.
 */
import { ByteRange } from '@torc/base/byte-range';
import { equalBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { HASH, COLLECTION_PAGE_VALUE_TYPE, JSON_DOCUMENT, STRING } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { verifyCollectionHeadRecord, verifyPage } from '@torc/collections/layout-check';
import { DamagedCollectionError } from '@torc/collections/pages/damaged-collection-error';
import {
  emptyCollectionHead,
  readCollectionIdTimestamp,
  copyHeadWithNewCollectionId,
} from '@torc/collections/pages/head';
import {
  type CollectionIdAndHashSeed,
  COLLECTION_OWNER_KEY_PAGE_NUMBER,
  type PageStore,
} from '@torc/collections/pages/page-store';
import type { Call } from '@torc/commands/call';
import { CommandAborted } from '@torc/commands/errors';
import { requireJsonFormat } from '@torc/commands/json/ring-formats';
import { holdReplyUntilReadValueCommits } from '@torc/commands/key-access';
import {
  type BackupEntry,
  collectionTypeOf,
  DELETED_MARK_KIND,
  isMark,
  PAGED_COLLECTION_ENTRY_KIND,
  readSiblings,
  SIBLINGS_ENTRY_KIND,
  type SiblingValue,
} from './entry.ts';
import { isUnchangedSincePlan } from './last-write.ts';
import { TRY_AGAIN_ERROR_CODE } from './open-snapshots.ts';
import type { CollectionsBeingRestored } from './collections-being-restored.ts';

/** The token of a collection that is skipped because its key exists. Other tokens are timestamps. */
const SKIPPED = 1;
const MAX_PAGE_NUMBER = 2 ** 48 - 1;

/** A shape for opening a key's page store. It is never edited, so it leaves no head. */
const ANY_SHAPE = { type: HASH, emptyHead: emptyCollectionHead(1, 0) } as const;

/**
 * `keep` and `add` leave existing keys alone. With `undo`, each key follows a mark, and is left alone if it has been
 * written since. Release 0.6 has only the first two, whose replies do not name the keys that were left alone.
 */
export const RESTORE_MODES = ['keep', 'replace', 'add', 'undo'] as const;
export type RestoreMode = (typeof RESTORE_MODES)[number];

/** The collection whose pages are arriving. */
interface PagedCollection {
  readonly owner: BackupEntry;
  /** An empty collection of the same key. */
  readonly placeholder: Collection;
  readonly store: PageStore;
  /** Undefined if the collection is skipped. */
  readonly identity: CollectionIdAndHashSeed | undefined;
  lastPage: number;
}

export class RestoredEntryWriter {
  /** The keys that were left alone, by their order among the keys that end in this command. */
  readonly keptKeys: number[] = [];
  readonly #call: Call;
  readonly #builds: CollectionsBeingRestored;
  readonly #mode: RestoreMode;
  #keyCount = 0;
  #mark: BackupEntry | undefined;
  #paged: PagedCollection | undefined;

  constructor(call: Call, builds: CollectionsBeingRestored, mode: RestoreMode) {
    this.#call = call;
    this.#builds = builds;
    this.#mode = mode;
  }

  /**
   * Returns the token of an unfinished collection, or 0. Throws a `CodecError` for entries that are malformed or in an
   * invalid order.
   */
  write(entries: readonly BackupEntry[]): number {
    if (entries.some((entry) => collectionTypeOf(entry) === JSON_DOCUMENT)) requireJsonFormat(this.#call);
    for (const entry of entries) {
      this.#call.keyspace.requireSizes(entry.key.length, 0);
      if (isMark(entry.kind)) this.#takeMark(entry);
      else if (entry.kind === PAGED_COLLECTION_ENTRY_KIND) this.#beginPages(entry);
      else if (entry.kind === COLLECTION_PAGE_VALUE_TYPE) this.#writePage(entry);
      else this.#writeKey(entry);
    }
    if (this.#paged === undefined) return 0;
    const { owner, identity } = this.#paged;
    if (identity === undefined) return SKIPPED;
    this.#builds.keepAlive(owner.db, identity);
    return identity.stamp;
  }

  #takeMark(mark: BackupEntry): void {
    if (this.#mode !== 'undo' || this.#paged !== undefined) throw new CodecError('a mark is out of place');
    this.#mark = mark;
    if (mark.kind !== DELETED_MARK_KIND) return;
    this.#keyCount += 1;
    if (this.#keepsExistingKey(mark)) this.keptKeys.push(this.#keyCount - 1);
    else this.#call.keyspace.remove(mark.db, mark.key, 0, mark.key.length);
  }

  #beginPages(owner: BackupEntry): void {
    const { keyspace } = this.#call;
    const { db, key, number: token } = owner;
    if (this.#paged !== undefined) throw new CodecError('a collection has no head');
    const placeholder = keyspace.newCollection(db, key, 0, key.length, ANY_SHAPE);
    const { store } = placeholder.head;
    let identity: CollectionIdAndHashSeed | undefined;
    if (token === 0) identity = this.#keepsExistingKey(owner) ? undefined : store.identify();
    else if (token !== SKIPPED) identity = this.#resumeBuild(owner, store);
    this.#paged = { owner, placeholder, store, identity, lastPage: COLLECTION_OWNER_KEY_PAGE_NUMBER };
  }

  #resumeBuild({ db, key, number: token }: BackupEntry, store: PageStore): CollectionIdAndHashSeed {
    const identity = this.#builds.find(db, token);
    const page = identity && store.read(identity, COLLECTION_OWNER_KEY_PAGE_NUMBER);
    if (identity === undefined || !page || !equalBytes(page.bytes, page.start + 1, page.end, key, 0, key.length)) {
      throw new CommandAborted(`${TRY_AGAIN_ERROR_CODE} the pages of a partly restored collection were discarded`);
    }
    return identity;
  }

  #writePage({ number, value }: BackupEntry): void {
    const paged = this.#paged;
    if (paged === undefined || number <= paged.lastPage) throw new CodecError('a page is out of order');
    if (number > MAX_PAGE_NUMBER) throw new CodecError('a page has an invalid number');
    paged.lastPage = number;
    if (paged.identity === undefined) return;
    requireWellFormed(() => verifyPage(paged.placeholder, number, ByteRange.of(value)));
    const { bytes, start } = paged.store.create(paged.identity, number, value.length);
    bytes.set(value, start);
  }

  #writeKey(entry: BackupEntry): void {
    const { kind, db, key, number: expiresAtMs, value } = entry;
    const paged = this.#paged;
    this.#paged = undefined;
    const isString = kind === STRING || kind === SIBLINGS_ENTRY_KIND;
    if (!isString) requireWellFormed(() => this.#verifyHead(entry));
    const hasPages = !isString && readCollectionIdTimestamp(value, 0) !== 0;
    if (hasPages !== (paged?.owner.db === db && Buffer.compare(paged.owner.key, key) === 0) || (paged && !hasPages)) {
      throw new CodecError('a head does not belong to the pages before it');
    }
    const identity = paged?.identity;
    this.#keyCount += 1;
    if ((paged !== undefined && identity === undefined) || this.#keepsExistingKey(entry)) {
      this.keptKeys.push(this.#keyCount - 1);
      return identity && paged.store.detached?.(identity);
    }
    if (isString) return this.#writeString(entry, kind === STRING ? [{ expiresAtMs, value }] : readSiblings(value));
    const head = ByteRange.of(identity === undefined ? value : copyHeadWithNewCollectionId(value, identity));
    const shape = { type: collectionTypeOf(entry), emptyHead: head, expiresAtMs };
    const collection = this.#call.keyspace.newCollection(db, key, 0, key.length, shape);
    // An edit that changes nothing makes the new collection the key's value.
    collection.head.splice(0, 0, 0);
    if (identity !== undefined && collection.hasDetached) paged?.store.detached?.(identity);
  }

  #verifyHead(entry: BackupEntry): void {
    const { db, key, value } = entry;
    const shape = { type: collectionTypeOf(entry), emptyHead: ByteRange.of(value) };
    verifyCollectionHeadRecord(this.#call.keyspace.newCollection(db, key, 0, key.length, shape), shape.type);
  }

  /** The first version replaces the key's value. The others have seen nothing, so they become its siblings. */
  #writeString({ db, key }: BackupEntry, versions: readonly SiblingValue[]): void {
    const { keyspace, next } = this.#call;
    for (const [index, { expiresAtMs = 0, value }] of versions.entries()) {
      next.value(value, 0, value.length, expiresAtMs).fromStored(value.length, versions.length);
      keyspace.write(db, key, 0, key.length, next, index === 0 ? undefined : []);
    }
  }

  #keepsExistingKey({ db, key }: BackupEntry): boolean {
    if (this.#mode === 'replace') return false;
    if (this.#mode === 'undo') {
      const mark = this.#mark;
      if (mark?.db !== db || Buffer.compare(mark.key, key) !== 0) throw new CodecError('a key has no mark');
      return !isUnchangedSincePlan(this.#call, mark);
    }
    const { keyspace, view } = this.#call;
    const exists = keyspace.read(db, key, 0, key.length, view);
    holdReplyUntilReadValueCommits(this.#call);
    return exists;
  }
}

/** The damage is in the request, so it must not be reported as damage to this node's files. */
function requireWellFormed(verify: () => void): void {
  try {
    verify();
  } catch (error) {
    throw error instanceof DamagedCollectionError ? new CodecError(error.message) : error;
  }
}
