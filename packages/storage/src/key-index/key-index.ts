/**
 * Keeps a name file for each table of each database that has an index (`docs/internals/key-index.md`). Flushes and
 * merges have the files of their tables written before the manifest edit. All other tables get theirs in the
 * background, one at a time. The term files of a bucket of rows are kept in the same way, under that bucket's number.
 *
 * 1. A file has every entry that its table has outside its holes, tombstones included.
 * 2. The files are derived data. Their failure never fails a write, a flush, a merge or a start.
 * 3. A file is deleted when its table is closed, and all are deleted when the disk is full.
 * 4. After a start, a database has an index if it has a file, or if the setting names it.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import type { Compressor } from '@torc/base/ports/compressor';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { type BackgroundContext, isStorageFailure, tableSettingsOf } from '../background/background-context.ts';
import type { Compactor } from '../background/compactor.ts';
import { freeDiskBytes } from '../background/space-budget.ts';
import type { BlockCache } from '../cache/block-cache.ts';
import type { NameFileJob } from '../jobs/job-codec.ts';
import { isRowBucket, keyRangeOfBucket } from '../key.ts';
import type { ManifestTable } from '../manifest/edit.ts';
import type { BlockStore } from '../read/block-store.ts';
import { removeIfPossible } from '../remove-files.ts';
import { nameFileIdOf, openNameFile } from '../sstable/name-file.ts';
import { nameFileName, nameFilesIn, tableName } from '../sstable/names.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { overlapsKeyInterval } from '../version/key-ranges.ts';
import { type LiveTable, type SortedRun, sumTableMeta } from '../version/version.ts';
import { NameFileHandle } from './name-file-handle.ts';
import { type NameScope, tableFilterOf } from './name-range.ts';
import { NameWindows } from './name-window.ts';

const RETRY_MS = 1000;

/** An incomplete index grows only if all of it would leave this much free for merges, as a share of the tables. */
const SPARE_DISK_SHARE = 0.1;

/** The memory for one job's sort. The budget reserves it twice, for a flush and for one other job. */
const MAX_SORT_BYTES: number = 64 * 1024 * 1024;
const SORT_MEMORY_SHARE = 1 / 16;

export interface KeyIndexDeps {
  readonly compressor: Compressor;
  readonly cache: BlockCache;
  readonly blocks: Pick<BlockStore, 'onDamage'>;
  readonly compactor: Pick<Compactor, 'paced'>;
}

export interface KeyIndexStatus {
  readonly db: number;
  readonly state: 'complete' | 'building' | 'disk-full' | 'damaged';
  readonly sizeBytes: number;
  /** The part of the tables' entries whose files exist, from 0 to 1. */
  readonly progress: number;
  /** Why a file that is still missing could not be written. It is tried again. */
  readonly error?: string;
}

/** The files of one database, by table number. */
class DatabaseIndex {
  readonly db: number;
  readonly files = new Map<number, NameFileHandle>();
  /** The tables that could not be read. Each is tried again when its holes or marks of damage have changed. */
  readonly damage = new WeakMap<ManifestTable, DamageError>();
  /** The tables whose last attempt failed for another reason. They wait for the others, and for the retry timer. */
  readonly failures = new WeakMap<ManifestTable, { readonly error: Error; readonly round: number }>();
  /** Caches `isComplete`: the lists of sorted runs in which every table has its name file. */
  completeFor = new WeakSet<readonly SortedRun[]>();
  readonly covers: (meta: TableMeta) => boolean;

  constructor(db: number) {
    const range = keyRangeOfBucket(db);
    this.db = db;
    this.covers = ({ firstKey, lastKey }) => overlapsKeyInterval(range, firstKey, lastKey);
  }

  remove(table: number): void {
    this.files.get(table)?.release();
    this.files.delete(table);
    this.completeFor = new WeakSet();
  }
}

