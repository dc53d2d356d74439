/**
 * Counts a database's stored values by slot, so that a leader can tell the size of its own partitions. The counts are
 * not stored. A slot's keys are read once, when its count is first needed, and writes then keep the count exact.
 *
 * 1. Any other change of the stored values makes the affected slots unknown again.
 * 2. While a slot is being counted, its count is the part of the snapshot that has been read, plus all later writes.
 */
import { readU32BigEndian } from '@torc/base/bytes';
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import { KEY_COUNT_INCREMENT } from './commit-log/entry.ts';
import { type EngineKey, KEY_PREFIX_BYTES, type KeyRange, readBucketFromKeyPrefix } from './key.ts';

const UNKNOWN = 0;
const COUNTING = 1;
const KNOWN = 2;

/** Both ends are inclusive. */
export interface SlotSpan {
  readonly first: number;
  readonly last: number;
}

export class DatabaseSlotCounts {
  readonly counts: Int32Array = new Int32Array(SLOT_COUNT);
  readonly #states = new Uint8Array(SLOT_COUNT);

  /** Returns `undefined` unless all of the slots are known. */
  sum({ first, last }: SlotSpan): number | undefined {
    let sum = 0;
    for (let slot = first; slot <= last; slot += 1) {
      if (this.#states[slot] !== KNOWN) return undefined;
      sum += this.counts[slot] as number;
    }
    return sum;
  }

  /** Returns the runs of slots that are not known. */
  unknownWithin({ first, last }: SlotSpan): SlotSpan[] {
    const spans: { readonly first: number; last: number }[] = [];
    for (let slot = first; slot <= last; slot += 1) {
      if (this.#states[slot] === KNOWN) continue;
      const previous = spans.at(-1);
      if (previous?.last === slot - 1) previous.last = slot;
      else spans.push({ first: slot, last: slot });
    }
    return spans;
  }

  /** Call in the turn in which the snapshot is taken. Only one census of a database may run at a time. */
  beginCensus({ first, last }: SlotSpan): void {
    this.counts.fill(0, first, last + 1);
    this.#states.fill(COUNTING, first, last + 1);
  }

  /** Call after each value of the snapshot has been added to `counts`. */
  endCensus({ first, last }: SlotSpan): void {
    for (let slot = first; slot <= last; slot += 1) if (this.#states[slot] === COUNTING) this.#states[slot] = KNOWN;
  }

  forget({ first, last }: SlotSpan): void {
    this.#states.fill(UNKNOWN, first, last + 1);
  }
}

export class SlotKeyCounts {
  any = false;
  readonly #databases = new Map<number, DatabaseSlotCounts>();

  /** The first call makes writes count the database's keys. */
  of(db: number): DatabaseSlotCounts {
    const database = this.#databases.get(db) ?? new DatabaseSlotCounts();
    this.#databases.set(db, database);
    this.any = true;
    return database;
  }

  /** Notes a write that has added or removed a stored value. */
  count({ bucket, position }: EngineKey, change: number): void {
    const counts = this.#databases.get(bucket)?.counts;
    if (counts !== undefined) (counts[slotOf(position)] as number) += change === KEY_COUNT_INCREMENT ? 1 : -1;
  }

  forgetKey(key: Uint8Array): void {
    this.forgetRange({ from: key, to: key });
  }

  /** The slot in which the range ends is always included. */
  forgetRange({ from, to }: KeyRange): void {
    for (const [db, database] of this.#databases) {
      const first = Math.max(slotFrom(db, from), 0);
      const last = Math.min(to === undefined ? SLOT_COUNT : slotFrom(db, to), SLOT_COUNT - 1);
      if (first <= last) database.forget({ first, last });
    }
  }

  forgetAll(): void {
    this.forgetRange({ from: new Uint8Array(0) });
  }
}

/** Returns the slot of a key or bound, counted from the first slot of database `db`. */
function slotFrom(db: number, key: Uint8Array): number {
  const prefix = new Uint8Array(KEY_PREFIX_BYTES);
  prefix.set(key.subarray(0, KEY_PREFIX_BYTES));
  return (readBucketFromKeyPrefix(prefix, 0) - db) * SLOT_COUNT + slotOf(readU32BigEndian(prefix, 2));
}
