/** Walks over records as they are at this moment, what is not durable yet included, within one turn. */
import type { Engine } from '@torc/storage/engine';
import { AT_ENTRY, type BlockWant, type Cursor, type CursorCode, NEEDS_DISK } from '@torc/storage/cursor';
import type { KeyRange } from '@torc/storage/key';
import { NEEDS_LOAD } from '@torc/storage/read/needs-disk';
import { currentCursor } from '@torc/storage/read/snapshot';
import { hullOf, isBelow } from '../../store/ranges.ts';

/**
 * One cursor for several ranges in ascending order, since a cursor costs far more than a record. Nothing is to be written
 * while it is in use.
 */
export class RangeScan {
  readonly cursor: Cursor;
  readonly #engine: Engine;
  readonly #mayWait: boolean;
  #range: KeyRange | undefined;
  #code: CursorCode | undefined;

  /** Without `mayWait` its calls throw `NEEDS_LOAD` when the turn has no room for another block from the disk. */
  constructor(engine: Engine, ranges: readonly KeyRange[], mayWait: boolean) {
    this.cursor = currentCursor(engine.parts, hullOf(ranges));
    this.#engine = engine;
    this.#mayWait = mayWait;
  }

  /** To the first record of the next range, tombstones included. Whether there is one. */
  begin(range: KeyRange): boolean {
    const { from } = range;
    this.#range = range;
    // The record behind the last range is often in this one, or behind it.
    if (this.#code === undefined || (this.#code === AT_ENTRY && isBelow(this.cursor, from))) {
      do this.#code = this.cursor.seek(from, 0, from.length);
      while (this.#provided());
    }
    return this.#isInRange();
  }

  next(): boolean {
    do this.#code = this.cursor.next();
    while (this.#provided());
    return this.#isInRange();
  }

  #provided(): boolean {
    if (this.#code !== NEEDS_DISK) return false;
    const { blocks } = this.#engine.parts;
    if (!this.#mayWait && !blocks.mayBlock) throw NEEDS_LOAD;
    this.cursor.provide(blocks.loadToHold(this.cursor.wants as BlockWant));
    return true;
  }

  #isInRange(): boolean {
    return this.#code === AT_ENTRY && isBelow(this.cursor, this.#range?.to);
  }
}

/** Hands every record of these ranges to `visit`, and waits for the disk where it has to. */
export function eachRecordNow(engine: Engine, ranges: readonly KeyRange[], visit: (at: Cursor) => void): void {
  const scan = new RangeScan(engine, ranges, true);
  for (const range of ranges) for (let more = scan.begin(range); more; more = scan.next()) visit(scan.cursor);
}
