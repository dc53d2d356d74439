/**
 * Counts the live bytes of a shard by scanning it, once after this node has become its leader.
 *
 * 1. Each step scans a range of ring positions in a new snapshot, so no snapshot pins tables for long. The ledger adds
 *    every write to that range after the snapshot, so the result is exact.
 * 2. A shard of unknown size is scanned with the priority of background expiry, and is underestimated meanwhile. A size
 *    that the previous leader reported is nearly right, so its scan has the low priority of the daily repair.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { estimateRangeBytes } from '@torc/storage/compaction/range-size';
import { dataBucketsOf, type KeyRange, keyRangeOfRingPositions } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import type { EvictionParts } from './eviction-parts.ts';
import { BACKGROUND_SLICE_MS } from '../pacing/background-work-pacer.ts';
import { RecordWalk } from '../store/record-walk.ts';
import { type MeteredDatabase, POSITIONS, type Shard, type SizeLedger } from './size-ledger.ts';
import { unstoredBytesOf } from './unstored-bytes.ts';

/** A step reads tables of about half the memtable size, from at most `STEP_SHARDS` shards. */
const STEP_MEMTABLES = 0.5;
const STEP_SHARDS = 64;

/**
 * The size of a database's unscanned part is estimated once `SAMPLE_STEPS` steps' worth of tables has been read. The
 * estimate is scaled by `ESTIMATE_FACTOR`, because an overestimate would evict too many keys.
 */
const SAMPLE_STEPS = 4;
const ESTIMATE_FACTOR = 0.95;

/** The time slice is checked after this many bytes. A record counts as its size plus `RECORD_COST_BYTES`. */
const PACE_CHECK_BYTES: number = 64 * 1024;
const RECORD_COST_BYTES = 256;

type Deps = Pick<EvictionParts, 'ports' | 'engine' | 'pacer'>;

/** The part of a shard that one step scans. It ends before the ring position `to`. */
interface Piece {
  readonly shard: Shard;
  readonly term: object | undefined;
  readonly ranges: readonly KeyRange[];
  readonly to: number;
  readonly positions: number;
  readonly tableBytes: number;
}

/** Totals for the part of a database that has been scanned so far. */
interface Sample {
  liveBytes: number;
  tableBytes: number;
  positions: number;
}

export class SizeCensus {
  readonly #deps: Deps;
  readonly #ledger: SizeLedger;
  readonly #isClosed: () => boolean;
  readonly #samples = new Map<number, Sample>();
  #sliceBeganMs = 0;

  constructor(deps: Deps, ledger: SizeLedger, isClosed: () => boolean) {
    this.#deps = deps;
    this.#ledger = ledger;
    this.#isClosed = isClosed;
  }

  get isDue(): boolean {
    return this.#ledger.pools.some(({ led }) => led.some(isUncounted));
  }

  /** Counts all uncounted shards. `onEstimate` is called after each step that scanned a shard of unknown size. */
  async run(actor: number, onEstimate: () => void): Promise<void> {
    this.#sliceBeganMs = this.#deps.ports.clock.monotonicMs();
    for (let next = this.#next(); next !== undefined && !this.#isClosed(); next = this.#next()) {
      const isUrgent = next.shards.some(({ isKnown }) => !isKnown);
      await this.#step(next.database, next.shards, isUrgent ? 'expiry' : 'daily-repair');
      if (!isUrgent) continue;
      this.#extrapolate(next.database, actor);
      onEstimate();
    }
    this.#samples.clear();
  }

