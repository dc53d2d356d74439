/**
 * Imports a key range from another node. The range must be empty in this engine. The data arrives in messages called
 * slices, which `range-export.ts` produces.
 *
 * 1. The import is atomic. The slices are written to SSTables that are not yet in the manifest. One manifest edit then
 *    adds all these tables and updates the key count. After a crash the range is either complete or empty, and leftover
 *    files are deleted on startup.
 * 2. The new tables need no further compaction. They shadow no existing entries, so they can join a sorted run of any
 *    age. They join the oldest sorted run in which no table overlaps the range, which is usually the bottom one.
 * 3. The caller must not write to the range during the manifest edit, because the edit counts every imported value as a
 *    new key. The engine marks the range as blocked for that time (`WriteBarrierDuringKeyRemoval`).
 */
import { assert } from '@torc/base/assert';
import { tableSettingsOf } from '../background/background-context.ts';
import { FORMAT_VERSION_OF_RELEASE_0_4, FORMAT_VERSION_WITH_FEEDS } from '../commit-log/frame.ts';
import { adjustKeyCounts } from '../compaction/key-count-changes.ts';
import { CURSOR_AT_ENTRY, type BlockRequest, CURSOR_NEEDS_DISK_READ } from '../cursor.ts';
import type { Engine } from '../engine.ts';
import type { GlobalKeyFilter } from '../filter/global-key-filter.ts';
import { encodeReceiveRangeJob, type ReceiveRangeJob, type ReceiveRangeResult } from '../jobs/receive-range-job.ts';
import { isFeedBucket, isFlushMarkBucket, readBucketFromKeyPrefix, type KeyRange } from '../key.ts';
import type { ManifestTable } from '../manifest/edit.ts';
import { cursorOverCurrentData } from '../read/snapshot.ts';
import { tableName } from '../sstable/names.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { overlapsKeyInterval } from '../version/key-ranges.ts';

const NO_SLICE = new Uint8Array(0);

/**
 * Lets an import avoid clearing the record cache unnecessarily. An import clears that cache to remove stale tombstones,
 * which only a compaction can leave behind. This map stores, for each engine, how many compaction steps had run when
 * the cache was last cleared. If that count is unchanged, the cache need not be cleared again.
 */
const clearedAtSteps = new WeakMap<Engine, number>();

/** Whether a range has no entries, not even tombstones. Reads the disk synchronously. */
export function rangeHasNoEntries({ parts }: Engine, range: KeyRange): boolean {
  const cursor = cursorOverCurrentData(parts, range);
  for (;;) {
    const code = cursor.seek(range.from, 0, range.from.length);
    if (code !== CURSOR_NEEDS_DISK_READ) return code !== CURSOR_AT_ENTRY;
    cursor.provide(parts.blocks.loadOwned(cursor.wants as BlockRequest));
  }
}

/**
 * The import of one key range from another node. Its methods must not be called concurrently. After a method throws, or
 * `install` returns false, only `abandon` may be called.
 */
export class RangeImport {
  readonly #engine: Engine;
  readonly #range: KeyRange;
  readonly #keyFilter: GlobalKeyFilter;
  readonly #id: number;
  #output: TableFileId;
  #step: ReceiveRangeJob['step'] = 'first';
  /** The finished tables that have not been added to the manifest yet. */
  #metas: readonly TableMeta[] | undefined;

  /** `range` is the key range to import. It must lie within one database (bucket). */
  constructor(engine: Engine, range: KeyRange) {
    this.#engine = engine;
    this.#range = range;
    this.#keyFilter = engine.parts.versionSet.filterForNextTable();
    this.#output = this.#nextOutput();
    this.#id = this.#output.number;
  }

