/**
 * A page of a partition: its records as they are in this turn, about 256 KiB of them, and the ranges that it replaces.
 *
 * Blocks that are not in memory are read in the turn where it has room for them. Otherwise a walk of its own brings them first, over a snapshot and as
 * long as that takes; what has changed meanwhile the page has as it is then.
 */
import type { Page } from '@torc/cluster/replication/changes';
import type { Engine } from '@torc/storage/engine';
import { AT_END, NEEDS_DISK } from '@torc/storage/cursor';
import type { KeyRange } from '@torc/storage/key';
import { isBelow } from '../../store/ranges.ts';
import { isAbsent } from '../../store/record-putter.ts';
import { ChangeWriter } from './change-list.ts';
import { RangeScan } from './record-scan.ts';

const PAGE_BYTES = 256 * 1024;
/** Each range costs the leader and the follower a search in every run of tables, within one turn. */
const PAGE_RANGES = 256;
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
    const scan = new RangeScan(this.#engine, this.#ranges, mayWait);
    const [ranges, records] = [new ChangeWriter(), new ChangeWriter()];
    let next: Uint8Array | undefined;
    for (const range of this.#ranges) {
      next = readRange(scan, range, records);
      ranges.range(range.from, next ?? range.to ?? NO_END);
      if (next !== undefined) break;
    }
    ranges.list(records.written);
    return { changes: ranges.written, next: next ?? this.#rest };
  }

  /** Brings what the page needs into memory. */
  async load(): Promise<void> {
    const snapshot = this.#engine.snapshots.take();
    try {
      let sizeBytes = 0;
      const cursor = snapshot.cursor();
      for (const range of this.#ranges) {
        let isFirst = true;
        while (sizeBytes < PAGE_BYTES) {
          const code = isFirst ? cursor.seek(range.from, 0, range.from.length) : cursor.next();
          if (code === AT_END) break;
          if (code === NEEDS_DISK) {
            await this.#engine.provide(cursor);
            continue;
          }
          if (!isBelow(cursor, range.to)) break;
          isFirst = false;
          sizeBytes += cursor.keyEnd - cursor.keyStart + cursor.recordEnd - cursor.recordStart;
        }
      }
    } finally {
      snapshot.close();
    }
  }
}

/** Gives the key with which the next page begins, if the page is full before the range ends. */
function readRange(scan: RangeScan, range: KeyRange, records: ChangeWriter): Uint8Array | undefined {
  for (let more = scan.begin(range); more; more = scan.next()) {
    const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = scan.cursor;
    if (records.sizeBytes >= PAGE_BYTES) return keyBytes.slice(keyStart, keyEnd);
    if (!isAbsent(recordBytes, recordStart))
      records.record(keyBytes.subarray(keyStart, keyEnd), recordBytes.subarray(recordStart, recordEnd));
  }
  return undefined;
}