  #next(): { readonly database: MeteredDatabase; readonly shards: readonly Shard[] } | undefined {
    for (const isKnown of [false, true]) {
      const due = this.#ledger.databases
        .map((database) => ({
          database,
          shards: database.shards.filter((shard) => isUncounted(shard) && shard.isKnown === isKnown),
        }))
        .filter(({ shards }) => shards.length > 0);
      // Databases take turns, so that each soon has an estimate.
      const readBytes = ({ database }: (typeof due)[0]): number => this.#samples.get(database.db)?.tableBytes ?? -1;
      if (due.length > 0) return due.reduce((first, other) => (readBytes(other) < readBytes(first) ? other : first));
    }
    return undefined;
  }

  async #step({ db }: MeteredDatabase, shards: readonly Shard[], kind: 'expiry' | 'daily-repair'): Promise<void> {
    const { engine } = this.#deps;
    const sample = this.#samples.getOrInsert(db, { liveBytes: 0, tableBytes: 0, positions: 0 });
    const isEmpty = (): boolean => dataBucketsOf(db).every((bucket) => engine.valueCount(bucket) === 0);
    // Taking the snapshot can roll back a log batch, which restarts all counts, so claim the pieces afterwards.
    const snapshot = isEmpty() ? undefined : engine.snapshots.take();
    try {
      for (const piece of snapshot === undefined ? shards.map(claimEmpty) : this.#claim(shards)) {
        const { shard, term, to } = piece;
        const liveBytes = snapshot === undefined ? 0 : await this.#count(snapshot, piece.ranges, kind);
        if (shard.term !== term || shard.countedTo !== to || this.#isClosed()) continue;
        shard.countedBytes += liveBytes;
        const missingBytes = shard.countedBytes - shard.evictedPageBytes - shard.bytes;
        if (to === shard.to) shard.isKnown = true;
        if (to === shard.to || missingBytes > 0) this.#ledger.add(shard, missingBytes);
        sample.liveBytes += liveBytes;
        sample.tableBytes += piece.tableBytes;
        sample.positions += piece.positions;
      }
    } finally {
      snapshot?.close();
    }
  }

  /** Chooses the pieces of a step. It advances `countedTo`, so that the ledger counts all later writes to them. */
  #claim(shards: readonly Shard[]): Piece[] {
    const pieces: Piece[] = [];
    let leftBytes = this.#stepBytes();
    for (const shard of shards.slice(0, STEP_SHARDS)) {
      const { db, countedTo: from, term } = shard;
      const restBytes = this.#tableBytes(db, from, shard.to);
      const steps = Math.max(1, Math.round(restBytes / this.#stepBytes()));
      const to = from + Math.ceil((shard.to - from) / steps);
      const tableBytes = steps === 1 ? restBytes : this.#tableBytes(db, from, to);
      pieces.push({ shard, term, ranges: rangesOf(db, from, to), to, positions: to - from, tableBytes });
      shard.countedTo = to;
      leftBytes -= restBytes / steps;
      if (leftBytes <= 0 || steps > 1) break;
    }
    return pieces;
  }

  async #count(snapshot: Snapshot, ranges: readonly KeyRange[], kind: 'expiry' | 'daily-repair'): Promise<number> {
    const { engine } = this.#deps;
    let [liveBytes, costBytes] = [0, 0];
    for (const range of ranges) {
      const walk = new RecordWalk(engine, snapshot, range, engine.parts.blocks.uncached);
      try {
        for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
          liveBytes += liveBytesAt(walk);
          costBytes += RECORD_COST_BYTES + walk.cursor.recordEnd - walk.recordStart;
          if (costBytes < PACE_CHECK_BYTES) continue;
          costBytes = 0;
          await this.#pace(kind);
          if (this.#isClosed()) return liveBytes;
        }
      } catch (error) {
        // The records after an unreadable block stay uncounted. A ring replaces such a replica, and then counts again.
        if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      }
    }
    await this.#pace(kind);
    return liveBytes;
  }

  async #pace(kind: 'expiry' | 'daily-repair'): Promise<void> {
    const { pacer, ports } = this.#deps;
    if (ports.clock.monotonicMs() - this.#sliceBeganMs < BACKGROUND_SLICE_MS && !ports.probe.cruel('census-pauses'))
      return;
    pacer.worked(kind, this.#sliceBeganMs);
    await pacer.slice(kind);
    this.#sliceBeganMs = ports.clock.monotonicMs();
  }

  /**
   * Estimates the live bytes that have not been scanned yet, as the lower of two extrapolations. Scaling by table bytes
   * overestimates if the remaining tables hold more garbage. Scaling by ring positions overestimates if the scanned
   * part holds a large collection.
   */
  #extrapolate({ db, shards }: MeteredDatabase, actor: number): void {
    const sample = this.#samples.get(db);
    if (sample === undefined || sample.tableBytes < SAMPLE_STEPS * this.#stepBytes()) return;
    const held = shards.filter(({ usages }) => usages.some((usage) => usage.actor === actor));
    const unreadPositions = (POSITIONS * held.length) / shards.length - sample.positions;
    if (unreadPositions <= 0) return;
    const unreadBytes = Math.max(0, this.#tableBytes(db, 0, POSITIONS) - sample.tableBytes);
    const byTables = (unreadBytes * sample.liveBytes) / sample.tableBytes / unreadPositions;
    const perPosition = ESTIMATE_FACTOR * Math.min(byTables, sample.liveBytes / sample.positions);
    for (const shard of held.filter((one) => isUncounted(one) && !one.isKnown)) {
      const restBytes = Math.round(perPosition * (shard.to - shard.countedTo));
      this.#ledger.add(shard, shard.countedBytes + restBytes - shard.evictedPageBytes - shard.bytes);
    }
  }

  #tableBytes(db: number, from: number, to: number): number {
    const { runs } = this.#deps.engine.parts.versionSet.current;
    return rangesOf(db, from, to).reduce((sum, range) => sum + estimateRangeBytes(runs, range), 0);
  }

  #stepBytes(): number {
    return STEP_MEMTABLES * this.#deps.engine.parts.tables.options.memtableBytes;
  }
}

/** Returns the bytes that the walk's current record counts against a budget. Must agree with `LiveBytesReporter`. */
export function liveBytesAt({ cursor, key, recordBytes, recordStart }: RecordWalk): number {
  if (winningSiblingIsTombstone(recordBytes, recordStart)) return 0;
  return key.end - key.start + cursor.recordEnd - recordStart + unstoredBytesOf(recordBytes, recordStart);
}

function isUncounted({ term, countedTo, to }: Shard): boolean {
  return term !== undefined && countedTo < to;
}

function claimEmpty(shard: Shard): Piece {
  shard.countedTo = shard.to;
  shard.countedBytes = 0;
  return { shard, term: shard.term, ranges: [], to: shard.to, positions: 0, tableBytes: 0 };
}

function rangesOf(db: number, from: number, to: number): KeyRange[] {
  return dataBucketsOf(db).map((bucket) => keyRangeOfRingPositions(bucket, from, to - 1));
}
