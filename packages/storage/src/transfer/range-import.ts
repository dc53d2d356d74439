/**
 * Takes in a range that this engine has nothing of, from the slices of another (`range-export.ts`).
 *
 * 1. The slices become tables that nothing names. One edit of the manifest then adds all of them, with their count of
 *    values: after a crash the range is whole or empty, and a start removes the files that are left.
 * 2. The range is empty in every run, so its tables may join any. They go into the lowest that has room between its
 *    tables, mostly the bottom, and are not compacted again.
 * 3. The caller writes nothing in the range while `Dropping` holds it: the edit counts every value as new.
 */
import { assert } from '@torc/base/assert';
import { settingsOf } from '../background/tables-context.ts';
import { addCounts } from '../compaction/count-dropped.ts';
import { AT_ENTRY, type BlockWant, NEEDS_DISK } from '../cursor.ts';
import type { Engine } from '../engine.ts';
import type { KnownKeys } from '../filter/known-keys.ts';
import type { OutputFile } from '../jobs/job-codec.ts';
import { encodeReceiveJob, type ReceiveJob, type ReceiveResult } from '../jobs/receive-job.ts';
import { bucketAt, type KeyRange } from '../key.ts';
import type { PlacedTable } from '../manifest/edit.ts';
import { currentCursor } from '../read/snapshot.ts';
import { tableName } from '../sstable/names.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { meets } from '../version/key-ranges.ts';

const NO_SLICE = new Uint8Array(0);

/** By engine: the compactions that it had done when an import last emptied its record cache. */
const clearedAtSteps = new WeakMap<Engine, number>();

/** Whether a range has no entry at all, not even a tombstone. Waits for the disk. */
export function isEmptyRange({ parts }: Engine, range: KeyRange): boolean {
  const cursor = currentCursor(parts, range);
  for (;;) {
    const code = cursor.seek(range.from, 0, range.from.length);
    if (code !== NEEDS_DISK) return code !== AT_ENTRY;
    cursor.provide(parts.blocks.loadToHold(cursor.wants as BlockWant));
  }
}

/** One call at a time. After one that throws, or a false `install`, only `abandon` is left. */
export class RangeImport {
  readonly #engine: Engine;
  readonly #range: KeyRange;
  readonly #known: KnownKeys;
  readonly #id: number;
  #output: OutputFile;
  #step: ReceiveJob['step'] = 'first';
  /** Whole tables that no edit may have named. */
  #metas: readonly TableMeta[] | undefined;

  /** `range`: within one bucket. */
  constructor(engine: Engine, range: KeyRange) {
    this.#engine = engine;
    this.#range = range;
    this.#known = engine.parts.shelf.forNextTable();
    this.#output = this.#nextOutput();
    this.#id = this.#output.number;
  }

  /** True: that was the last slice. One from `SliceRooms` is read in place, and may be released afterwards. */
  async take(slice: Uint8Array): Promise<boolean> {
    const { isOutputUsed, metas } = await this.#run(this.#step, slice);
    this.#step = 'next';
    if (isOutputUsed) this.#output = this.#nextOutput();
    this.#metas = metas;
    return metas !== undefined;
  }

