/**
 * Pages of keys, for SCAN and its kin: from a place on, so many records at most, in steps that leave others their turn.
 *
 * A page is read from a snapshot of its own. Keys stand in one fixed order, (position, key), and the next page begins right
 * behind this one: so a caller that goes on until the end is shown every key that was there all the time, once; a key
 * that came or went meanwhile may be shown or not.
 */
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { positionRange } from './ranges.ts';
import { RecordWalk, type ScanPlace } from './record-walk.ts';

/** Others have their turn after so many records. */
const PAUSE_EVERY = 512;

/** A page that has seen enough goes on for so many records more, if that brings it to the end of a position. */
const EXTRA_RECORDS = 64;

export interface KeyWalkOptions {
  /** The first position of the page, and the last one that may be in it. */
  readonly from: number;
  readonly to: number;
  /** Begins behind this key of position `from` instead of at the first. */
  readonly behind?: Uint8Array | undefined;
  /** Records looked at, dead ones too; a few more at the end of a position. */
  readonly most: number;
}

/** Where a page ended: at the end of a position, inside one, or nowhere (`undefined`): there is no more. */
export type KeyWalkEnd = { readonly nextPosition: number } | { readonly place: ScanPlace } | undefined;

/** Is given every live key; the bytes are valid during the call. `true` ends the page behind this key. */
export type KeyVisit = (key: EngineKey) => boolean;

export async function walkKeys(
  engine: Engine,
  bucket: number,
  options: KeyWalkOptions,
  isLive: (walk: RecordWalk) => boolean,
  visit: KeyVisit,
): Promise<KeyWalkEnd> {
  const { from, to, behind, most } = options;
  const snapshot = engine.snapshots.take();
  try {
    const walk = new RecordWalk(engine, snapshot, positionRange(bucket, from, to));
    const place = behind === undefined ? undefined : { position: from, key: behind };
    let seen = 0;
    let last = from;
    for (let more = await walk.begin(place); more; more = walk.nextNow() ?? (await walk.next())) {
      const { position } = walk.key;
      if (seen >= most && position !== last) return { nextPosition: position };
      last = position;
      const wantsNoMore = isLive(walk) && visit(walk.key);
      seen += 1;
      if (wantsNoMore || seen >= most + EXTRA_RECORDS) return { place: walk.place() };
      if (seen % PAUSE_EVERY === 0) await engine.pause();
    }
    return undefined;
  } finally {
    snapshot.close();
  }
}
