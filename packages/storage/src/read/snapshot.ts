/**
 * A snapshot is a consistent view of the engine as of one durable batch. It pins the tables and memtables that it reads
 * until it is closed, and holds no lock.
 */
import { assert } from '@torc/base/assert';
import { isHiddenByMark } from '../flush-marks/mark.ts';
import type { EngineKey, KeyRange } from '../key.ts';
import { BoundedCursor } from './bounded-cursor.ts';
import type { Cursor } from '../cursor.ts';
import type { DeletedRangeReader, NamedKeys } from './deleted-ranges.ts';
import { MergeCursor } from './merge-cursor.ts';
import { SortedRunCursor, type SortedRunTable } from './sorted-run-cursor.ts';
import type { EngineParts } from '../engine-parts.ts';
import { hideFlushedRecords, pendingStampAt, type PendingFlushStamps } from '../flush-marks/hiding-cursor.ts';
import { NO_PENDING_FLUSHES } from '../flush-marks/pending-marks.ts';
import type { Memtable } from '../memtable/memtable.ts';
import { MemtableCursor, type NameFilter } from '../memtable/memtable-cursor.ts';
import type { RefCountedMemtable } from '../memtable/memtable-set.ts';
import type { BlockSource } from '../sstable/block-source.ts';
import { withStubsOutside } from '../sstable/block-stub.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import type { Version } from '../version/version-set.ts';
import type { LiveTable, SortedRun } from '../version/version.ts';

const EVERYTHING: KeyRange = { from: new Uint8Array(0) };

interface SnapshotLog {
  /** The size of the writes that have not been committed. */
  readonly openBytes: number;
  /** Commits all pending writes, if the log can, and returns the number of the newest durable batch. */
  commitNow(): number;
}

export class SnapshotRegistry {
  readonly #parts: EngineParts;
  readonly #flushMarks: { share(): PendingFlushStamps };
  readonly #log: SnapshotLog;
  readonly #open = new Set<Snapshot>();

  constructor(parts: EngineParts, flushMarks: { share(): PendingFlushStamps }, log: SnapshotLog) {
    this.#parts = parts;
    this.#flushMarks = flushMarks;
    this.#log = log;
  }

