/**
 * Keeps the databases that have an eviction policy (the *guarded* databases) from filling this node's disk
 * (`docs/internals/eviction.md#disk-space`).
 *
 * Evicting a key frees no space until a compaction drops its value. The guard therefore limits the live data to a
 * fraction of the available space. If garbage accumulates anyway, it starts a full compaction without a rate limit, and
 * throttles writes if they threaten to fill the disk before that compaction ends.
 */
import { runInBackground } from '@torc/storage/background-errors';
import { minGarbageBytesToReclaim } from '@torc/storage/background/space-budget';
import { uncompressedTableBytes } from '@torc/storage/compaction/overwritten-bytes';
import { estimateLiveBytes, estimateRangeBytes } from '@torc/storage/compaction/range-size';
import { dataBucketsOf, type KeyRange, keyRangeOfBucket } from '@torc/storage/key';
import type { SortedRun } from '@torc/storage/version/version';
import { freeDiskBytesOf } from '../free-bytes.ts';
import type { EvictionParts } from './eviction-parts.ts';
import { enclosingKeyRangeOf } from '../store/ranges.ts';

/** The fraction of the available space that live data may take. The rest is for garbage and for compaction. */
const LIVE_SHARE = 0.6;

/** The free space that is reserved for the commit log and the next flush, in multiples of the memtable size. */
const WORKING_MEMTABLES = 3;

/**
 * Garbage of up to `liveShare` of the live data is tolerated. The other fields are thresholds for the garbage beyond
 * that, in multiples of the memtable size: a compaction starts at `compacts`, throttling starts at `throttles`, and it
 * is strongest at `stalls`.
 */
const GARBAGE = { liveShare: 0.4, compacts: 2, throttles: 4, stalls: 8 };

/** A compaction starts only if it can free this fraction of the total table size. This bounds write amplification. */
const MIN_FREED_SHARE = 0.1;

/** The uncompressed size of a tombstone with a typical key. */
export const TOMBSTONE_BYTES = 80;

/** The space that the guarded databases take in the tables. */
interface TableUse {
  readonly runs: readonly SortedRun[];
  readonly fileBytes: number;
  /** File bytes per uncompressed byte. */
  readonly compression: number;
  /** The estimated file bytes of the tombstones in the bottom run, which compaction could not purge yet. */
  readonly keptBytes: number;
}

export class DiskGuard {
  /** The maximum live bytes of the guarded databases that fit on the disk. */
  limitBytes: number = Infinity;
  /** How strongly writes should be slowed, from 0 to 1. */
  pressure = 0;
  isCompacting = false;
  readonly #deps: Pick<EvictionParts, 'ports' | 'engine'>;
  readonly #beforeCompaction: () => void;
  #ranges: readonly KeyRange[] = [];
  #use: TableUse | undefined;
  /**
   * The lowest garbage estimate since the last compaction, which is assumed to be unreclaimable. NaN from the end of a
   * compaction until the next check.
   */
  #leftBytes = 0;
  /** The guarded databases' table size when the current series of compactions began. Undefined if there is none. */
  #startBytes: number | undefined;

  /** `beforeCompaction` should delete data that count as garbage but survive a compaction: replicas that have moved. */
  constructor(deps: Pick<EvictionParts, 'ports' | 'engine'>, beforeCompaction: () => void) {
    this.#deps = deps;
    this.#beforeCompaction = beforeCompaction;
  }

  /** Sets the guarded databases, in ascending order. */
  guard(databases: readonly number[]): void {
    const buckets = databases.flatMap(dataBucketsOf);
    const firsts = buckets.filter((bucket) => !buckets.includes(bucket - 1));
    const lasts = buckets.filter((bucket) => !buckets.includes(bucket + 1));
    this.#ranges = firsts.map((first, at) => enclosingKeyRangeOf([first, lasts[at] ?? first].map(keyRangeOfBucket)));
    this.#use = undefined;
  }

