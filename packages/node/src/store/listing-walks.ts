/**
 * Opens the snapshots and cursors of key listings. That costs more than reading a small page, so a finished walk is
 * kept for the next listing of the same event-loop turn, which uses it if nothing has been written since.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Engine } from '@torc/storage/engine';
import { keyRangeOfRingPositions } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { RecordWalk } from './record-walk.ts';

const LAST_POSITION = 0xffffffff;

export interface Listing {
  readonly bucket: number;
  /** The positions of the walk's range, inclusive. */
  readonly from: number;
  readonly to: number;
  readonly snapshot: Snapshot;
  readonly walk: RecordWalk;
}

export class ListingWalks {
  readonly #engine: Engine;
  readonly #clock: Pick<Clock, 'onTurnEnd'>;
  #idle: Listing | undefined;
  #closesAtTurnEnd = false;

  constructor(engine: Engine, clock: Pick<Clock, 'onTurnEnd'>) {
    this.#engine = engine;
    this.#clock = clock;
  }

  /** The walk must be positioned before it is read, and released. For `namePrefix`, see `RecordWalk.overKeys`. */
  open(bucket: number, from: number, to: number, namePrefix: Uint8Array | undefined): Listing {
    const engine = this.#engine;
    const idle = this.#idle;
    const covers = idle?.bucket === bucket && idle.to === to && idle.from <= from && namePrefix === undefined;
    if (covers && engine.snapshots.isCurrent(idle.snapshot)) {
      this.#idle = undefined;
      return idle;
    }
    this.closeIdle();
    const snapshot = engine.snapshots.takeForListing();
    // A walk to the end of the bucket can serve any later one, wherever that begins.
    const first = to === LAST_POSITION ? 0 : from;
    const range = keyRangeOfRingPositions(bucket, first, to);
    const walk = RecordWalk.overKeys(engine, snapshot, range, engine.parts.blocks.keysOnly, namePrefix);
    return { bucket, from: first, to, snapshot, walk };
  }

  /**
   * A walk that has failed, or has a prefix, is not reusable. Nor is any on a ring, whose data also changes without the
   * log.
   */
  release(listing: Listing, isReusable: boolean): void {
    if (!isReusable || this.#engine.pending.agreedBatch !== undefined) return listing.snapshot.close();
    this.closeIdle();
    this.#idle = listing;
    if (this.#closesAtTurnEnd) return;
    this.#closesAtTurnEnd = true;
    this.#clock.onTurnEnd(() => {
      this.#closesAtTurnEnd = false;
      this.closeIdle();
    });
  }

  closeIdle(): void {
    this.#idle?.snapshot.close();
    this.#idle = undefined;
  }
}
