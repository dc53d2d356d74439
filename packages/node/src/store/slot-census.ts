/** Counts the keys of some slots. It reads each slot once, after which the engine keeps the count (`SlotKeyCounts`). */
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { Engine } from '@torc/storage/engine';
import { keyRangeOfRingPositions } from '@torc/storage/key';
import type { NameScope, PositionRange } from '@torc/storage/key-index/name-range';
import type { SlotSpan } from '@torc/storage/slot-key-counts';
import { RecordWalk } from './record-walk.ts';

/** Records between yields to the event loop. */
const PAUSE_EVERY = 512;

export class SlotCensus {
  readonly #engine: Engine;
  readonly #requireRunning: () => void;
  readonly #running = new Map<number, Promise<void>>();

  constructor(engine: Engine, requireRunning: () => void) {
    this.#engine = engine;
    this.#requireRunning = requireRunning;
  }

  /**
   * Returns the number of stored values at the positions, which must be whole slots, or `undefined` if `take` is needed
   * first. Like `Engine.valueCount`, it includes expired values, and those that a flush has hidden.
   */
  countOf({ db, positions }: NameScope): number | undefined {
    const counts = this.#engine.parts.slotCounts.of(db);
    const sum = positions.reduce((all, range) => all + (counts.sum(slotsOf(range)) ?? Number.NaN), 0);
    return Number.isNaN(sum) ? undefined : sum;
  }

  /** Reads the slots that are unknown. If a census of the database is running, it only waits for that one. */
  take(scope: NameScope): Promise<void> {
    return this.#running.getOrInsertComputed(scope.db, () =>
      this.#read(scope).finally(() => this.#running.delete(scope.db)),
    );
  }

  async #read({ db, positions }: NameScope): Promise<void> {
    const engine = this.#engine;
    const snapshot = engine.snapshots.take().withHiddenRecords();
    const database = engine.parts.slotCounts.of(db);
    const unknown = positions.flatMap((range) => database.unknownWithin(slotsOf(range)));
    for (const slots of unknown) database.beginCensus(slots);
    try {
      let records = 0;
      for (const slots of unknown) {
        const range = keyRangeOfRingPositions(db, firstPositionOf(slots.first), firstPositionOf(slots.last + 1) - 1);
        const walk = new RecordWalk(engine, snapshot, range, engine.parts.blocks.keysOnly);
        for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
          if (!winningSiblingIsTombstone(walk.recordBytes, walk.recordStart))
            (database.counts[slotOf(walk.key.position)] as number) += 1;
          if ((records += 1) % PAUSE_EVERY !== 0) continue;
          await engine.pause();
          this.#requireRunning();
        }
        database.endCensus(slots);
      }
    } finally {
      snapshot.close();
    }
  }
}

function slotsOf({ from, to }: PositionRange): SlotSpan {
  return { first: slotOf(from), last: slotOf(to) };
}

function firstPositionOf(slot: number): number {
  return slot * (2 ** 32 / SLOT_COUNT);
}