  /**
   * Processes one slice (a chunk of the exported range) and returns whether it was the last. If the slice is in a
   * pooled buffer (`TransferSliceBufferPool`), the caller may release that buffer afterwards.
   */
  async take(slice: Uint8Array): Promise<boolean> {
    const { isOutputUsed, metas, formatVersion = 0 } = await this.#run(this.#step, slice);
    const bucket = readBucketFromKeyPrefix(this.#range.from, 0);
    this.#engine.raiseFormatVersion(isFlushMarkBucket(bucket) ? FORMAT_VERSION_OF_RELEASE_0_4 : formatVersion);
    if (isFeedBucket(bucket)) this.#engine.raiseFormatVersion(FORMAT_VERSION_WITH_FEEDS);
    this.#step = 'next';
    if (isOutputUsed) this.#output = this.#nextOutput();
    this.#metas = metas;
    if (metas === undefined) return false;
    const { compactor, tables } = this.#engine.parts;
    await compactor.paced(() => tables.indexTables(metas, 'compaction'));
    return true;
  }

  /**
   * Completes the import by durably adding its tables to the manifest. Returns false, without adding them, if the key
   * range is no longer empty or if `isDue` says that the import is no longer wanted.
   *
   * This method may have to wait for a running compaction. It calls `isDue` again after that wait, at a moment when no
   * writes are waiting to be logged.
   */
  async install(isDue: () => boolean): Promise<boolean> {
    const engine = this.#engine;
    const mayGoIn = (): boolean => isDue() && rangeHasNoEntries(engine, this.#range);
    // If no memtable has ever been flushed in this data directory, force a flush. The import needs one, because until
    // the first flush, recovery computes the key counts by counting the values in the log. Dropping a key range forces
    // a flush, and dropping the import's own range is harmless because it is empty.
    if (engine.parts.manifest.contents.logFloor === 0)
      await engine.dropRanges([{ range: this.#range, isDue: mayGoIn }]);
    if (!isDue()) return false;
    return engine.parts.compactor.exclusively(async () => {
      const metas = this.#metas;
      assert(metas !== undefined, 'a range must be installed once, after its last slice');
      engine.commitOrThrow();
      if (!mayGoIn() || engine.parts.manifest.contents.logFloor === 0) return false;
      this.#metas = [];
      if (metas.length > 0) await this.#add(metas);
      return true;
    });
  }

  /** Deletes the tables that were written but not installed. */
  async abandon(): Promise<void> {
    const metas = this.#metas;
    this.#metas = [];
    if (metas === undefined) {
      await this.#run('abandon', NO_SLICE);
      return;
    }
    const { control, keyIndex } = this.#engine.parts;
    control.remove(metas.map(({ number }) => tableName(number)));
    for (const { number } of metas) keyIndex.onTableClosed(number);
  }

  async #add(metas: readonly TableMeta[]): Promise<void> {
    const { parts } = this.#engine;
    const { control, dropping, manifest, versionSet } = parts;
    const values = metas.reduce((sum, { entries, tombstones }) => sum + entries - tombstones, 0);
    const isCounted = !parts.probe.planted('imported-values-not-counted');
    let countChanges = new Map<number, number>();
    dropping.begin([], this.#range);
    try {
      for (const { number } of metas) versionSet.prepare(number, this.#keyFilter);
      await manifest.append(() => {
        countChanges = new Map([[readBucketFromKeyPrefix(this.#range.from, 0), isCounted ? values : 0]]);
        adjustKeyCounts(countChanges, 1, parts);
        const rank = lowestFreeRank(manifest.contents.tables.values(), this.#range) ?? parts.flusher.takeRank();
        const put = metas.map((meta) => ({ rank, meta, holes: [], damaged: [] }));
        return { put, countChanges, nextTable: control.nextTable };
      });
    } catch (error) {
      versionSet.discard(metas, error);
      if (manifest.isStopped) {
        dropping.fail();
        if (error instanceof Error) parts.tables.failed(error);
      } else {
        adjustKeyCounts(countChanges, -1, parts);
        dropping.end();
      }
      throw error;
    }
    versionSet.install(manifest.contents.tables.values());
    dropping.end();
    this.#clearRecordCache();
    parts.slotCounts.forgetRange(this.#range);
    parts.deletedRanges.clear();
    this.#engine.flushMarks.onRangeReplaced(this.#range);
    parts.termIndex.listener?.replaced();
    parts.probe.reached('range-imported');
    parts.tables.changed();
  }

  /**
   * Clears the record cache. It may still hold a tombstone that compaction has dropped from the tables, and that
   * tombstone would hide an imported key.
   */
  #clearRecordCache(): void {
    const { compactor, records } = this.#engine.parts;
    if ((clearedAtSteps.get(this.#engine) ?? 0) !== compactor.steps) records.clear();
    clearedAtSteps.set(this.#engine, compactor.steps);
  }

  #run(step: ReceiveRangeJob['step'], slice: Uint8Array): Promise<ReceiveRangeResult> {
    const { control, memtables, tables } = this.#engine.parts;
    const { segmentBytes, tableBytes } = tables.options;
    const room = slice.buffer instanceof SharedArrayBuffer ? slice.buffer : undefined;
    const job: ReceiveRangeJob = {
      id: this.#id,
      step,
      sharedBytes: room === undefined ? 0 : slice.length,
      range: this.#range,
      output: this.#output,
      targetBytes: tableBytes,
      keepFreeBytes: memtables.usedBytes + segmentBytes,
      settings: tableSettingsOf(tables, true),
    };
    if (room === undefined)
      return control.runEncoded('receive', encodeReceiveRangeJob(job, slice), [this.#keyFilter.buffer]);
    return control.runEncoded('receive', encodeReceiveRangeJob(job, NO_SLICE), [this.#keyFilter.buffer, room]);
  }

  #nextOutput(): TableFileId {
    return this.#engine.parts.control.allocateOutputs(1)[0] as TableFileId;
  }
}

/**
 * Chooses the sorted run for the imported tables: the oldest one in which no table overlaps `range`. Returns its rank,
 * or `undefined` if there is no such run. Ranks number the sorted runs by age, and rank 0 is the oldest. Rank 0 is a
 * candidate even if it has no tables yet.
 */
function lowestFreeRank(tables: Iterable<ManifestTable>, range: KeyRange): number | undefined {
  const [ranks, taken] = [new Set([0]), new Set<number>()];
  for (const { meta, rank } of tables) {
    ranks.add(rank);
    if (overlapsKeyInterval(range, meta.firstKey, meta.lastKey)) taken.add(rank);
  }
  return [...ranks].sort((a, b) => a - b).find((rank) => !taken.has(rank));
}
