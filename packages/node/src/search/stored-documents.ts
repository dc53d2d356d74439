/**
 * Reads this node's documents for their rows and for queries. It takes no lock and reports no access, and shares no
 * state with commands, so it may run in the middle of one. The results are copies.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import {
  winningSiblingExpiresAtMs,
  winningSiblingIsTombstone,
  winningSiblingStamp,
  winningSiblingType,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import {
  COLLECTION_PAGE_VALUE_TYPE,
  HASH,
  JSON_DOCUMENT,
  PAGED_STRING,
  STRING,
  type ValueType,
  visibleTypeOf,
} from '@torc/base/record/value-type';
import { Collection } from '@torc/collections/collection';
import { ByteSpan } from '@torc/collections/pages/span';
import { Hash } from '@torc/collections/types/hash';
import { readDocumentText } from '@torc/collections/types/json-document';
import { PagedString } from '@torc/collections/types/paged-string';
import { quoted, refuse } from '@torc/search/errors';
import type { Document, HashField, Source } from '@torc/search/index/document';
import type { EngineKey } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import { CollectionStore, type PageReader } from '../store/collections/collection-store.ts';
import { PageKey } from '../store/collections/page-key.ts';
import type { IndexDeps } from './index-deps.ts';
import type { SlicedWork } from './sliced-work.ts';

export const TYPE_OF_SOURCE: Readonly<Record<Source, ValueType>> = { HASH, JSON: JSON_DOCUMENT, JSONSTRING: STRING };

/** The fields of a whole hash that are read in one step. */
const STEP_FIELDS = 256;

/** The part of a key that is wanted. */
export interface Selection {
  readonly source: Source;
  /** The fields of a hash, by name. */
  readonly fields: ReadonlyMap<string, ByteSpan>;
  /** The document is shown as at this time. At 0 nothing has expired, so that a row does not depend on any clock. */
  readonly atMs: number;
}

export function selectionOf(source: Source, names: Iterable<string>, atMs: number): Selection {
  const fields = new Map<string, ByteSpan>();
  if (source === 'HASH') for (const name of names) fields.set(name, ByteSpan.of(latin1Bytes(name)));
  return { source, fields, atMs };
}

export interface LoadedDocument {
  readonly stamp: number;
  /** Differs after every write of the key. */
  readonly version: string;
  readonly document: Document;
}

export class StoredDocuments {
  readonly #deps: IndexDeps;
  readonly #view = new RecordView();
  readonly #pageView = new RecordView();
  readonly #pageKey = new PageKey();
  readonly #pages: PageReader;
  #leftBytes = 0;
  /** Whether the last lookup was that of the page in `#pageKey`. */
  #isAtPage = false;

