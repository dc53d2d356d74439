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
 * Tokens wrap around. An old cursor can be mistaken for a newer one at the same position only after `TOKENS` more
 * tokens have been issued, or after `BOOTS` restarts. This limit is documented.
 */
import type { ScanResumePoint } from '@torc/node/store/record-walk';

const TOKEN_BITS = 21;
const TOKEN_RANGE: number = 2 ** TOKEN_BITS;

/**
 * The width in bits of the counter in a SCAN cursor's token. The token identifies a resume point stored on this node.
 * Its low bits hold the counter, and its other bits hold the node's boot number, to tell apart tokens from before a
 * restart.
 */
const COUNT_BITS = 17;
const TOKENS: number = 2 ** COUNT_BITS - 1;
const ACTOR_STRIDE = 50_069;
const BOOTS: number = 2 ** (TOKEN_BITS - COUNT_BITS);

/**
 * Maximum number of stored SCAN resume points. `MAX_KEY_BYTES` limits the total size of their keys. The oldest resume
 * point is evicted first.
 */
const MAX_RESUME_POINTS = 16_384;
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
  /** The stored SCAN resume points, oldest first. The map's key is the token that is embedded in the cursor. */
  readonly #resumePoints = new Map<number, ResumePoint>();
  #keyBytes = 0;
  #tokenCounter: number;

  /**
   * `boot` is the node's boot number, which increases with every start. It is encoded in cursors to tell them from
   * those issued before a restart. Each `actor` starts its tokens elsewhere, because a script may get a cursor from one
   * leader and pass it to the next.
   */
  constructor(boot: number, actor = 1) {
    this.#tokenCounter = ((actor - 1) * ACTOR_STRIDE) % TOKENS;
    this.#bootBits = (boot % BOOTS) * 2 ** COUNT_BITS;
  }

  /** Returns the point at which a cursor resumes, or `undefined` if it is past the last position. */
  start(db: number, cursor: number): ScanResumePosition | undefined {
    const position = Math.floor(cursor / TOKEN_RANGE);
    if (position >= POSITIONS) return undefined;
    const place = this.#resumePoints.get(cursor % TOKEN_RANGE);
    if (place === undefined || place.db !== db || place.position !== position) return { position };
    return { position, behind: place.key };
  }

  /** Whether the cursor refers to a resume point that is no longer stored, so that its page would repeat keys. */
  isForgotten(db: number, cursor: number): boolean {
    return cursor % TOKEN_RANGE !== 0 && this.start(db, cursor)?.behind === undefined;
  }

  /** Returns the SCAN cursor that resumes at the first key of a ring position (key hash). */
  atPosition(position: number): number {
    return position * TOKEN_RANGE;
  }

  /**
   * Returns a SCAN cursor for a page that ended between two keys with the same ring position (hash). The last key does
   * not fit in the cursor, so it is stored here and the cursor refers to it.
   */
  atPlace(db: number, { position, key }: ScanResumePoint): number {
    this.#tokenCounter = (this.#tokenCounter % TOKENS) + 1;
    const token = this.#bootBits + this.#tokenCounter;
    this.#drop(token);
    this.#resumePoints.set(token, { db, position, key });
    this.#keyBytes += key.length;
    for (const [oldest] of this.#resumePoints) {
      if (this.#resumePoints.size <= MAX_RESUME_POINTS && this.#keyBytes <= MAX_KEY_BYTES) break;
      this.#drop(oldest);
    }
    return position * TOKEN_RANGE + token;
  }

  #drop(token: number): void {
    const place = this.#resumePoints.get(token);
    if (place === undefined) return;
    this.#resumePoints.delete(token);
    this.#keyBytes -= place.key.length;
  }
}
