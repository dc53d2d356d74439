/**
 * Reads one page of keys for SCAN and similar commands, yielding to the event loop periodically.
 *
 * Each page is read from its own snapshot. Keys are ordered by hash ring position and then by name, and each page
 * starts right after the last key of the previous page. A key that exists during the whole scan is therefore returned
 * exactly once. A key that is added or deleted during the scan may or may not be returned.
 */
import { type EagerSteps, waitFor } from '@torc/base/eager';
import { isSoleTombstone, winningSiblingIsTombstone, winningSiblingType } from '@torc/base/record/encoded-record';
import { type ValueType, visibleTypeOf } from '@torc/base/record/value-type';
import type { Engine } from '@torc/storage/engine';
import { type EngineKey, keyRangeOfRingPositions } from '@torc/storage/key';
import { RecordWalk, type ScanResumePoint } from './record-walk.ts';

/** A page also ends after this many deleted or expired keys, which cost little to skip. */
export const MAX_DEAD_RECORDS_PER_PAGE = 16_384;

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

export function* walkKeys(
  engine: Engine,
  bucket: number,
  options: KeyWalkOptions,
  isLive: (walk: RecordWalk) => boolean,
  visit: PausingKeyVisitor,
): EagerSteps<NextScanPageStart> {
  const { from, to, afterKey, maxKeys, onExpired } = options;
  const snapshot = engine.snapshots.takeForListing();
  try {
    const walk = RecordWalk.overKeys(engine, snapshot, keyRangeOfRingPositions(bucket, from, to));
    const place = afterKey === undefined ? undefined : { position: from, key: afterKey };
    const maxDead = Math.max(maxKeys, MAX_DEAD_RECORDS_PER_PAGE);
    let [live, dead] = [0, 0];
    let last = from;
    for (let more = yield* waitFor(walk.begin(place)); more; more = walk.nextNow() ?? (yield* waitFor(walk.next()))) {
      const { position } = walk.key;
      if ((live >= maxKeys || dead >= maxDead) && position !== last) return { nextPosition: position };
      last = position;
      const hasValue = !isSoleTombstone(walk.recordBytes, walk.recordStart) && isLive(walk);
      if (hasValue) live += 1;
      else dead += 1;
      if (!hasValue && !winningSiblingIsTombstone(walk.recordBytes, walk.recordStart)) onExpired?.(walk.key);
      const verdict =
        hasValue && visit(walk.key, visibleTypeOf(winningSiblingType(walk.recordBytes, walk.recordStart)));
      const wantsNoMore = typeof verdict === 'boolean' ? verdict : yield* waitFor(verdict);
      if (wantsNoMore || Math.max(live - maxKeys, dead - maxDead) >= maxOvershootOf(from, to))
        return { place: walk.place() };
      if ((live + dead) % PAUSE_EVERY === 0) yield engine.pause();
    }
    return undefined;
  } finally {
    snapshot.close();
  }
}
