/**
 * A page of a partition: its records as they are in this turn, about a mebibyte of them, and the ranges that it replaces.
 *
 * Blocks that are not in memory are read in the turn where it has room for them. Otherwise a walk of its own brings them first, over a snapshot and as
 * long as that takes; what has changed meanwhile the page has as it is then.
 */
import type { Page } from '@torc/cluster/leader/changes';
import type { Engine } from '@torc/storage/engine';
import { AT_END, type BlockWant, type Cursor, NEEDS_DISK } from '@torc/storage/cursor';
import type { KeyRange } from '@torc/storage/key';
import { NEEDS_LOAD } from '@torc/storage/read/needs-disk';
import { currentCursor } from '@torc/storage/read/snapshot';
import { isAbsent } from '../../replica/record-putter.ts';
import { ChangeWriter } from './change-list.ts';

const PAGE_BYTES = 1024 * 1024;
/** Each range costs the leader and the follower a search in every run of tables, within one turn. */
const PAGE_RANGES = 64;
const NO_END = new Uint8Array(0);

export class PageWalk {
  readonly #engine: Engine;
  readonly #ranges: readonly KeyRange[];
  /** Where the first range begins that is left for the next page. */
  readonly #rest: Uint8Array | undefined;

  constructor(engine: Engine, ranges: readonly KeyRange[]) {
    this.#engine = engine;
    this.#ranges = ranges.slice(0, PAGE_RANGES);
    this.#rest = ranges[PAGE_RANGES]?.from;
  }

  /** Throws `NEEDS_LOAD` when the turn has no room for what has to be read. */
  read(mayWait: boolean): Page {
    const { blocks } = this.#engine.parts;
    const writer = new ChangeWriter();
    const provide = (cursor: Cursor): void => {
      if (!mayWait && !blocks.mayBlock) throw NEEDS_LOAD;
      cursor.provide(blocks.loadToHold(cursor.wants as BlockWant));
    };
    for (const range of this.#ranges) {
      const records = new ChangeWriter();
      const next = this.#readRange(range, records, writer.sizeBytes, provide);
      writer.range(range.from, next ?? range.to ?? NO_END);
      writer.list(records.written);
      if (next !== undefined) return { changes: writer.written, next };
    }
    return { changes: writer.written, next: this.#rest };
  }

  /** Gives the key with which the next page begins. */
  #readRange(
    range: KeyRange,
    records: ChangeWriter,
    before: number,
    provide: (cursor: Cursor) => void,
  ): Uint8Array | undefined {
    const cursor = currentCursor(this.#engine.parts, range);
    let code = cursor.seek(range.from, 0, range.from.length);
    for (let isFirst = true; code !== AT_END; ) {
      if (code === NEEDS_DISK) {
        provide(cursor);
        code = isFirst ? cursor.seek(range.from, 0, range.from.length) : cursor.next();
        continue;
      }
      isFirst = false;
      const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = cursor;
      if (before + records.sizeBytes >= PAGE_BYTES) return keyBytes.slice(keyStart, keyEnd);
      if (!isAbsent(recordBytes, recordStart))
        records.record(keyBytes.subarray(keyStart, keyEnd), recordBytes.subarray(recordStart, recordEnd));
      code = cursor.next();
    }
    return undefined;
  }

  /** Brings what the page needs into memory. */
  async load(): Promise<void> {
    const snapshot = this.#engine.snapshots.take();
    try {
      let sizeBytes = 0;
      for (const range of this.#ranges) {
        const cursor = snapshot.cursor(range);
        let isFirst = true;
        while (sizeBytes < PAGE_BYTES) {
          const code = isFirst ? cursor.seek(range.from, 0, range.from.length) : cursor.next();
          if (code === AT_END) break;
          if (code === NEEDS_DISK) {
            await this.#engine.provide(cursor);
            continue;
          }
          isFirst = false;
          sizeBytes += cursor.keyEnd - cursor.keyStart + cursor.recordEnd - cursor.recordStart;
        }
      }
    } finally {
      snapshot.close();
    }
  }
}
