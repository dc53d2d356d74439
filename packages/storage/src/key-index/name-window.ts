/**
 * Replaces the missing name files while the disk has no room for them. A window holds the first entries that the tables
 * have in a range of names. Filling it reads those tables once, and it then serves the following pages.
 *
 * A window has all entries of its tables within its range. The range shrinks when there are too many.
 */
import { compareBytes } from '@torc/base/bytes';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { type BackgroundContext, isStorageFailure } from '../background/background-context.ts';
import { CURSOR_AT_END, CURSOR_NEEDS_DISK_READ, type CursorResultCode } from '../cursor.ts';
import { compareKeys, KEY_PREFIX_BYTES, keyRangeOfBucket } from '../key.ts';
import type { BlockStore } from '../read/block-store.ts';
import { BoundedCursor } from '../read/bounded-cursor.ts';
import { successorKey } from '../sstable/separators.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import { isBelow } from '../version/key-ranges.ts';
import { type LiveTable, sumTableMeta } from '../version/version.ts';
import { type NameRange, type NameScope, tableFilterOf } from './name-range.ts';

const MAX_WINDOWS = 4;

/** A filled window is kept at least this long, because its listing polls for it. */
const MIN_KEEP_MS = 300;

/** The size of a window. It is cut back to this whenever it has grown by a quarter. */
const WINDOW_BYTES: number = 4 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 128;

/** Entries between yields to the event loop. */
const PAUSE_EVERY = 1024;

/** The members of `Engine` that a window uses. */
export interface WindowHost {
  readonly parts: {
    readonly tables: BackgroundContext;
    readonly blocks: Pick<BlockStore, 'keysOnly'>;
    readonly keyIndex: { fileOf(db: number, table: number): object | undefined };
  };
  provide(cursor: BoundedCursor): Promise<void>;
  pause(): Promise<void>;
}

export interface WindowEntry {
  readonly table: number;
  /** The record's header, and then the name. */
  readonly bytes: Uint8Array;
}

export class NameWindow {
  readonly db: number;
  range: NameRange;
  /** The name at which the range has been cut, if it has. */
  last: Uint8Array | undefined;
  /** The entries of each table that has been read, in the direction of the listing. */
  tables: ReadonlyMap<number, readonly WindowEntry[]> = new Map();
  /** Infinity while the window is being filled. */
  filledMs = 0;
  /** From 0 to 1. */
  progress = 0;
  failure: Error | undefined;
  #entries: WindowEntry[] = [];
  #bytes = 0;

  constructor(db: number, range: NameRange) {
    this.db = db;
    this.range = range;
  }

  get isFilling(): boolean {
    return this.filledMs === Infinity;
  }

  /** Whether the window has the beginning of the range. */
  serves(db: number, { from, to, isReverse }: NameRange): boolean {
    const own = this.range;
    if (db !== this.db || isReverse !== own.isReverse) return false;
    const [startsWithin, endsWithin] = [compareKeys(own.from, from) <= 0, !isBelow(own.to, to)];
    if (this.last === undefined) return startsWithin && endsWithin;
    return isReverse ? endsWithin && isBelow(own.from, to) : startsWithin && isBelow(from, own.to);
  }

