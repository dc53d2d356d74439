/** The write set of a `KeyLock`. It outlasts the slices that use it, and remembers the keys that they access. */
import type { ByteRange } from '@torc/base/byte-range';
import type { TorcRecord } from '@torc/base/record/record';
import type { VersionVector } from '@torc/base/record/version-vector';
import type { CollectionId, CollectionIdAndHashSeed } from '@torc/collections/pages/page-store';
import type { Collection } from '@torc/collections/collection';
import type { EmptyCollectionTemplate } from '@torc/collections/template';
import type { EngineKey } from '@torc/storage/key';
import type { PageRange } from './collections/page-key.ts';
import type { RecordStore } from './record-store.ts';
import { ScratchBuffer } from './scratch-buffer.ts';
import { type ValueVersionToWrite, type KeyReadResultView, ValueBytesCopier } from './views.ts';
import type { WriteSetSource } from './write-set-source.ts';
import { WriteSet } from './write-set.ts';

export interface UncommittedCollection {
  readonly db: number;
  readonly identity: CollectionIdAndHashSeed;
}

/** The capacity of a `HashValues`. It exceeds the number of keys in one command. */
const MAX_HASH_VALUES: number = 2 * 1024 * 1024;

/** A set of hash values, which counts as containing all values once it is full. */
class HashValues {
  readonly #values = new Set<number>();

  add(value: number): void {
    if (this.#values.size < MAX_HASH_VALUES) this.#values.add(value);
  }

  has(value: number): boolean {
    return this.#values.size >= MAX_HASH_VALUES || this.#values.has(value);
  }
}

export class KeyLockWriteSet extends WriteSet {
  protected override readonly copiesPages = true;
  readonly created: UncommittedCollection[] = [];
  /** Whether a key that was passed to `noteExpired` has been accessed, before or after that call. */
  hasAccessedExpired = false;
  /** The same for `noteExpiredField`. */
  hasAccessedExpiredField = false;
  /** The databases of the keys that have been accessed. */
  readonly databases: Set<number> = new Set();
  readonly #expiredHashes = new HashValues();
  readonly #expiredFieldHashes = new HashValues();
  readonly #trimmed: { readonly db: number; readonly id: CollectionId }[] = [];
  readonly #hashes = new HashValues();
  readonly #positions = new HashValues();
  readonly #store: RecordStore;
  /** The results of `keepPages`, by `nameOf` their id and by number. */
  readonly #keptPages = new Map<string, Map<number, ByteRange | undefined>>();
  #keptPageBytes = 0;
  #copyBytes = 0;

  constructor(store: RecordStore, source?: WriteSetSource, scratch: ScratchBuffer = new ScratchBuffer(store.limits)) {
    super(store, scratch, new ValueBytesCopier(), source);
    this.#store = store;
  }

  /** Compares two hash values, because a million keys would often collide with other keys in one. */
  hasAccessed(key: EngineKey): boolean {
    return this.#positions.has(key.position) && this.#hashes.has(this.#store.hashOf(key));
  }

  noteExpired(key: EngineKey): void {
    this.#expiredHashes.add(this.#store.hashOf(key));
    if (this.hasAccessed(key)) this.hasAccessedExpired = true;
  }

  noteExpiredField(key: EngineKey): void {
    this.#expiredFieldHashes.add(this.#store.hashOf(key));
    if (this.hasAccessed(key)) this.hasAccessedExpiredField = true;
  }

  override read(key: EngineKey, into: KeyReadResultView): boolean {
    this.access(key);
    return super.read(key, into);
  }

  override readPage(db: number, id: CollectionId, number: number): ByteRange | undefined {
    const kept = this.#keptPages.size === 0 ? undefined : this.#keptPages.get(nameOf(id));
    return kept?.has(number) === true ? kept.get(number) : super.readPage(db, id, number);
  }

  /** Reads pages in steps, and caches them for a command that cannot yield. That command must not change them. */
  *keepPages({ db, id, numbers }: PageRange): Generator<void, void, void> {
    const kept = this.#keptPages.get(nameOf(id)) ?? new Map<number, ByteRange | undefined>();
    this.#keptPages.set(nameOf(id), kept);
    for (const number of numbers) {
      if (!kept.has(number)) {
        const page = this.readPage(db, id, number);
        kept.set(number, page);
        this.#keptPageBytes += page?.length ?? 0;
      }
      yield;
    }
  }

  dropKeptPages(): void {
    if (this.#keptPages.size > 0) this.#keptPages.clear();
    this.#keptPageBytes = 0;
  }

  setCopyBytes(bytes: number): void {
    this.#copyBytes = bytes;
  }

  /** The memory of the buffered writes, the kept pages, and the current command's copy of a value. */
  get heldBytes(): number {
    return this.bufferedBytes + this.#keptPageBytes + this.#copyBytes;
  }

  override stampOf(key: EngineKey): number {
    this.access(key);
    return super.stampOf(key);
  }

  override record(key: EngineKey): TorcRecord | undefined {
    this.access(key);
    return super.record(key);
  }

  /** A write also depends on the stored record, whose timestamp it must exceed. */
  override write(key: EngineKey, next: ValueVersionToWrite, context?: VersionVector): void {
    this.access(key);
    super.write(key, next, context);
  }

  override newCollection(key: EngineKey, template: EmptyCollectionTemplate): Collection {
    this.access(key);
    return super.newCollection(key, template);
  }

  override newIdentity(db: number, position: number): CollectionIdAndHashSeed {
    const identity = super.newIdentity(db, position);
    this.created.push({ db, identity });
    return identity;
  }

  /** The collector must not look for the detached pages before they are stored. */
  override detached(db: number, id: CollectionId): void {
    this.#trimmed.push({ db, id });
  }

  /** Only the pages of collections that had no pages before can be stored early. */
  get storableBytes(): number {
    return this.bytesIfOnlyPagesOf((id) => this.created.some(({ identity }) => identity.stamp === id.stamp));
  }

  /** Called at the end of each slice. The writes stay buffered. */
  override apply(): void {}

  store(): void {
    super.apply();
    for (const { db, id } of this.#trimmed) super.detached(db, id);
  }

  access(key: EngineKey): void {
    const hash = this.#store.hashOf(key);
    if (this.#expiredHashes.has(hash)) this.hasAccessedExpired = true;
    if (this.#expiredFieldHashes.has(hash)) this.hasAccessedExpiredField = true;
    this.#hashes.add(hash);
    this.#positions.add(key.position);
    this.databases.add(key.bucket);
  }
}

function nameOf({ actor, stamp }: CollectionId): string {
  return `${actor}/${stamp}`;
}
