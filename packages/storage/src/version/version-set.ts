/**
 * Tracks the open SSTables and the current version. A version is the set of live tables at one point in time.
 *
 * A reader that lasts longer than one event-loop turn, such as a cursor or a snapshot, pins the version that it reads.
 * A table's file is closed when the last version that contains the table is released. The file is then also deleted, if
 * the manifest no longer lists it.
 */
import { assert } from '@torc/base/assert';
import { DiskError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import type { ManifestTable } from '../manifest/edit.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { summaryName, tableName } from '../sstable/names.ts';
import { Table } from '../sstable/table.ts';
import type { GlobalKeyFilter } from '../filter/global-key-filter.ts';
import { groupIntoRuns, sumTableMeta, type LiveTable, type SortedRun } from './version.ts';

interface OpenTable {
  readonly table: Table;
  versions: number;
}

export class Version {
  readonly runs: readonly SortedRun[];
  readonly keyFilter: GlobalKeyFilter;
  /**
   * The sorted runs that `keyFilter` does not fully cover. That Bloom filter is shared by the engine's tables,
   * and normally lets a lookup of an absent key skip all of them. The runs listed here must be searched even if it
   * reports the key as absent.
   */
  unfilteredRuns: readonly SortedRun[];
  readonly #versionSet: VersionSet;
  #pins = 1;

  constructor(versionSet: VersionSet, runs: readonly SortedRun[], keyFilter: GlobalKeyFilter) {
    this.#versionSet = versionSet;
    this.runs = runs;
    this.keyFilter = keyFilter;
    this.unfilteredRuns = unfilteredRunsOf(runs, keyFilter);
  }

  pin(): void {
    assert(this.#pins > 0, 'a released table version was pinned again');
    this.#pins += 1;
  }

  unpin(): void {
    this.#pins -= 1;
    if (this.#pins === 0) this.#versionSet.release(this);
  }
}

export interface VersionSetPorts {
  readonly disk: Disk;
  readonly compressor: Compressor;
}

export class VersionSet {
  readonly #ports: VersionSetPorts;
  readonly #open = new Map<number, OpenTable>();
  readonly #onClosed: (number: number) => void;
  readonly #removed: (paths: readonly string[]) => void;
  #keyFilter: GlobalKeyFilter;
  #onFilterGrown: () => void = () => {};
  #inManifest: ReadonlySet<number> = new Set();
  #current: Version;

  /**
   * `onClosed` receives a table's number after its last reader has finished, or when it is discarded. `removed`
   * receives the paths of a table's files when they are no longer needed, and must delete them in the background.
   */
  constructor(
    ports: VersionSetPorts,
    keyFilter: GlobalKeyFilter,
    onClosed: (number: number) => void,
    removed: (paths: readonly string[]) => void,
  ) {
    this.#ports = ports;
    this.#keyFilter = keyFilter;
    this.#onClosed = onClosed;
    this.#removed = removed;
    this.#current = new Version(this, [], keyFilter);
  }

  /**
   * Returns the Bloom filter that is shared by the engine's tables, for use when writing a new table. The caller must
   * add the new table's keys to the filter, and then pass the filter to `prepare`. If the keys come from live tables,
   * pass those as `sources`, so that the filter makes room for them.
   */
  filterForNextTable(sources: readonly LiveTable[] = []): GlobalKeyFilter {
    const tables = this.#current.runs.flatMap((run) => run.tables);
    const isFiltered = ({ table }: LiveTable): boolean => table.keyFilter === this.#keyFilter;
    const replacement = this.#keyFilter.replacement(entriesOf(tables.filter(isFiltered)));
    if (replacement !== undefined) {
      // The memory of the replaced filter is freed once no running job or pinned version refers to it.
      this.#keyFilter = replacement;
      for (const { table } of this.#open.values()) table.keyFilter = undefined;
      this.#replaceCurrent(this.#current.runs);
    }
    const entries = entriesOf(tables.filter(isFiltered)) + entriesOf(sources.filter((live) => !isFiltered(live)));
    const { sizeBytes } = this.#keyFilter;
    this.#keyFilter.reserve(this.canFilterAllTables ? entries : 0);
    if (this.#keyFilter.sizeBytes > sizeBytes) this.#onFilterGrown();
    return this.#keyFilter;
  }

  /** Sets a callback that runs when the shared Bloom filter has taken more memory, which raises `pinnedBytes`. */
  onFilterGrown(callback: () => void): void {
    this.#onFilterGrown = callback;
  }

  /** Whether the shared Bloom filter has enough memory for the keys of all tables. */
  get canFilterAllTables(): boolean {
    return this.#keyFilter.canCover(this.#current.runs.reduce((sum, { tables }) => sum + entriesOf(tables), 0));
  }

  /** Records that all keys of an open table have been added to `keyFilter`, unless that has been replaced since. */
  markFiltered(table: Table, keyFilter: GlobalKeyFilter): void {
    if (keyFilter !== this.#keyFilter) return;
    table.keyFilter = keyFilter;
    this.#current.unfilteredRuns = unfilteredRunsOf(this.#current.runs, keyFilter);
  }

  get current(): Version {
    return this.#current;
  }

  table(number: number): Table | undefined {
    return this.#open.get(number)?.table;
  }

  /** Total size in bytes of the live tables, which are those that the manifest lists. */
  get liveBytes(): number {
    let bytes = 0;
    for (const run of this.#current.runs) bytes += run.bytes;
    return bytes;
  }

  /** The uncompressed size of the keys in the live tables. */
  get liveKeyBytes(): number {
    let bytes = 0;
    for (const { tables } of this.#current.runs) for (const { placed } of tables) bytes += placed.meta.keyBytes;
    return bytes;
  }

  /** Memory that the open tables occupy outside the caches. */
  get pinnedBytes(): number {
    let bytes = this.#keyFilter.sizeBytes;
    for (const { table } of this.#open.values()) bytes += table.pinnedBytes;
    return bytes;
  }

  /**
   * Opens a table before it is added to the manifest, so that an unreadable table is never added. `keyFilter` is the
   * engine-wide Bloom filter to which the table's keys were added.
   */
  prepare(number: number, keyFilter?: GlobalKeyFilter): Table {
    const open = this.#open.get(number);
    if (open !== undefined) return open.table;
    const table = Table.open(this.#ports.disk, tableName(number), number, this.#ports.compressor);
    if (hasFilters(table) && keyFilter === this.#keyFilter) table.keyFilter = keyFilter;
    this.#open.set(number, { table, versions: 0 });
    return table;
  }

  /**
   * Closes the tables that `prepare` opened for a manifest edit that then failed. Their files are deleted only if the
   * error proves that the edit was not written. Otherwise the next startup keeps or deletes them, depending on whether
   * the manifest lists them.
   */
  discard(metas: readonly TableMeta[], error: unknown): void {
    for (const { number } of metas) {
      const open = this.#open.get(number);
      if (open !== undefined && open.versions > 0) continue;
      this.#onClosed(number);
      if (open === undefined) continue;
      this.#open.delete(number);
      open.table.close();
      if (error instanceof DiskError && error.code === 'full') this.#removed([tableName(number)]);
    }
  }

  /**
   * Makes these tables the current set of live tables, which new reads will use. The manifest must already record them
   * durably.
   */
  install(placed: Iterable<ManifestTable>): void {
    const live: LiveTable[] = [...placed].map((one) => ({ placed: one, table: this.prepare(one.meta.number) }));
    this.#inManifest = new Set(live.map(({ placed: one }) => one.meta.number));
    this.#replaceCurrent(groupIntoRuns(live));
  }

  #replaceCurrent(runs: readonly SortedRun[]): void {
    for (const { tables } of runs) {
      for (const { table } of tables) (this.#open.get(table.number) as OpenTable).versions += 1;
    }
    const before = this.#current;
    this.#current = new Version(this, runs, this.#keyFilter);
    before.unpin();
  }

  /**
   * Keeps a single table open for a reader. Returns a `Version` that contains only this table. The `Version` is already
   * pinned, and the table stays open until the caller releases that pin.
   */
  pinTable(live: LiveTable): Version {
    (this.#open.get(live.placed.meta.number) as OpenTable).versions += 1;
    return new Version(this, groupIntoRuns([live]), this.#keyFilter);
  }

  /** Releases the tables of a version that is no longer pinned. Closes each table that no other version contains. */
  release(version: Version): void {
    for (const run of version.runs) {
      for (const { placed } of run.tables) {
        const open = this.#open.get(placed.meta.number);
        // At shutdown, `close` may have closed all tables before this reader released them.
        if (open === undefined) continue;
        open.versions -= 1;
        if (open.versions === 0) this.#closeTable(placed.meta.number, open);
      }
    }
  }

  close(): void {
    for (const { table } of this.#open.values()) table.close();
    this.#open.clear();
  }

  #closeTable(number: number, { table }: OpenTable): void {
    this.#open.delete(number);
    table.close();
    this.#onClosed(number);
    if (this.#inManifest.has(number)) return;
    this.#removed(table.mayHaveSummaryFile ? [summaryName(number), tableName(number)] : [tableName(number)]);
  }
}

function entriesOf(tables: readonly LiveTable[]): number {
  return sumTableMeta(tables, (meta) => meta.entries);
}

function unfilteredRunsOf(runs: readonly SortedRun[], keyFilter: GlobalKeyFilter): SortedRun[] {
  return runs.filter(({ tables }) => tables.some(({ table }) => table.keyFilter !== keyFilter));
}

/**
 * Whether the table was written with Bloom filters enabled. If not, its keys are also missing from the Bloom filter
 * that is shared by all tables.
 */
function hasFilters({ meta }: Table): boolean {
  return meta.filterBytes > 0;
}