  /** Takes a snapshot. The caller must close it. */
  take(): Snapshot {
    const batch = this.#log.commitNow();
    const snapshot = new Snapshot(this.#parts, batch, this.#flushMarks.share(), () => {
      this.#open.delete(snapshot);
      this.protect(this.#parts.memtables.active.memtable);
    });
    this.#open.add(snapshot);
    this.protect(this.#parts.memtables.active.memtable);
    return snapshot;
  }

  /** Like `take`, for one walk that skips deleted keys. `names` is the scope of a walk in the key index's order. */
  takeForListing(isReverse = false, names?: NamedKeys): Snapshot {
    const snapshot = this.take();
    if (this.#log.openBytes === 0) snapshot.deletedKeys = this.#parts.deletedRanges.open(isReverse, names);
    return snapshot;
  }

  /** Whether `takeForListing` would return the same data as it did with this snapshot. */
  isCurrent({ batch, active, runs, deletedKeys }: Snapshot): boolean {
    const { memtables, versionSet } = this.#parts;
    // Without `deletedKeys`, it was taken while writes were open, and has their flush marks even after a rollback.
    const isUnwritten = deletedKeys !== undefined && this.#log.openBytes === 0 && this.#log.commitNow() === batch;
    return isUnwritten && active === memtables.active && runs === versionSet.current.runs;
  }

  /**
   * Pins the current data without committing it, which would cost a sync. The result has every key that exists now,
   * but may also show later writes, and writes that are rolled back. The caller must close it.
   */
  takeUncommitted(): Snapshot {
    return new Snapshot(this.#parts, -1, this.#flushMarks.share(), () => {});
  }

  /** Prevents the memtable from overwriting in place any entry that an open snapshot can still read. */
  protect(memtable: Memtable): void {
    let newest = -1;
    for (const { batch, active } of this.#open) if (active.memtable === memtable) newest = Math.max(newest, batch);
    memtable.protect(newest);
  }
}

export class Snapshot {
  readonly batch: number;
  readonly active: RefCountedMemtable;
  /** It is closed with the snapshot. */
  deletedKeys: DeletedRangeReader | undefined;
  readonly #parts: EngineParts;
  readonly #memtables: readonly RefCountedMemtable[];
  readonly #version: Version;
  readonly #closed: () => void;
  readonly #skipsMoved: boolean;
  #flushStamps: PendingFlushStamps;
  #isClosed = false;

  constructor(parts: EngineParts, batch: number, flushStamps: PendingFlushStamps, closed: () => void) {
    this.#flushStamps = flushStamps;
    this.#parts = parts;
    this.#skipsMoved = parts.probe.planted('scan-skips-moved-keys');
    this.batch = batch;
    this.#closed = closed;
    this.active = parts.memtables.active;
    this.#memtables = [this.active, ...parts.memtables.frozen];
    for (const held of this.#memtables) held.pin();
    this.#version = parts.versionSet.current;
    this.#version.pin();
  }

  /** Makes `cursor` also show the records that a flush has hidden, as `Engine.readStored` does. */
  withHiddenRecords(): this {
    this.#flushStamps = NO_PENDING_FLUSHES;
    return this;
  }

  /** Returns a cursor over the range, in engine key order. After `CURSOR_NEEDS_DISK_READ`, call `Engine.provide`. */
  cursor(range: KeyRange = EVERYTHING, blocks: BlockSource = this.#parts.blocks, filter?: NameFilter): Cursor {
    assert(!this.#isClosed, 'a snapshot was read after it was closed');
    const source = withStubsOutside([range], blocks);
    const cursors = this.#inMemory(true, filter);
    for (const run of this.#version.runs)
      cursors.push(cursorOverSortedRun(run, source, this.#skipsMoved ? this.#parts : undefined));
    const stored = new BoundedCursor(
      cursors.length === 1 ? (cursors[0] as Cursor) : new MergeCursor(cursors),
      range,
      [],
    );
    return hideFlushedRecords(stored, this.#flushStamps);
  }

  /** Returns a cursor over the stored records in the memtables, which never needs the disk. */
  memoryCursor(range: KeyRange): Cursor {
    return new BoundedCursor(new MergeCursor(this.#inMemory(false)), range, []);
  }

  /** The sorted runs of tables that this snapshot reads, newest first. */
  get runs(): readonly SortedRun[] {
    return this.#version.runs;
  }

  /** The memtables that this snapshot reads, newest first, each with its newest visible batch, or -1 for all. */
  get memtables(): readonly { readonly memtable: Memtable; readonly batch: number }[] {
    return this.#memtables.map((held) => ({ memtable: held.memtable, batch: this.#batchOf(held) }));
  }

  /** Whether a flush had hidden the key's stored record, of which only the header is read. */
  hides({ bucket, position }: EngineKey, record: Uint8Array, start: number): boolean {
    if (this.#flushStamps.size === 0) return false;
    return isHiddenByMark(record, start, pendingStampAt(this.#flushStamps, bucket, position));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.deletedKeys?.close();
    for (const held of this.#memtables) held.unpin();
    this.#version.unpin();
    this.#closed();
  }

  #inMemory(mayPause: boolean, filter?: NameFilter): Cursor[] {
    return this.#memtables.map((held) => new MemtableCursor(held.memtable, this.#batchOf(held), mayPause, filter));
  }

  #batchOf(held: RefCountedMemtable): number {
    return held === this.active ? this.batch : -1;
  }
}

/**
 * Returns a cursor over the stored records, including those that are hidden or not durable yet. The engine must not be
 * written to while the cursor is in use.
 */
export function cursorOverCurrentData(parts: EngineParts, range: KeyRange, blocks: BlockSource = parts.blocks): Cursor {
  const { memtables, versionSet } = parts;
  const sources = [memtables.active, ...memtables.frozen].map(({ memtable }) => new MemtableCursor(memtable));
  const source = withStubsOutside([range], blocks);
  const runs = versionSet.current.runs.map((run) => cursorOverSortedRun(run, source));
  return new BoundedCursor(new MergeCursor([...sources, ...runs]), range, []);
}

/**
 * Returns a cursor over one sorted run. `skipsMovedIn` enables a deliberate bug, which the simulation tests must
 * detect. With it, the cursor wrongly skips keys that a compaction has moved to an older sorted run since the snapshot
 * was taken.
 */
export function cursorOverSortedRun(run: SortedRun, blocks: BlockSource, skipsMovedIn?: EngineParts): Cursor {
  return new SortedRunCursor(
    TABLES_OF_RUNS.getOrInsertComputed(run, tablesOf),
    ({ placed: { meta, holes }, table }) => {
      const cursor = new TableCursor(table, blocks, holes);
      const now = skipsMovedIn?.manifest.contents.tables.get(meta.number);
      if (now !== undefined) return new BoundedCursor(cursor, EVERYTHING, now.holes);
      return holes.length === 0 ? cursor : new BoundedCursor(cursor, EVERYTHING, holes);
    },
  );
}

/** A run never changes. Listing its tables for each cursor would make a page of a scan cost as much as all tables. */
const TABLES_OF_RUNS = new WeakMap<SortedRun, readonly (LiveTable & SortedRunTable)[]>();

function tablesOf(run: SortedRun): (LiveTable & SortedRunTable)[] {
  return run.tables.map(({ placed, table }) => ({
    placed,
    table,
    firstKey: placed.meta.firstKey,
    lastKey: placed.meta.lastKey,
  }));
}