  async fill(engine: WindowHost, added: readonly LiveTable[]): Promise<void> {
    const { clock, versionSet } = engine.parts.tables;
    const version = versionSet.current;
    const kept = [...this.tables.keys()].filter((table) => versionSet.table(table) !== undefined);
    const share = 1 / sumTableMeta(added, (meta) => meta.entries);
    this.#entries = kept.flatMap((table) => this.tables.get(table) ?? []);
    this.#cut();
    [this.filledMs, this.progress] = [Infinity, 0];
    version.pin();
    try {
      for (const live of added) if (!(await this.#read(engine, live, share))) return;
      this.#cut();
      const groups = Map.groupBy(this.#entries, ({ table }) => table);
      const tables = [...kept, ...added.map(({ table }) => table.number)];
      this.tables = new Map(tables.map((table) => [table, groups.get(table) ?? []]));
    } catch (error) {
      if (!isStorageFailure(error)) throw error;
      this.failure = error;
    } finally {
      this.#entries = [];
      this.filledMs = clock.monotonicMs();
      version.unpin();
    }
  }

  /** Resolves to false if the engine has closed. */
  async #read(engine: WindowHost, { table, placed }: LiveTable, share: number): Promise<boolean> {
    const { blocks, tables } = engine.parts;
    const range = keyRangeOfBucket(this.db);
    const cursor = new BoundedCursor(new TableCursor(table, blocks.keysOnly, placed.holes), range, placed.holes);
    for (let count = 0; !tables.isClosed();) {
      const code: CursorResultCode = count === 0 ? cursor.seek(range.from, 0, range.from.length) : cursor.next();
      if (code === CURSOR_AT_END) return true;
      if (code === CURSOR_NEEDS_DISK_READ) await engine.provide(cursor);
      else {
        this.#add(table.number, cursor);
        this.progress += share;
        if ((count += 1) % PAUSE_EVERY === 0) await engine.pause();
      }
    }
    return false;
  }

  #add(table: number, { keyBytes, keyStart, keyEnd, recordBytes, recordStart }: BoundedCursor): void {
    const { from, to } = this.range;
    const start = keyStart + KEY_PREFIX_BYTES;
    if (to !== undefined && compareBytes(keyBytes, start, keyEnd, to, 0, to.length) >= 0) return;
    if (compareBytes(keyBytes, start, keyEnd, from, 0, from.length) < 0) return;
    const bytes = new Uint8Array(RECORD_HEADER_BYTES + keyEnd - start);
    bytes.set(recordBytes.subarray(recordStart, recordStart + RECORD_HEADER_BYTES));
    bytes.set(keyBytes.subarray(start, keyEnd), RECORD_HEADER_BYTES);
    this.#entries.push({ table, bytes });
    if ((this.#bytes += ENTRY_OVERHEAD_BYTES + bytes.length) > 1.25 * WINDOW_BYTES) this.#cut();
  }

  /** Sorts the entries, and keeps the first ones. The entries of one name stay together. */
  #cut(): void {
    const sign = this.range.isReverse ? -1 : 1;
    const entries = this.#entries.sort((a, b) => sign * compareEntries(a, b));
    this.#bytes = 0;
    for (const [at, entry] of entries.entries()) {
      if (this.#bytes >= WINDOW_BYTES && compareEntries(entries[at - 1] as WindowEntry, entry) !== 0) {
        entries.length = at;
        const last = (entries[at - 1] as WindowEntry).bytes.slice(RECORD_HEADER_BYTES);
        this.range = this.range.isReverse ? { ...this.range, from: last } : { ...this.range, to: successorKey(last) };
        this.last = last;
        return;
      }
      this.#bytes += ENTRY_OVERHEAD_BYTES + entry.bytes.length;
    }
  }
}

export class NameWindows {
  /** The least recently used comes first. */
  #windows: NameWindow[] = [];

  /**
   * Returns a window for the beginning of the range, which can be read in this turn unless it is filling. Returns
   * `undefined` while all windows are needed for other ranges. Throws if a table could not be read.
   */
  open(engine: WindowHost, scope: NameScope, range: NameRange): NameWindow | undefined {
    const { keyIndex, tables } = engine.parts;
    const window = this.#windows.findLast((one) => one.serves(scope.db, range)) ?? new NameWindow(scope.db, range);
    const others = this.#windows.filter((one) => one !== window);
    if (others.length >= MAX_WINDOWS) {
      const unused = others.findIndex(({ filledMs }) => tables.clock.monotonicMs() >= filledMs + MIN_KEEP_MS);
      if (unused < 0) return undefined;
      others.splice(unused, 1);
    }
    this.#windows = others;
    if (window.failure !== undefined) throw window.failure;
    others.push(window);
    const isNeeded = tableFilterOf(scope);
    const isLacking = ({ placed, table: { number } }: LiveTable): boolean =>
      isNeeded(placed.meta) && !window.tables.has(number) && keyIndex.fileOf(scope.db, number) === undefined;
    const lacking = tables.versionSet.current.runs.flatMap((run) => run.tables.filter(isLacking));
    if (lacking.length > 0 && !window.isFilling) tables.inBackground(window.fill(engine, lacking));
    return window;
  }

  clear(db: number): void {
    if (this.#windows.length > 0) this.#windows = this.#windows.filter((window) => window.db !== db);
  }
}

function compareEntries({ bytes: a }: WindowEntry, { bytes: b }: WindowEntry): number {
  return compareBytes(a, RECORD_HEADER_BYTES, a.length, b, RECORD_HEADER_BYTES, b.length);
}
