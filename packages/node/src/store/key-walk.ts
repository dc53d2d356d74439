/**
 * Reads one page of keys for SCAN and similar commands, yielding to the event loop periodically.
 *
 * Each page is read from one snapshot. Keys are ordered by hash ring position and then by name, and each page
 * starts right after the last key of the previous page. A key that exists during the whole scan is therefore returned
 * exactly once. A key that is added or deleted during the scan may or may not be returned.
 */
import type { EagerSteps, MaybePromise } from '@torc/base/eager';
import { isSoleTombstone, winningSiblingIsTombstone, winningSiblingType } from '@torc/base/record/encoded-record';
import { type ValueType, visibleTypeOf } from '@torc/base/record/value-type';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import type { ListingWalks } from './listing-walks.ts';
import type { RecordWalk, ScanResumePoint } from './record-walk.ts';

/** A page also ends after this many deleted or expired keys, which cost little to skip. */
export const MAX_DEAD_RECORDS_PER_PAGE = 16_384;

const MAX_DEAD_RECORDS_TO_REUSE = 256;

/** Records between yields to the event loop. */
const PAUSE_EVERY = 512;

/** Returns how many records a scan reads beyond its page limit, so that the keys of a position stay on one page. */
export function maxOvershootOf(from: number, to: number): number {
  return from === to ? 0 : 64;
}

export interface KeyWalkOptions {
  /** The range of positions to read, inclusive. */
  readonly from: number;
  readonly to: number;
  /**
   * If set, the scan resumes after this key, whose ring position is `from`. Otherwise it starts with the first key at
   * that position.
   */
  readonly afterKey?: Uint8Array | undefined;
  /**
   * The number of live keys to examine for one page, or Infinity to read the whole range. See `maxOvershootOf`.
   */
  readonly maxKeys: number;
  /** If set, the visitor must ignore the keys without this prefix, which may be omitted or outdated. */
  readonly namePrefix?: Uint8Array | undefined;
  /** Called for each expired key that is still stored. */
  readonly onExpired?: ((key: EngineKey) => void) | undefined;
}

/**
 * Where the next page of a key scan starts: at a hash ring position (`nextPosition`), or right after a specific key
 * (`place`). `undefined` if the scan is complete.
 */
export type NextScanPageStart = { readonly nextPosition: number } | { readonly place: ScanResumePoint } | undefined;

/** Called for each live key, whose bytes are valid only during the call. Return `true` to end the page. */
export type KeyVisitor = (key: EngineKey, type: ValueType) => boolean;

/** Like `KeyVisitor`. A promise pauses the walk, which keeps its snapshot meanwhile. */
export type PausingKeyVisitor = (key: EngineKey, type: ValueType) => boolean | Promise<boolean>;

export interface KeyWalkHost {
  readonly engine: Engine;
  readonly walks: ListingWalks;
  isLive(walk: RecordWalk): boolean;
}

export function* walkKeys(
  host: KeyWalkHost,
  bucket: number,
  options: KeyWalkOptions,
  visit: PausingKeyVisitor,
): EagerSteps<NextScanPageStart> {
  const { from, to, afterKey, namePrefix } = options;
  const listing = host.walks.open(bucket, from, to, namePrefix);
  const { walk } = listing;
  const page = new PageReader(host, walk, options, visit);
  let isReusable = false;
  try {
    let more = afterKey === undefined ? walk.beginAt(from) : walk.begin({ position: from, key: afterKey });
    while (typeof more === 'boolean' ? more : ((yield more) as boolean)) more = page.read();
    // The deleted keys that a walk has found help other walks only once its snapshot is closed.
    isReusable = namePrefix === undefined && page.dead < MAX_DEAD_RECORDS_TO_REUSE;
    return page.next;
  } finally {
    host.walks.release(listing, isReusable);
  }
}

class PageReader {
  next: NextScanPageStart;
  dead = 0;
  #live = 0;
  #lastPosition: number;
  readonly #host: KeyWalkHost;
  readonly #walk: RecordWalk;
  readonly #options: KeyWalkOptions;
  readonly #visit: PausingKeyVisitor;
  readonly #maxDead: number;
  readonly #maxOvershoot: number;

  constructor(host: KeyWalkHost, walk: RecordWalk, options: KeyWalkOptions, visit: PausingKeyVisitor) {
    this.#host = host;
    this.#walk = walk;
    this.#options = options;
    this.#visit = visit;
    this.#lastPosition = options.from;
    this.#maxDead = Math.max(options.maxKeys, MAX_DEAD_RECORDS_PER_PAGE);
    this.#maxOvershoot = maxOvershootOf(options.from, options.to);
  }

  /** Reads from the walk's current record until it must wait. The result says whether to call it again. */
  read(): MaybePromise<boolean> {
    const walk = this.#walk;
    const { maxKeys, onExpired } = this.#options;
    for (;;) {
      const { key, recordBytes, recordStart } = walk;
      if ((this.#live >= maxKeys || this.dead >= this.#maxDead) && key.position !== this.#lastPosition) {
        this.next = { nextPosition: key.position };
        return false;
      }
      this.#lastPosition = key.position;
      let verdict: MaybePromise<boolean> = false;
      if (!isSoleTombstone(recordBytes, recordStart) && this.#host.isLive(walk)) {
        this.#live += 1;
        verdict = this.#visit(key, visibleTypeOf(winningSiblingType(recordBytes, recordStart)));
      } else {
        this.dead += 1;
        if (onExpired !== undefined && !winningSiblingIsTombstone(recordBytes, recordStart)) onExpired(key);
      }
      if (typeof verdict !== 'boolean') return verdict.then((wantsNoMore) => this.#advance(wantsNoMore));
      const more = this.#advance(verdict);
      if (more !== true) return more;
    }
  }

  #advance(wantsNoMore: boolean): MaybePromise<boolean> {
    const walk = this.#walk;
    const overshoot = this.#maxOvershoot;
    if (wantsNoMore || this.#live - overshoot >= this.#options.maxKeys || this.dead - overshoot >= this.#maxDead) {
      this.next = { place: walk.place() };
      return false;
    }
    if ((this.#live + this.dead) % PAUSE_EVERY === 0) return this.#host.engine.pause().then(() => walk.next());
    return walk.nextNow() ?? walk.next();
  }
}