  constructor(deps: IndexDeps) {
    const { treeSizes, releases } = deps.recordStore.collections;
    this.#deps = deps;
    this.#pages = {
      treeSizes,
      releases,
      readPage: (db, id, number) => this.#readPage(this.#pageKey.aim(db, id, number)),
    };
  }

  /**
   * Looks up a key, and returns the stamp of its value, or `undefined` unless that is a document of this source. Like
   * `content` and `version`, it may throw `NEEDS_DISK_ERROR`.
   */
  find(key: EngineKey, { source, atMs }: Selection): number | undefined {
    this.#isAtPage = false;
    if (!this.#deps.engine.readForWrite(key, this.#view)) return undefined;
    const { bytes, start } = this.#view;
    const expiresAtMs = winningSiblingExpiresAtMs(bytes, start);
    if (!isDocumentOf(source, bytes, start) || (expiresAtMs !== 0 && expiresAtMs <= atMs)) return undefined;
    return winningSiblingStamp(bytes, start);
  }

  /** Call right after `find`. */
  get version(): string {
    const { bytes, start } = this.#view;
    return latin1Text(bytes, start, start + RECORD_HEADER_BYTES);
  }

  /** Call right after `find`. It also throws `NEEDS_DISK_ERROR` instead of reading more than `maxBytes`. */
  content(key: EngineKey, { fields: wanted, atMs }: Selection, maxBytes: number): Document {
    const { bytes, start } = this.#view;
    const [type, expiresAtMs] = [winningSiblingType(bytes, start), winningSiblingExpiresAtMs(bytes, start)];
    this.#leftBytes = maxBytes;
    if (type === STRING) {
      const value = this.#copyValue(this.#view);
      return { json: value.bytes.subarray(value.start, value.end), expiresAtMs };
    }
    const collection = this.#open(key);
    if (type === PAGED_STRING) {
      const string = new PagedString(collection);
      if (string.length > maxBytes) throw NEEDS_DISK_ERROR;
      return { json: string.read(), expiresAtMs };
    }
    if (type === JSON_DOCUMENT) return { json: readDocumentText(collection), expiresAtMs };
    const hash = new Hash(collection, atMs, expiresAtMs);
    const fields = new Map<string, HashField>();
    for (const [name, field] of wanted) {
      const value = hash.get(field)?.view();
      if (value !== undefined) fields.set(name, { value, expiresAtMs: hash.expiryOf(field) });
    }
    return { fields, expiresAtMs };
  }

  /** Reads a document of any size. With `work`, a hash has all its fields, which are read in slices. */
  async load(key: EngineKey, selection: Selection, work?: SlicedWork): Promise<LoadedDocument | undefined> {
    for (;;) {
      const found = await this.#whenLoaded(key, () => {
        const stamp = this.find(key, selection);
        if (stamp === undefined) return undefined;
        return { stamp, version: this.version, document: this.content(key, selection, Infinity) };
      });
      if (found === undefined || work === undefined || selection.source !== 'HASH') return found;
      const fields = await this.#allFields(key, selection, found.version, work);
      if (fields !== undefined) return { ...found, document: { ...found.document, fields } };
      await work.pause();
    }
  }

  /** Resolves to `undefined` if the hash has changed. */
  async #allFields(
    key: EngineKey,
    selection: Selection,
    version: string,
    work: SlicedWork,
  ): Promise<Map<string, HashField> | undefined> {
    const { forwardedReplyBytes } = this.#deps.limits;
    const fields = new Map<string, HashField>();
    let [from, sizeBytes] = [0, 0];
    const step = (): number | undefined => {
      if (this.find(key, selection) === undefined || this.version !== version) return undefined;
      this.#leftBytes = Infinity;
      const hash = new Hash(this.#open(key), selection.atMs);
      return hash.map.scan(from, STEP_FIELDS, () => {
        const name = latin1Text(hash.map.field().view());
        if (fields.has(name) || hash.isExpired(hash.map.field())) return;
        const value = hash.map.value().view();
        fields.set(name, { value, expiresAtMs: 0 });
        sizeBytes += name.length + value.length;
        if (sizeBytes <= forwardedReplyBytes) return;
        refuse(`the hash ${quoted(latin1Text(key.bytes, key.start, key.end))} is too large to load: name its fields`);
      });
    };
    for (let next; (next = await this.#whenLoaded(key, step)) !== undefined; from = next) {
      if (next === 0) return fields;
      await work.pause();
    }
    return undefined;
  }

  async #whenLoaded<Result>(key: EngineKey, read: () => Result): Promise<Result> {
    const { engine } = this.#deps;
    try {
      return read();
    } catch (error) {
      if (error !== NEEDS_DISK_ERROR) throw error;
    }
    await engine.load(this.#isAtPage ? [key, this.#pageKey.copy()] : [key], new RecordView());
    return engine.withLoaded(read);
  }

  #open(key: EngineKey): Collection {
    const { bytes, start } = this.#view;
    const [type, expiresAtMs] = [winningSiblingType(bytes, start), winningSiblingExpiresAtMs(bytes, start)];
    const store = new CollectionStore(this.#pages, undefined, { key, type, expiresAtMs, isNew: false });
    return new Collection(store, this.#copyValue(this.#view), false);
  }

  #readPage(key: EngineKey): ByteRange | undefined {
    const view = this.#pageView;
    this.#isAtPage = true;
    const isFound = this.#deps.engine.readForWrite(key, view);
    if (!isFound || winningSiblingType(view.bytes, view.start) !== COLLECTION_PAGE_VALUE_TYPE) return undefined;
    return this.#copyValue(view);
  }

  #copyValue({ bytes, start }: RecordView): ByteRange {
    const [at, sizeBytes] = [winningSiblingValueOffset(bytes, start), winningSiblingValueLength(bytes, start)];
    this.#leftBytes -= sizeBytes;
    if (this.#leftBytes < 0) throw NEEDS_DISK_ERROR;
    return this.#deps.recordStore.pages.copy(bytes, at, at + sizeBytes);
  }
}

/** Only the record's header is read. */
export function isDocumentOf(source: Source, record: Uint8Array, start: number): boolean {
  const isValue = !winningSiblingIsTombstone(record, start);
  return isValue && visibleTypeOf(winningSiblingType(record, start)) === TYPE_OF_SOURCE[source];
}