  /**
   * Updates `limitBytes` and `pressure`, and starts a compaction if one is needed. `liveBytes` is the size of the
   * guarded databases on this node, or `undefined` while it is being counted.
   */
  check(liveBytes: number | undefined): void {
    const { memtables, tables, versionSet } = this.#deps.engine.parts;
    const freeBytes = this.#ranges.length === 0 ? undefined : freeDiskBytesOf(tables.disk);
    this.pressure = 0;
    this.limitBytes = Infinity;
    if (freeBytes === undefined) return;
    const { memtableBytes, reserveBytes } = tables.options;
    const { fileBytes, compression, keptBytes } = this.#measure();
    // On a full disk the engine has deleted its reserve file, and accepts writes again only when twice that is free.
    const spareBytes =
      freeBytes - WORKING_MEMTABLES * memtableBytes - (this.#deps.engine.isFull ? 2 * reserveBytes : 0);
    this.limitBytes = (LIVE_SHARE * Math.max(0, spareBytes + memtables.usedBytes + fileBytes)) / compression;
    if (liveBytes === undefined) return;
    const garbageBytes = Math.max(0, fileBytes - keptBytes - liveBytes * compression);
    const excessMemtables = (garbageBytes - GARBAGE.liveShare * liveBytes * compression) / memtableBytes;
    if (this.isCompacting) {
      // Garbage delays writes only if the tables have also grown. After FLUSHDB, for example, there is much garbage,
      // but no more space is used than before.
      const grownMemtables = (fileBytes - (this.#startBytes ?? fileBytes)) / memtableBytes;
      const lateMemtables = Math.min(excessMemtables, GARBAGE.compacts + grownMemtables) - GARBAGE.throttles;
      const shortMemtables = (garbageBytes - spareBytes) / memtableBytes;
      const forGarbage = Math.min(lateMemtables, shortMemtables) / (GARBAGE.stalls - GARBAGE.throttles);
      const forSpace = -spareBytes / ((WORKING_MEMTABLES - 1) * memtableBytes);
      this.pressure = Math.min(1, Math.max(0, forGarbage, forSpace));
      return;
    }
    if (excessMemtables <= GARBAGE.compacts) this.#startBytes = undefined;
    if (!(this.#leftBytes <= garbageBytes)) this.#leftBytes = garbageBytes;
    const minBytes = Math.max(minGarbageBytesToReclaim(tables.options), MIN_FREED_SHARE * versionSet.liveBytes);
    const isNeeded = spareBytes < garbageBytes || excessMemtables > GARBAGE.compacts;
    if (!isNeeded || garbageBytes - this.#leftBytes < minBytes) return;
    this.#startBytes ??= fileBytes;
    this.#beforeCompaction();
    void runInBackground(this.#deps.ports.clock, this.#compact(1 - garbageBytes / Math.max(versionSet.liveBytes, 1)));
  }

  async #compact(liveShare: number): Promise<void> {
    const { engine, ports } = this.#deps;
    const { compactor } = engine.parts;
    ports.probe.reached('eviction: compacts for space');
    this.isCompacting = true;
    try {
      await engine.reclaimer.urgently(async () => {
        await engine.flush();
        await compactor.compactFully({ liveShare: Math.max(liveShare, MIN_FREED_SHARE) });
      });
    } finally {
      this.isCompacting = false;
      this.#leftBytes = Number.NaN;
    }
  }

  /**
   * Estimates the guarded databases' part of each table. Key ranges that a running compaction has already rewritten are
   * included, because their space becomes available when the table is deleted.
   */
  #measure(): TableUse {
    const { runs } = this.#deps.engine.parts.versionSet.current;
    if (this.#use?.runs === runs) return this.#use;
    let [fileBytes, rawBytes, tombstones] = [0, 0, 0];
    for (const run of runs) {
      for (const table of run.tables) {
        const alone = [{ ...run, tables: [table] }];
        const ownBytes = this.#ranges.reduce((sum, range) => sum + estimateRangeBytes(alone, range), 0);
        const share = Math.min(1, ownBytes / Math.max(estimateLiveBytes(table), 1));
        const { meta } = table.placed;
        fileBytes += share * meta.fileBytes;
        rawBytes += share * uncompressedTableBytes(meta);
        if (run.rank === 0) tombstones += share * meta.tombstones;
      }
    }
    const compression = rawBytes === 0 ? 1 : fileBytes / rawBytes;
    this.#use = { runs, fileBytes, compression, keptBytes: tombstones * TOMBSTONE_BYTES * compression };
    return this.#use;
  }
}
