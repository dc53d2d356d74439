/** Synchronous scans of the current records, including those that are not durable yet. */
import { assert } from '@torc/base/assert';
import type { Engine } from '@torc/storage/engine';
import {
  CURSOR_AT_ENTRY,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
  CURSOR_NEEDS_DISK_READ,
} from '@torc/storage/cursor';
import type { KeyRange } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { cursorOverCurrentData } from '@torc/storage/read/snapshot';
import { withStubsOutside } from '@torc/storage/sstable/block-stub';
import { enclosingKeyRangeOf, isCursorKeyBelowUpperBound } from '@torc/node/store/ranges';

/**
 * Scans several ascending ranges with one cursor, because creating a cursor is expensive. Do not write to the engine
 * while it is in use.
 */
export class RangeScan {
  readonly cursor: Cursor;
  readonly #engine: Engine;
  readonly #ranges: readonly KeyRange[];
  readonly #mayWait: boolean;
  #begunCount = 0;
  #range: KeyRange | undefined;
  #code: CursorResultCode | undefined;

  /**
   * If `mayWait` is true, the scan blocks on the disk as often as necessary. Otherwise its methods throw
   * `NEEDS_DISK_ERROR` once this event-loop turn's budget for blocking disk reads is spent.
   */
  constructor(engine: Engine, ranges: readonly KeyRange[], mayWait: boolean) {
    const { parts } = engine;
    this.cursor = cursorOverCurrentData(parts, enclosingKeyRangeOf(ranges), withStubsOutside(ranges, parts.blocks));
    this.#engine = engine;
    this.#ranges = ranges;
    this.#mayWait = mayWait;
  }

  /**
   * Moves to the first record or tombstone in `range`, and returns whether there is one. It must be the next of the
   * constructor's ranges: large records outside them are truncated, and the cursor never moves back.
   */
  begin(range: KeyRange): boolean {
    assert(range === this.#ranges[this.#begunCount], 'a scan visits its own ranges, in order');
    this.#begunCount += 1;
    const { from } = range;
    this.#range = range;
    // Seek only if necessary: the previous range often leaves the cursor in this range, or beyond it.
    if (this.#code === undefined || (this.#code === CURSOR_AT_ENTRY && isCursorKeyBelowUpperBound(this.cursor, from))) {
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
    if (this.#code !== CURSOR_NEEDS_DISK_READ) return false;
    const { blocks } = this.#engine.parts;
    if (!this.#mayWait && !blocks.mayBlock) throw NEEDS_DISK_ERROR;
    this.cursor.provide(blocks.loadOwned(this.cursor.wants as BlockRequest));
    return true;
  }

  #isInRange(): boolean {
    return this.#code === CURSOR_AT_ENTRY && isCursorKeyBelowUpperBound(this.cursor, this.#range?.to);
  }
}

/** Visits every record in the ranges, blocking on the disk if necessary. */
export function forEachRecordSync(engine: Engine, ranges: readonly KeyRange[], visit: (at: Cursor) => void): void {
  const scan = new RangeScan(engine, ranges, true);
  for (const range of ranges) for (let more = scan.begin(range); more; more = scan.next()) visit(scan.cursor);
}
