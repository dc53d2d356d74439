/**
 * Cursors of SCAN: numbers below 2^53 that say where to go on. `position * 2^21 + token`; 0 begins, and ends.
 *
 * Keys stand in the order (position, key). Nearly every position has one key or few, and a page ends with a position: then the
 * token is 0 and the cursor says all. Only inside a large tag, whose keys share a position, does a page end in the middle: the
 * place is kept here under a token. A token that is not known any more (it was given long ago, or by an earlier process) begins
 * the tag anew: keys are shown again, none is left out.
 *
 * Tokens are given in turn and again from the start when all have been given. An old cursor can be taken for a newer one of the
 * same position only when `TOKENS` others were given in between, or one in `BOOTS` starts: published as a limit.
 */
import type { ScanPlace } from '@torc/node/node';

const TOKEN_BITS = 21;
const TOKEN_RANGE: number = 2 ** TOKEN_BITS;

/** The upper bits of a token tell starts of the node apart, the lower ones count. */
const COUNT_BITS = 17;
const TOKENS: number = 2 ** COUNT_BITS - 1;
const BOOTS: number = 2 ** (TOKEN_BITS - COUNT_BITS);

/** Limits of the stored places; the oldest goes first. */
const MOST_PLACES = 16_384;
const MOST_KEY_BYTES: number = 8 * 1024 * 1024;

const POSITIONS: number = 2 ** 32;

interface KeptPlace extends ScanPlace {
  readonly db: number;
}

export interface ScanStart {
  readonly position: number;
  readonly behind?: Uint8Array;
}

export class ScanCursors {
  readonly #bootBits: number;
  /** In the order in which they were given. */
  readonly #places = new Map<number, KeptPlace>();
  #keyBytes = 0;
  #given = 0;

  /** `boot` rises with every start of the node. */
  constructor(boot: number) {
    this.#bootBits = (boot % BOOTS) * 2 ** COUNT_BITS;
  }

  /** Where a cursor goes on; `undefined` when that is behind the last position. */
  start(db: number, cursor: number): ScanStart | undefined {
    const position = Math.floor(cursor / TOKEN_RANGE);
    if (position >= POSITIONS) return undefined;
    const place = this.#places.get(cursor % TOKEN_RANGE);
    if (place === undefined || place.db !== db || place.position !== position) return { position };
    return { position, behind: place.key };
  }

  /** The cursor of a page that ended with a position. */
  atPosition(position: number): number {
    return position * TOKEN_RANGE;
  }

  /** The cursor of a page that ended inside a position. */
  atPlace(db: number, { position, key }: ScanPlace): number {
    this.#given = (this.#given % TOKENS) + 1;
    const token = this.#bootBits + this.#given;
    this.#drop(token);
    this.#places.set(token, { db, position, key });
    this.#keyBytes += key.length;
    for (const [oldest] of this.#places) {
      if (this.#places.size <= MOST_PLACES && this.#keyBytes <= MOST_KEY_BYTES) break;
      this.#drop(oldest);
    }
    return position * TOKEN_RANGE + token;
  }

  #drop(token: number): void {
    const place = this.#places.get(token);
    if (place === undefined) return;
    this.#places.delete(token);
    this.#keyBytes -= place.key.length;
  }
}