export class KeyIndex {
  /** Called when `pinnedBytes` has grown, or an index has been deleted. */
  onResized: () => void = () => {};
  readonly windows: NameWindows = new NameWindows();
  readonly #context: BackgroundContext;
  readonly #deps: KeyIndexDeps;
  readonly #sortBytes: number;
  readonly #databases = new Map<number, DatabaseIndex>();
  /** The last job that is not a flush's. Such jobs run one at a time, which bounds their memory. */
  #lastJob: Promise<unknown> = Promise.resolve();
  #running: Promise<void> | undefined;
  #retry: Timer | undefined;
  /** Counts the expiries of `#retry`. */
  #round = 0;

  constructor(context: BackgroundContext, deps: KeyIndexDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#sortBytes = Math.min(MAX_SORT_BYTES, Math.floor(context.options.memoryBytes * SORT_MEMORY_SHARE));
  }

  get isAllowed(): boolean {
    return this.#context.options.keyIndex !== 'none';
  }

  get sizeBytes(): number {
    return this.#sum(({ file }) => file.meta.fileBytes);
  }

  get pinnedBytes(): number {
    return this.#databases.size === 0 ? 0 : 2 * this.#sortBytes + this.#sum(({ file }) => file.pinnedBytes);
  }

  has(db: number): boolean {
    return this.#databases.has(db);
  }

  /** Opens the existing files. */
  loadAtStartup(): void {
    const { disk, options, versionSet } = this.#context;
    for (const db of typeof options.keyIndex === 'object' ? options.keyIndex : []) this.#indexOf(db);
    for (const place of nameFilesIn(disk.list(''))) {
      const table = versionSet.table(place.table);
      const index = table !== undefined && this.#allows(place.db) ? this.#indexOf(place.db) : undefined;
      // A salvage may lose the manifest edit that made a hole, whose entries the file would then lack.
      const isOpen = table && index && !options.salvage && this.#tryOpen(index, nameFileIdOf(table, place.db));
      if (isOpen !== true) removeIfPossible(disk, [nameFileName(place)]);
    }
  }

