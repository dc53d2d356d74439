/**
 * Encodes the full cursors of a local scan, which `scan-page-builder.ts` shortens for clients. A full cursor has the
 * form `position * 2^21 + token`, and is below 2^53. Cursor 0 begins and ends a scan.
 *
 * Keys are ordered by ring position (their hash), then by their bytes. A page normally ends between two positions. The
 * position is then enough to resume the scan, and the token is 0.
 *
 * If many keys share a hash tag, a page can end among the keys of one position. This node then stores the page's last
 * key, and the token identifies that key. If a token is no longer known, the scan restarts at the first key of its
 * position. Keys may then be repeated, but are never skipped.
 *
 * 1. A token is not issued again while its cursor has not come back, however many other scans run meanwhile.
 * 2. A token is never a cursor that a scan of the ring returns (`@torc/node/store/scan-cursor`), which has another
 *    order.
 */
import type { ScanResumePoint } from '@torc/node/store/record-walk';
import { CURSORS_PER_RING_POSITION, localToken } from '@torc/node/store/scan-cursor';

/** A token holds a counter, and the node's boot number, which tells it from the tokens before a restart. */
const TOKENS: number = 2 ** 15;
const BOOTS = 16;

/** Actors and boots start their counters far apart. */
const STRIDE = 12_517;

/** The stored resume points of cursors that have not come back, and of those that have, which may be sent again. */
const MAX_OPEN_POINTS = 16_384;
const MAX_USED_POINTS = 8192;
const MAX_KEY_BYTES: number = 8 * 1024 * 1024;

const POSITIONS: number = 2 ** 32;

interface ResumePoint extends ScanResumePoint {
  readonly db: number;
}

export interface ScanResumePosition {
  readonly position: number;
  readonly behind?: Uint8Array;
}

export class ScanCursors {
  readonly #bootBits: number;
  /** The resume points by token, oldest first. */
  readonly #open = new Map<number, ResumePoint>();
  readonly #used = new Map<number, ResumePoint>();
  #keyBytes = 0;
  #counter: number;

  /** `actor` matters because a script may get a cursor from one leader and pass it to the next. */
  constructor(boot: number, actor = 1) {
    this.#counter = ((actor + Math.floor(boot / BOOTS)) * STRIDE) % TOKENS;
    this.#bootBits = (boot % BOOTS) * TOKENS;
  }

  /** Returns the point at which a cursor resumes, or `undefined` if it is past the last position. */
  start(db: number, cursor: number): ScanResumePosition | undefined {
    const position = Math.floor(cursor / CURSORS_PER_RING_POSITION);
    if (position >= POSITIONS) return undefined;
    const token = cursor % CURSORS_PER_RING_POSITION;
    const place = this.#open.get(token) ?? this.#used.get(token);
    if (place === undefined || place.db !== db || place.position !== position) return { position };
    if (this.#open.delete(token)) this.#used.set(token, place);
    return { position, behind: place.key };
  }

  /** Whether the cursor refers to a resume point that is no longer stored, so that its page would repeat keys. */
  isForgotten(db: number, cursor: number): boolean {
    return cursor % CURSORS_PER_RING_POSITION !== 0 && this.start(db, cursor)?.behind === undefined;
  }

  /** Returns the SCAN cursor that resumes at the first key of a ring position (key hash). */
  atPosition(position: number): number {
    return position * CURSORS_PER_RING_POSITION;
  }

  /**
   * Returns a SCAN cursor for a page that ended between two keys with the same ring position (hash). The last key does
   * not fit in the cursor, so it is stored here and the cursor refers to it.
   */
  atPlace(db: number, { position, key }: ScanResumePoint): number {
    this.#keyBytes += key.length;
    this.#trim(this.#used, MAX_USED_POINTS);
    this.#trim(this.#open, MAX_OPEN_POINTS - 1);
    let token: number;
    do {
      this.#counter = (this.#counter + 1) % TOKENS;
      token = localToken(this.#bootBits + this.#counter);
    } while (this.#open.has(token) || this.#used.has(token));
    this.#open.set(token, { db, position, key });
    return this.atPosition(position) + token;
  }

  #trim(points: Map<number, ResumePoint>, maxCount: number): void {
    for (const [token, { key }] of points) {
      if (points.size <= maxCount && this.#keyBytes <= MAX_KEY_BYTES) return;
      points.delete(token);
      this.#keyBytes -= key.length;
    }
  }
}
