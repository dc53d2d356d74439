/** Connects one open collection to the node's records, and to the write set if the command has one. */
import { assert } from '@torc/base/assert';
import type { ByteRange } from '@torc/base/byte-range';
import { copyBytes } from '@torc/base/bytes';
import type { ValueType } from '@torc/base/record/value-type';
import type { UncommittedPageDraft } from '@torc/collections/pages/draft';
import {
  type CollectionId,
  type CollectionIdAndHashSeed,
  COLLECTION_OWNER_KEY_PAGE_KIND,
  COLLECTION_OWNER_KEY_PAGE_NUMBER,
  type PageStore,
  type PageMemoryReleaseCounter,
} from '@torc/collections/pages/page-store';
import type { TreeSizeLimits } from '@torc/collections/pages/tree-size-limits';
import { EngineKey } from '@torc/storage/key';

/** The record of a collection's key, as it was when the collection was opened. */
export interface OpenedCollectionRecord {
  readonly key: EngineKey;
  readonly type: ValueType;
  readonly expiresAtMs: number;
  readonly isNew: boolean;
}

/** The methods of `PageStore` for all collections of a node. */
export interface PageReader {
  readonly treeSizes: TreeSizeLimits;
  readonly releases: PageMemoryReleaseCounter;
  readPage(db: number, id: CollectionId, number: number): ByteRange | undefined;
  missedPages?(db: number, id: CollectionId, numbers: readonly number[]): void;
}

export interface PageEditor {
  isPageChanged(id: CollectionId, number: number): boolean;
  editPage(db: number, id: CollectionId, number: number, content: ByteRange): UncommittedPageDraft;
  createPage(db: number, id: CollectionId, number: number, sizeBytes: number): ByteRange;
  freePage(db: number, id: CollectionId, number: number, sizeBytes: number): void;
  editHead(head: OpenedCollectionRecord, content: ByteRange): UncommittedPageDraft;
  newIdentity(db: number, position: number): CollectionIdAndHashSeed;
  detached(db: number, id: CollectionId): void;
}

export class CollectionStore implements PageStore, OpenedCollectionRecord {
  readonly sizes: TreeSizeLimits;
  readonly releases: PageMemoryReleaseCounter;
  readonly key: EngineKey = new EngineKey();
  readonly type: ValueType;
  readonly expiresAtMs: number;
  readonly isNew: boolean;
  readonly #reader: PageReader;
  readonly #editor: PageEditor | undefined;

  /** The bytes of the key must not change while the collection is open. */
  constructor(
    reader: PageReader,
    editor: PageEditor | undefined,
    { key, type, expiresAtMs, isNew }: OpenedCollectionRecord,
  ) {
    this.sizes = reader.treeSizes;
    this.releases = reader.releases;
    this.key.copyFrom(key);
    this.type = type;
    this.expiresAtMs = expiresAtMs;
    this.isNew = isNew;
    this.#reader = reader;
    this.#editor = editor;
  }

  read(id: CollectionId, number: number): ByteRange | undefined {
    return this.#reader.readPage(this.key.bucket, id, number);
  }

  missed(id: CollectionId, numbers: readonly number[]): void {
    this.#reader.missedPages?.(this.key.bucket, id, numbers);
  }

  isChanged(id: CollectionId, number: number): boolean {
    return this.#editor?.isPageChanged(id, number) === true;
  }

  edit(id: CollectionId, number: number, content: ByteRange): UncommittedPageDraft {
    return this.#writes().editPage(this.key.bucket, id, number, content);
  }

  create(id: CollectionId, number: number, sizeBytes: number): ByteRange {
    return this.#writes().createPage(this.key.bucket, id, number, sizeBytes);
  }

  free(id: CollectionId, number: number, sizeBytes: number): void {
    this.#writes().freePage(this.key.bucket, id, number, sizeBytes);
  }

  editHead(content: ByteRange): UncommittedPageDraft {
    return this.#writes().editHead(this, content);
  }

  /** The owner page is its kind, followed by the collection's key. */
  identify(): CollectionIdAndHashSeed {
    const { key } = this;
    const identity = this.#writes().newIdentity(key.bucket, key.position);
    const { bytes, start } = this.create(identity, COLLECTION_OWNER_KEY_PAGE_NUMBER, 1 + key.end - key.start);
    bytes[start] = COLLECTION_OWNER_KEY_PAGE_KIND;
    copyBytes(key.bytes, key.start, key.end, bytes, start + 1);
    return identity;
  }

  detached(id: CollectionId): void {
    this.#writes().detached(this.key.bucket, id);
  }

  #writes(): PageEditor {
    assert(this.#editor !== undefined, 'a collection can only be changed in a write set');
    return this.#editor;
  }
}
