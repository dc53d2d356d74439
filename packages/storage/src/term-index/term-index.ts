/**
 * Finds the rows of search indexes by their terms (`docs/internals/search.md#term-lists`), in the term files of tables
 * and in the lists of memtables. It also tells the node when a build record may have changed, by whichever path.
 *
 * The lists only propose rows. They may list too much, so they ignore tombstones, holes and flush marks.
 */
import type { EagerSteps } from '@torc/base/eager';
import { DamageError, DiskError } from '@torc/base/errors';
import { slotGroupOf } from '@torc/base/position';
import type { KeyIndex } from '../key-index/key-index.ts';
import type { NameFileHandle } from '../key-index/name-file-handle.ts';
import { databaseOfBucket, type EngineKey, keyRangeOfBucket, ROW_KEY_EXTRA_BYTES } from '../key.ts';
import type { Memtable } from '../memtable/memtable.ts';
import type { MemtableSet } from '../memtable/memtable-set.ts';
import { overlapsKeyInterval } from '../version/key-ranges.ts';
import type { SortedRun } from '../version/version.ts';
import { MemtableTerms } from './memtable-terms.ts';
import type { TermSegment } from './postings.ts';
import { segmentsOfFile, type TermFileRead } from './term-file.ts';
import type { Cursor } from '../cursor.ts';
import { MemtableCursor } from '../memtable/memtable-cursor.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import type { BlockSource } from '../sstable/block-source.ts';

/** Its methods are called in the middle of a write, and must not use the engine. */
export interface BuildRecordListener {
  /** The record's bytes are valid only during the call. */
  written(db: number, group: number, bytes: Uint8Array, start: number, end: number): void;
  /** A flush mark may have hidden the record. */
  marked(db: number, group: number): void;
  /** Any record may have changed, by a rollback, an import, a dropped range or discarded damage. */
  replaced(): void;
}

/** The parts of a `Snapshot` that have lists. */
interface ListedData {
  readonly runs: readonly SortedRun[];
  readonly memtables: readonly { readonly memtable: Memtable }[];
}

export interface OpenTermLists {
  /** Returns `undefined` if a table lacks its term file. The caller must then test all rows. */
  segments(): EagerSteps<readonly TermSegment[] | undefined>;
  /** Returns a cursor over only the table or memtable that a segment lists. It may show obsolete entries. */
  cursorOf(segment: TermSegment): Cursor;
  /** If the error lies in a term file, has that file replaced and returns true. */
  discardUnreadableFile(error: unknown): boolean;
  close(): void;
}

/** The share of the memory budget that the terms of the memtables' rows may take. */
const LISTS_MEMORY_SHARE = 1 / 8;

export class TermIndex {
  listener: BuildRecordListener | undefined;
  /** Called when `sizeBytes` may have grown. */
  onGrown: () => void = () => {};
  readonly #files: KeyIndex;
  readonly #memtables: MemtableSet;
  /** By memtable and bucket. */
  readonly #lists = new Map<Memtable, Map<number, MemtableTerms>>();
  readonly #maxBytes: number;
  readonly #missesOverwrites: boolean;

  /** `missesOverwrites` enables a planted bug. */
  constructor(files: KeyIndex, memtables: MemtableSet, memoryBytes: number, missesOverwrites: boolean) {
    this.#maxBytes = memoryBytes * LISTS_MEMORY_SHARE;
    this.#files = files;
    this.#memtables = memtables;
    this.#missesOverwrites = missesOverwrites;
  }

  /** The memory of the memtables' lists. */
  get sizeBytes(): number {
    let sum = 0;
    for (const byBucket of this.#lists.values()) for (const { sizeBytes } of byBucket.values()) sum += sizeBytes;
    return sum;
  }

  /** Call for each record in a bucket of rows, when it has been staged at `ref`. */
  onWrite(memtable: Memtable, ref: number, key: EngineKey, isInPlace: boolean): void {
    const { bucket, position } = key;
    if (key.end - key.start < ROW_KEY_EXTRA_BYTES) {
      const start = memtable.recordAt(ref);
      const end = start + memtable.recordBytes(ref);
      return this.listener?.written(databaseOfBucket(bucket), slotGroupOf(position), memtable.bytesOf(ref), start, end);
    }
    const byBucket = this.#lists.get(memtable);
    const lists = byBucket?.get(bucket);
    if (lists?.isBloated === true) byBucket?.delete(bucket);
    else if (!(isInPlace && this.#missesOverwrites)) lists?.note(ref);
  }

  /** Call after a rollback, which restores old records in place. */
  onRefused(): void {
    this.#lists.clear();
    this.listener?.replaced();
  }

  /** Frees the lists of the memtables that have been flushed. */
  prune(): void {
    const { active, frozen } = this.#memtables;
    for (const listed of this.#lists.keys())
      if (![active, ...frozen].some(({ memtable }) => memtable === listed)) this.#lists.delete(listed);
  }

  /** Call in the turn in which the snapshot was taken. The result must be closed before the snapshot. */
  open({ runs, memtables }: ListedData, read: TermFileRead, rowBlocks: BlockSource): OpenTermLists {
    const { bucket, indexPrefix } = read;
    const range = keyRangeOfBucket(bucket);
    const tables = runs.flatMap((run) =>
      run.tables.filter(({ placed: { meta } }) => overlapsKeyInterval(range, meta.firstKey, meta.lastKey)),
    );
    const handles = tables.flatMap(({ table }) => this.#files.fileOf(bucket, table.number)?.retain() ?? []);
    const listsOf = (memtable: Memtable): MemtableTerms =>
      this.#lists
        .getOrInsertComputed(memtable, () => new Map())
        .getOrInsertComputed(bucket, () => new MemtableTerms(memtable, bucket, () => this.sizeBytes < this.#maxBytes));
    const onDigested = (): void => {
      this.prune();
      this.onGrown();
    };
    const sizeBefore = this.sizeBytes;
    const hasGrown = (): boolean => this.sizeBytes !== sizeBefore;
    const cursors = new Map<TermSegment, () => Cursor>();
    const add = (segments: readonly TermSegment[], openCursor: () => Cursor): void => {
      let cursor: Cursor | undefined;
      const cursorOnce = (): Cursor => (cursor ??= openCursor());
      for (const segment of segments) cursors.set(segment, cursorOnce);
    };
    return {
      *segments() {
        if (handles.length < tables.length) return undefined;
        for (const [at, { table, placed }] of tables.entries())
          add(
            segmentsOfFile((handles[at] as NameFileHandle).file, read),
            () => new TableCursor(table, rowBlocks, placed.holes),
          );
        for (const { memtable } of memtables)
          add(
            yield* listsOf(memtable).segmentsOf(indexPrefix, () => read.pause()),
            () => new MemtableCursor(memtable, -1, true),
          );
        if (hasGrown()) onDigested();
        return [...cursors.keys()];
      },
      cursorOf: (segment) => (cursors.get(segment) as () => Cursor)(),
      discardUnreadableFile: (error) => this.#discard(bucket, handles, error),
      close() {
        for (const handle of handles.splice(0)) handle.release();
      },
    };
  }

  #discard(bucket: number, handles: readonly NameFileHandle[], error: unknown): boolean {
    if (!(error instanceof DamageError || error instanceof DiskError)) return false;
    const handle = handles.find(({ file }) => file.path === error.path);
    if (handle !== undefined) this.#files.discard(bucket, handle);
    return handle !== undefined;
  }
}