  /**
   * Adds the tables, durably. It may have to wait for a compaction, so `isDue` is asked then, with nothing open in the
   * log. False: it said no, or the range is empty no more.
   */
  async install(isDue: () => boolean): Promise<boolean> {
    const engine = this.#engine;
    const mayGoIn = (): boolean => isDue() && isEmptyRange(engine, this.#range);
    // Before the first flush a start counts every value of the log as new. Dropping nothing makes that flush.
    if (engine.parts.manifest.contents.logFloor === 0)
      await engine.dropRanges([{ range: this.#range, isDue: mayGoIn }]);
    if (!isDue()) return false;
    return engine.parts.compactor.exclusively(async () => {
      const metas = this.#metas;
      assert(metas !== undefined, 'a range is installed once, after its last slice');
      engine.settleNow();
      if (!mayGoIn() || engine.parts.manifest.contents.logFloor === 0) return false;
      this.#metas = [];
      if (metas.length > 0) await this.#add(metas);
      return true;
    });
  }

  /** Removes what was written and is not installed. */
  async abandon(): Promise<void> {
    const metas = this.#metas;
    this.#metas = [];
    if (metas === undefined) await this.#run('abandon', NO_SLICE);
    else this.#engine.parts.control.remove(metas.map(({ number }) => tableName(number)));
  }

  async #add(metas: readonly TableMeta[]): Promise<void> {
    const { parts } = this.#engine;
    const { control, dropping, manifest, shelf } = parts;
    const values = metas.reduce((sum, { entries, tombstones }) => sum + entries - tombstones, 0);
    const isCounted = !parts.probe.planted('imported-values-not-counted');
    let countChanges = new Map<number, number>();
    dropping.begin([], this.#range);
    try {
      for (const { number } of metas) shelf.prepare(number, this.#known);
      await manifest.append(() => {
        countChanges = new Map([[bucketAt(this.#range.from, 0), isCounted ? values : 0]]);
        addCounts(countChanges, 1, parts);
        const rank = lowestFreeRank(manifest.contents.tables.values(), this.#range) ?? parts.flusher.takeRank();
        const put = metas.map((meta) => ({ rank, meta, holes: [], damaged: [] }));
        return { put, countChanges, nextTable: control.nextTable };
      });
    } catch (error) {
      shelf.discard(metas, error);
      if (manifest.isStopped) {
        dropping.fail();
        if (error instanceof Error) parts.tables.failed(error);
      } else {
        addCounts(countChanges, -1, parts);
        dropping.end();
      }
      throw error;
    }
    shelf.install(manifest.contents.tables.values());
    dropping.end();
    this.#forgetCached();
    parts.probe.reached('range-imported');
    parts.tables.changed();
  }

  /** The cache may still have a tombstone of the range that a compaction has forgotten. It would hide what came. */
  #forgetCached(): void {
    const { compactor, records } = this.#engine.parts;
    if ((clearedAtSteps.get(this.#engine) ?? 0) !== compactor.steps) records.clear();
    clearedAtSteps.set(this.#engine, compactor.steps);
  }

  #run(step: ReceiveJob['step'], slice: Uint8Array): Promise<ReceiveResult> {
    const { control, memtables, tables } = this.#engine.parts;
    const { segmentBytes, tableBytes } = tables.options;
    const room = slice.buffer instanceof SharedArrayBuffer ? slice.buffer : undefined;
    const job: ReceiveJob = {
      id: this.#id,
      step,
      sharedBytes: room === undefined ? 0 : slice.length,
      range: this.#range,
      output: this.#output,
      targetBytes: tableBytes,
      keepFreeBytes: memtables.usedBytes + segmentBytes,
      settings: settingsOf(tables, true),
    };
    if (room === undefined) return control.runEncoded('receive', encodeReceiveJob(job, slice), [this.#known.buffer]);
    return control.runEncoded('receive', encodeReceiveJob(job, NO_SLICE), [this.#known.buffer, room]);
  }

  #nextOutput(): OutputFile {
    return this.#engine.parts.control.outputs(1)[0] as OutputFile;
  }
}

/** The bottom, or else the oldest run, in which no table spans any of the range. */
function lowestFreeRank(tables: Iterable<PlacedTable>, range: KeyRange): number | undefined {
  const [ranks, taken] = [new Set([0]), new Set<number>()];
  for (const { meta, rank } of tables) {
    ranks.add(rank);
    if (meets(range, meta.firstKey, meta.lastKey)) taken.add(rank);
  }
  return [...ranks].sort((a, b) => a - b).find((rank) => !taken.has(rank));
}
