/**
 * Reads what has changed in a snapshot, at a cost that does not depend on the amount of unchanged data.
 *
 * 1. A key that has just been written is usually in a memtable, and is then found without reading a table.
 * 2. Tables and frozen memtables never change. Two snapshots of one engine can therefore differ only in keys of the
 *    sources that they do not share, and only those are read.
 */
import { isDeepStrictEqual } from 'node:util';
import { compareBytes, equalBytes } from '@torc/base/bytes';
import {
  winningSiblingType,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import { pageNumberOfKey } from '@torc/node/store/collections/page-key';
import { RecordWalk } from '@torc/node/store/record-walk';
import type { Cursor } from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import type { KeyRange } from '@torc/storage/key';
import { MemtableCursor } from '@torc/storage/memtable/memtable-cursor';
import { BoundedCursor } from '@torc/storage/read/bounded-cursor';
import { MergeCursor } from '@torc/storage/read/merge-cursor';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import { cursorOverSortedRun, type Snapshot } from '@torc/storage/read/snapshot';
import { successorKey } from '@torc/storage/sstable/separators';
import { NO_BYTES } from './entry.ts';

type Sources = Pick<Snapshot, 'memtables' | 'runs'>;

export interface ChangedPage {
  readonly number: number;
  /** Empty if the page has been freed. */
  readonly content: Uint8Array;
}

export class SnapshotLookups {
  readonly #engine: Engine;
  readonly #snapshot: Snapshot;
  /** It reads past the block cache, so that a backup does not evict the blocks that clients use. */
  readonly #blocks: ScanBlockSource;
  readonly #recent: RecordWalk;
  #unshared: { readonly other: SnapshotLookups; readonly sources: Sources } | undefined;

  constructor(engine: Engine, snapshot: Snapshot) {
    this.#engine = engine;
    this.#snapshot = snapshot;
    this.#blocks = new ScanBlockSource(engine.parts.blocks, engine.parts.compressor);
    this.#recent = this.#walkOver({ memtables: snapshot.memtables, runs: [] }, { from: NO_BYTES });
  }

  /** Returns a walk at the record of an encoded key. It is valid until the next call. */
  async find(key: Uint8Array): Promise<RecordWalk | undefined> {
    const recent = this.#recent;
    if ((await recent.seek(key)) && compareKeyAt(recent.cursor, key, 0, key.length) === 0)
      return this.#snapshot.hides(recent.key, recent.recordBytes, recent.recordStart) ? undefined : recent;
    const walk = new RecordWalk(this.#engine, this.#snapshot, { from: key, to: successorKey(key) }, this.#blocks);
    return (await walk.begin()) ? walk : undefined;
  }

  /**
   * Yields the pages in a range that differ from those of an earlier snapshot, in ascending order. It yields
   * `undefined` for each other record that it visits, so that the caller can pause.
   */
  async *pagesChangedSince(earlier: SnapshotLookups, range: KeyRange): AsyncGenerator<ChangedPage | undefined> {
    const now = this.#walkOver(this.#sourcesUnsharedWith(earlier), range);
    const before = earlier.#walkOver(earlier.#sourcesUnsharedWith(this), range);
    let [hasNow, hasBefore] = [await now.begin(), await before.begin()];
    while (hasNow || hasBefore) {
      const { keyBytes, keyStart, keyEnd } = before.cursor;
      const order = !hasBefore ? -1 : !hasNow ? 1 : compareKeyAt(now.cursor, keyBytes, keyStart, keyEnd);
      const isSame = order === 0 && haveEqualRecords(now.cursor, before.cursor);
      yield isSame ? undefined : await this.#pageIfChanged(earlier, order > 0 ? before : now);
      if (order <= 0) hasNow = now.nextNow() ?? (await now.next());
      if (order >= 0) hasBefore = before.nextNow() ?? (await before.next());
    }
  }

  /** A shared source may have a newer record than those that differ, so the page is looked up in both snapshots. */
  async #pageIfChanged(earlier: SnapshotLookups, at: RecordWalk): Promise<ChangedPage | undefined> {
    const { keyBytes, keyStart, keyEnd } = at.cursor;
    const [key, number] = [Uint8Array.from(keyBytes.subarray(keyStart, keyEnd)), pageNumberOfKey(at.key)];
    const [content, old] = [pageAt(await this.find(key)), pageAt(await earlier.find(key))];
    return Buffer.compare(content, old) === 0 ? undefined : { number, content };
  }

  #sourcesUnsharedWith(other: SnapshotLookups): Sources {
    if (this.#unshared?.other === other) return this.#unshared.sources;
    const [own, theirs] = [this.#snapshot, other.#snapshot];
    const frozen = new Set(theirs.memtables.flatMap(({ memtable, batch }) => (batch === -1 ? [memtable] : [])));
    const holes = new Map(
      theirs.runs.flatMap(({ tables }) => tables.map(({ table, placed }) => [table, placed.holes])),
    );
    const runs = own.runs.map((run) => ({
      ...run,
      tables: run.tables.filter(({ table, placed }) => !isDeepStrictEqual(holes.get(table), placed.holes)),
    }));
    const memtables = own.memtables.filter(({ memtable, batch }) => batch !== -1 || !frozen.has(memtable));
    this.#unshared = { other, sources: { memtables, runs: runs.filter(({ tables }) => tables.length > 0) } };
    return this.#unshared.sources;
  }

  #walkOver({ memtables, runs }: Sources, range: KeyRange): RecordWalk {
    const cursors = [
      ...memtables.map(({ memtable, batch }) => new MemtableCursor(memtable, batch, true)),
      ...runs.map((run) => cursorOverSortedRun(run, this.#blocks)),
    ];
    const cursor = new BoundedCursor(new MergeCursor(cursors), range, []);
    return new RecordWalk(this.#engine, { cursor: () => cursor }, range, this.#blocks);
  }
}

/** The result is valid until the walk moves. */
export function valueAt({ recordBytes, recordStart }: RecordWalk): Uint8Array {
  const start = winningSiblingValueOffset(recordBytes, recordStart);
  return recordBytes.subarray(start, start + winningSiblingValueLength(recordBytes, recordStart));
}

function pageAt(walk: RecordWalk | undefined): Uint8Array {
  const isPage = walk && winningSiblingType(walk.recordBytes, walk.recordStart) === COLLECTION_PAGE_VALUE_TYPE;
  return isPage ? new Uint8Array(valueAt(walk)) : NO_BYTES;
}

function compareKeyAt({ keyBytes, keyStart, keyEnd }: Cursor, key: Uint8Array, start: number, end: number): number {
  return compareBytes(keyBytes, keyStart, keyEnd, key, start, end);
}

function haveEqualRecords(a: Cursor, b: Cursor): boolean {
  return equalBytes(a.recordBytes, a.recordStart, a.recordEnd, b.recordBytes, b.recordStart, b.recordEnd);
}
