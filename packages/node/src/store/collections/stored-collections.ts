/** Opens a node's collections for reading, and decides whether and under which id a new one may be created. */
import { ByteRange } from '@torc/base/byte-range';
import { Refusal } from '@torc/base/errors';
import { Collection } from '@torc/collections/collection';
import type {
  CollectionId,
  CollectionIdAndHashSeed,
  PageMemoryReleaseCounter,
} from '@torc/collections/pages/page-store';
import type { TreeSizeLimits } from '@torc/collections/pages/tree-size-limits';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { derivedSecret } from '@torc/storage/key-hash';
import type { Bucket } from '../../bucket.ts';
import type { HybridTimestampSource } from '../../time/hybrid-timestamp-source.ts';
import type { KeyReadResultView } from '../views.ts';
import { CollectionStore, type PageReader } from './collection-store.ts';
import type { StoredPages } from './stored-pages.ts';

export interface StoredCollectionsDeps {
  readonly stamps: HybridTimestampSource;
  readonly buckets: readonly Bucket[];
  readonly treeSizes: TreeSizeLimits;
  readonly engine: Engine;
  /** Injects a bug: all collections that a node creates at one position have the same id. */
  readonly reusesIds?: boolean;
}

export class StoredCollections implements PageReader {
  readonly treeSizes: TreeSizeLimits;
  readonly releases: PageMemoryReleaseCounter;
  readonly #deps: StoredCollectionsDeps;
  readonly #pages: StoredPages;
  readonly #actor: number;
  /** With one seed, all sets have their members in the same order, so an intersection visits each leaf once. */
  readonly #seed: readonly [number, number];

  constructor(deps: StoredCollectionsDeps, pages: StoredPages, actor: number) {
    this.treeSizes = deps.treeSizes;
    this.releases = pages.releases;
    this.#deps = deps;
    this.#pages = pages;
    this.#actor = actor;
    this.#seed = derivedSecret(deps.engine.parts.manifest.contents);
  }

  /** Opens the collection whose head has just been read into `view`. It cannot be changed without a write set. */
  open(key: EngineKey, { bytes, words, valueStart, valueEnd, type, expiresAtMs }: KeyReadResultView): Collection {
    const head =
      words === undefined
        ? this.#pages.copy(bytes, valueStart, valueEnd)
        : new ByteRange(bytes, words, valueStart, valueEnd);
    return new Collection(new CollectionStore(this, undefined, { key, type, expiresAtMs, isNew: false }), head, false);
  }

  readPage(db: number, id: CollectionId, number: number): ByteRange | undefined {
    return this.#pages.read(db, id, number, false);
  }

  missedPages(db: number, id: CollectionId, numbers: readonly number[]): void {
    this.#pages.missedPages(db, id, numbers);
  }

  /** Throws a `Refusal` if the database cannot hold collections. */
  requireAllowed(db: number): void {
    if (this.#deps.buckets.some((bucket) => bucket.db === db && bucket.conflict === 'siblings')) {
      throw new Refusal('unsupported', 'this database keeps siblings, so it holds only strings: select another one');
    }
  }

  /** Returns an identity that no collection has had. Reserving its timestamp may sync the commit log. */
  newIdentity(position: number): CollectionIdAndHashSeed {
    const { reusesIds, stamps } = this.#deps;
    const seen = { highest: 0 };
    stamps.prepare(seen);
    const [seed0, seed1] = this.#seed;
    return { position, actor: this.#actor, stamp: reusesIds === true ? 1 : stamps.next(seen), seed0, seed1 };
  }
}
