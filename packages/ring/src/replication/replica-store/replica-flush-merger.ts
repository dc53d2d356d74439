/**
 * Applies the flushes of one other replica that the leader has missed, after a restore or for a repair.
 *
 * That replica may have freed the flushed keys without tombstones, so only its marks show the flush. A mark cannot be
 * taken as pending: it would hide the older pages of a collection that was changed here since. Instead the leader
 * deletes each key that the mark covers, and then stores the mark as finished. An interrupted merge thus starts again.
 */
import { decodeRecord } from '@torc/base/record/codec';
import { winningSiblingStamp } from '@torc/base/record/encoded-record';
import type { TorcRecord } from '@torc/base/record/record';
import { slotGroupOf } from '@torc/base/position';
import type { Engine } from '@torc/storage/engine';
import {
  encodeFlushMark,
  encodeTombstoneOfHidden,
  flushMarkKeyAt,
  isHiddenByMark,
  POSITIONS_PER_SLOT_GROUP,
} from '@torc/storage/flush-marks/mark';
import { databaseOfBucket, dataBucketsOf, EngineKey, type KeyRange, keyRangeOfRingPositions } from '@torc/storage/key';
import type { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { RangeScan } from './record-scan.ts';

/** The work of one step, in records. Beginning a scan counts as `SCAN_COST` records. */
const STEP_RECORDS = 2048;
const SCAN_COST = 16;
const BYTES_PER_RECORD = 1024;

/** Runs one replicated write, and returns false if it failed. */
export type MergeWrite = (work: () => void) => boolean;

interface MissedFlush {
  readonly mark: EngineKey;
  readonly stamp: number;
  /** The key ranges that are left. */
  readonly ranges: KeyRange[];
}

export class ReplicaFlushMerger {
  /**
   * Whether some keys have been examined, and their mark is not stored yet. No other replica may add keys meanwhile.
   */
  isRunning = false;
  readonly #engine: Engine;
  readonly #putter: LocalRecordOverwriter;
  readonly #merge: (key: EngineKey, tombstone: TorcRecord) => void;
  /** By database and slot group. */
  readonly #missed = new Map<string, MissedFlush>();

  constructor(engine: Engine, putter: LocalRecordOverwriter, merge: (key: EngineKey, tombstone: TorcRecord) => void) {
    this.#engine = engine;
    this.#putter = putter;
    this.#merge = merge;
  }

  /** Takes a mark of the other replica, pending or finished. Writes nothing. */
  takeMark(key: EngineKey, bytes: Uint8Array, start: number): void {
    const [db, group] = [databaseOfBucket(key.bucket), slotGroupOf(key.position)];
    const stamp = winningSiblingStamp(bytes, start);
    const { flushMarks } = this.#engine;
    if (stamp <= flushMarks.stampOf(key) || this.#missed.has(`${db} ${group}`)) return;
    const first = group * POSITIONS_PER_SLOT_GROUP;
    // The new mark finishes an earlier one that is still pending, so that one's pages and rows must be freed too.
    const buckets = flushMarks.has(db) ? dataBucketsOf(db) : [db];
    const ranges = buckets.map((one) => keyRangeOfRingPositions(one, first, first + POSITIONS_PER_SLOT_GROUP - 1));
    this.#missed.set(`${db} ${group}`, { mark: flushMarkKeyAt(db, group), stamp, ranges });
  }

  /** Does a bounded part of the work, blocking on the disk. Returns false if a write failed. */
  step(write: MergeWrite): boolean | 'unfinished' {
    const budget = { records: STEP_RECORDS };
    for (const [name, flush] of this.#missed) {
      this.isRunning = true;
      while (flush.ranges.length > 0) {
        if (budget.records <= 0) return 'unfinished';
        if (!this.#deleteSome(flush, budget, write)) return false;
      }
      if (!write(() => this.#storeMark(flush))) return false;
      this.#missed.delete(name);
    }
    this.isRunning = false;
    return true;
  }

  #deleteSome({ ranges, stamp }: MissedFlush, budget: { records: number }, write: MergeWrite): boolean {
    const { flushMarks } = this.#engine;
    const range = ranges[0] as KeyRange;
    const deletions: (() => void)[] = [];
    let next: Uint8Array | undefined;
    const list = (): void => {
      const scan = new RangeScan(this.#engine, [range], true);
      for (let more = scan.begin(range); more && next === undefined; more = scan.next()) {
        const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = scan.cursor;
        const encoded = new Uint8Array(keyBytes.subarray(keyStart, keyEnd));
        const key = new EngineKey().pointAtEncoded(encoded, 0, encoded.length);
        if (budget.records <= 0) next = encoded;
        else if (flushMarks.hides(key, recordBytes, recordStart)) {
          const tombstone = flushMarks.tombstoneOf(key, recordBytes, recordStart, recordEnd);
          deletions.push(() => this.#putter.put(key, tombstone, 0, tombstone.length));
        } else if (key.bucket === databaseOfBucket(key.bucket) && isHiddenByMark(recordBytes, recordStart, stamp)) {
          const tombstone = decodeRecord(encodeTombstoneOfHidden(recordBytes, recordStart, recordEnd, stamp));
          deletions.push(() => this.#merge(key, tombstone));
        }
        budget.records -= Math.ceil((recordEnd - recordStart) / BYTES_PER_RECORD);
      }
    };
    if (!write(list) || !deletions.every(write)) return false;
    budget.records -= SCAN_COST;
    if (next === undefined) ranges.shift();
    else ranges[0] = { ...range, from: next };
    return true;
  }

  /** A client may have flushed the database meanwhile. */
  #storeMark({ mark, stamp }: MissedFlush): void {
    if (stamp <= this.#engine.flushMarks.stampOf(mark)) return;
    const record = encodeFlushMark(stamp, undefined);
    this.#engine.admit(false);
    this.#putter.put(mark, record, 0, record.length);
  }
}
