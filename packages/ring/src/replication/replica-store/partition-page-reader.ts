/**
 * Reads one page of a partition: about 256 KiB of its current records, and the key ranges that the page covers.
 *
 * Each event-loop turn has a budget for blocking disk reads. Blocks that are not cached are read synchronously while
 * that budget lasts. Once it is spent, the caller uses `load`, which reads the blocks into the cache from a snapshot.
 * The page itself is always read from the current records.
 */
import type { RecordPageForKeyRange } from '@torc/cluster/replication/changes';
import { isAbsent } from '@torc/storage/absent-record';
import type { Engine } from '@torc/storage/engine';
import { type Cursor, CURSOR_AT_END, CURSOR_NEEDS_DISK_READ } from '@torc/storage/cursor';
import { EngineKey, type KeyRange } from '@torc/storage/key';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import { withStubsOutside } from '@torc/storage/sstable/block-stub';
import { isCursorKeyBelowUpperBound } from '@torc/node/store/ranges';
import { ChangeListWriter } from './change-list.ts';
import { RangeScan } from './record-scan.ts';

export const PARTITION_SCAN_PAGE_BYTES: number = 256 * 1024;
/**
 * Maximum key ranges per page. Each range costs the leader and the follower a seek in every sorted run of the LSM tree,
 * and a page is processed without yielding to the event loop.
 */
const PAGE_RANGES = 256;
const NO_END = new Uint8Array(0);

export class PartitionPageReader {
  readonly #engine: Engine;
  readonly #ranges: readonly KeyRange[];
  /**
   * A page covers at most `PAGE_RANGES` key ranges. This is the start key of the first range beyond that limit, or
   * `undefined` if all ranges fit.
   */
  readonly #rest: Uint8Array | undefined;
  readonly #isForMerge: boolean;
  readonly #key = new EngineKey();

  /** A page for a merge has tombstones in place of the records that flush marks hide. */
  constructor(engine: Engine, ranges: readonly KeyRange[], isForMerge: boolean) {
    this.#isForMerge = isForMerge;
    this.#engine = engine;
    this.#ranges = ranges.slice(0, PAGE_RANGES);
    this.#rest = ranges[PAGE_RANGES]?.from;
  }

  /** Reads the page. Throws `NEEDS_DISK_ERROR` when this event-loop turn's budget for blocking disk reads is spent. */
  read(mayWait: boolean): RecordPageForKeyRange {
    const scan = new RangeScan(this.#engine, this.#ranges, mayWait);
    const [ranges, records] = [new ChangeListWriter(), new ChangeListWriter()];
    let next: Uint8Array | undefined;
    for (const range of this.#ranges) {
      next = this.#readRange(scan, range, records);
      ranges.range(range.from, next ?? range.to ?? NO_END);
      if (next !== undefined) break;
    }
    ranges.list(records.written);
    return { changes: ranges.written, next: next ?? this.#rest };
  }

  async load(): Promise<void> {
    const snapshot = this.#engine.snapshots.take().withHiddenRecords();
    try {
      let sizeBytes = 0;
      const { blocks, compressor } = this.#engine.parts;
      // Read ahead, because each read on the thread pool takes a turn, and an overloaded node's turns are long.
      const readAhead = new ScanBlockSource(blocks, compressor, { fillsCache: true });
      const cursor = snapshot.cursor(undefined, withStubsOutside(this.#ranges, readAhead));
      for (const range of this.#ranges) {
        let isFirst = true;
        while (sizeBytes < PARTITION_SCAN_PAGE_BYTES) {
          const code = isFirst ? cursor.seek(range.from, 0, range.from.length) : cursor.next();
          if (code === CURSOR_AT_END) break;
          if (code === CURSOR_NEEDS_DISK_READ) {
            if (cursor.wants === undefined || !(await readAhead.load(cursor.wants))) await this.#engine.provide(cursor);
            continue;
          }
          if (!isCursorKeyBelowUpperBound(cursor, range.to)) break;
          isFirst = false;
          sizeBytes += cursor.keyEnd - cursor.keyStart + cursor.recordEnd - cursor.recordStart;
        }
      }
    } finally {
      snapshot.close();
    }
  }

  /**
   * Appends the records in `range` to the page in `records`. If the page fills up before the range ends, returns the
   * first key of the next page.
   */
  #readRange(scan: RangeScan, range: KeyRange, records: ChangeListWriter): Uint8Array | undefined {
    for (let more = scan.begin(range); more; more = scan.next()) {
      const { keyBytes, keyStart, keyEnd, recordBytes, recordStart } = scan.cursor;
      if (records.sizeBytes >= PARTITION_SCAN_PAGE_BYTES) return keyBytes.slice(keyStart, keyEnd);
      if (!isAbsent(recordBytes, recordStart))
        records.record(keyBytes.subarray(keyStart, keyEnd), this.#recordAt(scan.cursor));
    }
    return undefined;
  }

  #recordAt({ keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd }: Cursor): Uint8Array {
    const { flushMarks } = this.#engine;
    if (this.#isForMerge && flushMarks.any) {
      const key = this.#key.pointAtEncoded(keyBytes, keyStart, keyEnd);
      if (flushMarks.hides(key, recordBytes, recordStart))
        return flushMarks.tombstoneOf(key, recordBytes, recordStart, recordEnd);
    }
    return recordBytes.subarray(recordStart, recordEnd);
  }
}