  /** Gives a database an index, unless the setting forbids that. */
  start(db: number): void {
    if (this.has(db) || !this.#allows(db)) return;
    this.#indexOf(db);
    this.onResized();
    this.wake();
  }

  /** Deletes a database's name files or term files, and releases the memory reserved for sorting them. */
  stop(db: number): void {
    const index = this.#databases.get(db);
    if (index === undefined) return;
    this.#databases.delete(db);
    // A discarded file is not open, and an open file's table may have left the current version.
    this.#delete(index, [
      ...new Set([...index.files.keys(), ...this.#tablesOf(index).map(({ table }) => table.number)]),
    ]);
    this.onResized();
  }

  /** Returns the file of a table, which the caller must retain to use it beyond this turn. */
  fileOf(db: number, table: number): NameFileHandle | undefined {
    return this.#databases.get(db)?.files.get(table);
  }

  /** Whether the scope's tables have their files. Throws a `DamageError` if one of them cannot get its file. */
  isComplete(scope: NameScope): boolean {
    const index = this.#databases.get(scope.db);
    if (index === undefined) return false;
    const { runs } = this.#context.versionSet.current;
    if (index.completeFor.has(runs)) return true;
    const lacking = this.#lackingTables(index);
    if (lacking.length === 0) {
      index.completeFor.add(runs);
      return true;
    }
    // Marking damage changes a table without waking the background work.
    this.wake();
    const isNeeded = tableFilterOf(scope);
    const needed = lacking.filter(({ placed }) => isNeeded(placed.meta));
    for (const { placed } of needed) if (index.damage.has(placed)) throw index.damage.get(placed) as DamageError;
    return needed.length === 0;
  }

  status(): KeyIndexStatus[] {
    const ofNames = [...this.#databases.values()].filter(({ db }) => !isRowBucket(db));
    return ofNames.map((index) => this.#statusOf(index)).sort((a, b) => a.db - b.db);
  }

  /** Writes the files of tables that are about to enter the manifest. A storage failure is left to the next attempt. */
  async addTables(metas: readonly TableMeta[], pace: NameFileJob['pace']): Promise<void> {
    for (const index of this.#databases.values()) {
      if (!this.#canComplete(index)) continue;
      for (const meta of metas.filter(index.covers)) await this.#build(index, { meta, holes: [] }, pace);
    }
  }

  onTableClosed(table: number): void {
    for (const index of this.#databases.values()) this.#delete(index, [table]);
  }

  onDiskFull(): void {
    for (const index of this.#databases.values()) this.#delete(index, [...index.files.keys()]);
    this.wake();
  }

  /** Replaces a file that a reader could not read. */
  discard(db: number, handle: NameFileHandle): void {
    const index = this.#databases.get(db);
    const table = handle.file.meta.number;
    if (index?.files.get(table) !== handle) return;
    this.#context.probe.reached('name-file-replaced');
    // The file stays until the job overwrites it, so that a restart meanwhile still finds the index.
    index.remove(table);
    this.wake();
  }

  /** Starts building the missing files. Call this when the tables have changed. */
  wake(): void {
    if (this.#running !== undefined || this.#context.isClosed()) return;
    for (const index of this.#databases.values()) {
      const wanted = this.#lackingTables(index).filter(({ placed }) => !index.damage.has(placed));
      const live = wanted.find(({ placed }) => index.failures.get(placed)?.round !== this.#round);
      if (live === undefined || !this.#canComplete(index)) {
        if (wanted.length > 0) this.#retryLater();
        else this.windows.clear(index.db);
        continue;
      }
      this.#running = this.#buildInBackground(index, live)
        .finally(() => {
          this.#running = undefined;
        })
        .then(() => this.wake());
      return this.#context.inBackground(this.#running);
    }
  }

  /** Call this after all jobs have been aborted, and flushes and merges have ended. */
  async close(): Promise<void> {
    await this.#running;
    this.#retry?.cancel();
    for (const { files } of this.#databases.values()) for (const handle of files.values()) handle.release();
    this.#databases.clear();
  }

  #allows(db: number): boolean {
    return this.isAllowed || isRowBucket(db);
  }

  #retryLater(): void {
    this.#retry ??= this.#context.clock.setTimer(RETRY_MS, () => {
      this.#retry = undefined;
      this.#round += 1;
      this.wake();
    });
  }

  async #buildInBackground(index: DatabaseIndex, live: LiveTable): Promise<void> {
    const pinned = this.#context.versionSet.pinTable(live);
    try {
      const failure = await this.#deps.compactor.paced(() => this.#build(index, live.placed, 'compaction'));
      if (failure instanceof DamageError && failure.path === tableName(live.table.number)) {
        index.damage.set(live.placed, failure);
        this.#deps.blocks.onDamage?.(failure);
      } else if (failure !== undefined) index.failures.set(live.placed, { error: failure, round: this.#round });
    } finally {
      pinned.unpin();
    }
  }

  /** Resolves to the storage failure, if there was one. */
  async #build(
    index: DatabaseIndex,
    { meta, holes }: Pick<ManifestTable, 'meta' | 'holes'>,
    pace: NameFileJob['pace'],
  ): Promise<Error | undefined> {
    const { control, isFull, probe } = this.#context;
    const settings = tableSettingsOf(this.#context, false);
    const job: NameFileJob = { table: meta.number, db: index.db, holes, pace, settings, sortBytes: this.#sortBytes };
    const noRoom = (): DiskError => new DiskError('full', nameFileName(job), 'there is no room for the key index');
    const isStopped = (): boolean => this.#databases.get(index.db) !== index;
    const run = async (): Promise<void> => {
      if (isStopped()) return;
      if (!this.#hasRoomFor(maxFileBytesOf(index, meta))) throw noRoom();
      const id = await control.run<TableFileId>('names', job);
      if (!isFull() && !isStopped()) return this.#open(index, id);
      this.#delete(index, [meta.number]);
      if (isFull()) throw noRoom();
    };
    try {
      const done = pace === 'flush' ? run() : this.#lastJob.then(run);
      if (pace !== 'flush') this.#lastJob = Promise.allSettled([done]);
      await done;
    } catch (error) {
      if (!isStorageFailure(error)) throw error;
      return error;
    }
    probe.reached('name-file-built');
    this.onResized();
    return undefined;
  }

  #hasRoomFor(bytes: number): boolean {
    const { disk, isFull, memtables, options } = this.#context;
    return !isFull() && freeDiskBytes(disk) >= bytes + memtables.usedBytes + options.segmentBytes;
  }

  /** A part of an index is useless, and an index that fills the disk would be deleted and built again forever. */
  #canComplete(index: DatabaseIndex): boolean {
    const lackingBytes = sumTableMeta(this.#lackingTables(index), (meta) => maxFileBytesOf(index, meta));
    const spareBytes = SPARE_DISK_SHARE * this.#context.versionSet.liveBytes;
    return lackingBytes === 0 || this.#hasRoomFor(lackingBytes + spareBytes);
  }

  #open(index: DatabaseIndex, id: TableFileId): void {
    const { control, disk } = this.#context;
    const file = openNameFile({ disk, compressor: this.#deps.compressor }, id, control.takeNumber());
    index.files.set(id.number, new NameFileHandle(file, this.#deps.cache));
  }

  #tryOpen(index: DatabaseIndex, id: TableFileId): boolean {
    try {
      this.#open(index, id);
      return true;
    } catch (error) {
      if (!isStorageFailure(error)) throw error;
      return false;
    }
  }

  /** A table may also have a file that is not open, because it is damaged or its job has failed. */
  #delete(index: DatabaseIndex, tables: readonly number[]): void {
    const { db } = index;
    for (const table of tables) index.remove(table);
    this.#context.control.remove(tables.map((table) => nameFileName({ table, db })));
  }

  #indexOf(db: number): DatabaseIndex {
    return this.#databases.getOrInsertComputed(db, () => new DatabaseIndex(db));
  }

  #tablesOf(index: DatabaseIndex): LiveTable[] {
    return this.#context.versionSet.current.runs.flatMap(({ tables }) =>
      tables.filter(({ placed }) => index.covers(placed.meta)),
    );
  }

  #lackingTables(index: DatabaseIndex): LiveTable[] {
    return this.#tablesOf(index).filter(({ table }) => !index.files.has(table.number));
  }

  #statusOf(index: DatabaseIndex): KeyIndexStatus {
    const entriesOf = (tables: readonly LiveTable[]): number => sumTableMeta(tables, (meta) => meta.entries);
    const lacking = this.#lackingTables(index);
    const [failure] = lacking.flatMap(({ placed }) => index.failures.get(placed) ?? []);
    let state: KeyIndexStatus['state'] = lacking.length === 0 ? 'complete' : 'damaged';
    if (lacking.some(({ placed }) => !index.damage.has(placed)))
      state = this.#canComplete(index) ? 'building' : 'disk-full';
    return {
      db: index.db,
      state,
      sizeBytes: [...index.files.values()].reduce((sum, { file }) => sum + file.meta.fileBytes, 0),
      progress: 1 - entriesOf(lacking) / Math.max(entriesOf(this.#tablesOf(index)), 1),
      ...(failure !== undefined && { error: failure.error.message }),
    };
  }

  #sum(of: (handle: NameFileHandle) => number): number {
    let sum = 0;
    for (const { files } of this.#databases.values()) for (const handle of files.values()) sum += of(handle);
    return sum;
  }
}

/** The size of a term file is only estimated. */
function maxFileBytesOf({ db }: DatabaseIndex, { keyBytes, entries, fileBytes }: TableMeta): number {
  return isRowBucket(db) ? fileBytes : keyBytes + entries * RECORD_HEADER_BYTES;
}
