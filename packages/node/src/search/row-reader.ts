/**
 * Reads the rows of one index at some positions. It sees every row that exists when it is opened, in that version or a
 * later one, including writes that are not durable yet. It must be closed.
 */
import { compareBytes, latin1Text } from '@torc/base/bytes';
import { type EagerSteps, runEagerly } from '@torc/base/eager';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { Plan } from '@torc/search/query/plan';
import { estimateRangeBytes } from '@torc/storage/compaction/range-size';
import { CURSOR_AT_END, CURSOR_NEEDS_DISK_READ } from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import {
  compareKeys,
  EngineKey,
  KEY_PREFIX_BYTES,
  keyRangeOfBucket,
  keyRangeOfRingPositions,
  rowBucketOf,
} from '@torc/storage/key';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import type { Snapshot } from '@torc/storage/read/snapshot';
import type { StoredEntry, TermSegment } from '@torc/storage/term-index/postings';
import { ADDRESSES_PER_POSITION, ROW_NAME_AT, writeAddress } from '@torc/storage/term-index/row-key';
import type { OpenTermLists } from '@torc/storage/term-index/term-index';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import { RecordWalk } from '../store/record-walk.ts';
import { type Candidates, candidatesOf, countOf, MAX_SPARSE_CANDIDATES } from './candidates.ts';
import type { KnownIndex } from './known-indexes.ts';
import type { SlicedWork } from './sliced-work.ts';

/** Among many candidates the next one is often near, so this many steps are tried before a seek. */
const DENSE_STEPS = 6;
/** If the candidates exceed this part of the database's rows, a scan is faster. */
const SCANNED_SHARE = 1 / 16;

/** A scan caches its blocks if the database's rows take less than this part of the memory. */
const CACHED_SHARE = 1 / 8;

/** The entry's bytes are valid until the visitor waits. It returns true to end the walk. */
export type RowVisitor = (entry: StoredEntry) => boolean | Promise<boolean>;

export class RowReader {
  readonly #engine: Engine;
  readonly #index: KnownIndex;
  readonly #positions: readonly RingPositionRange[];
  readonly #work: SlicedWork;
  readonly #snapshot: Snapshot;
  readonly #lists: OpenTermLists;
  #segments: readonly TermSegment[] | undefined;

  /** The positions must be in ascending order. */
  constructor(engine: Engine, index: KnownIndex, positions: readonly RingPositionRange[], work: SlicedWork) {
    this.#engine = engine;
    this.#index = index;
    this.#positions = positions;
    this.#work = work;
    this.#snapshot = engine.snapshots.takeUncommitted();
    this.#lists = engine.parts.termIndex.open(
      this.#snapshot,
      {
        bucket: rowBucketOf(index.db),
        indexPrefix: index.prefix,
        blocks: engine.parts.blocks,
        provide: (cursor) => engine.provide(cursor),
        pause: () => work.pause(),
      },
      engine.parts.blocks.keysOnly,
    );
  }

  /** Brings the lists of the memtables up to date, for all indexes of the database. */
  static async digest(engine: Engine, index: KnownIndex, work: SlicedWork): Promise<void> {
    const reader = new RowReader(engine, index, [], work);
    try {
      await reader.hasLists();
    } finally {
      reader.close();
    }
  }

  /** Visits at least the rows that the plan proposes, each once, in the order of their keys. Without a plan, all. */
  async visit(plan: Plan | undefined, visit: RowVisitor): Promise<void> {
    const isWanted = (address: number): boolean => isAmong(this.#positions, address / ADDRESSES_PER_POSITION);
    const candidates =
      plan && (await this.#fromLists((segments) => candidatesOf(plan, segments, isWanted, this.#work)));
    const maxCount = Math.max(
      MAX_SPARSE_CANDIDATES,
      SCANNED_SHARE * this.#engine.valueCount(rowBucketOf(this.#index.db)),
    );
    const scans = candidates === undefined || candidates.count > maxCount;
    this.#engine.parts.probe.reached(scans ? 'search: rows scanned' : 'search: lists read');
    if (scans) return this.#scan(visit);
    return candidates.count > MAX_SPARSE_CANDIDATES
      ? this.#seekEach(candidates, visit)
      : this.#lookUpEach(candidates, visit);
  }

  async hasLists(): Promise<boolean> {
    this.#segments ??= await runEagerly(this.#lists.segments());
    return this.#segments !== undefined;
  }

  /** Estimates the plan's rows at all positions that this node stores. Resolves to `undefined` without lists. */
  estimate(plan: Plan): Promise<number | undefined> {
    return this.#fromLists((segments) => countOf(plan, segments, this.#work));
  }

  /** If the error lies in a term file, has that file replaced and returns true. A new reader then avoids it. */
  discardUnreadableFile(error: unknown): boolean {
    return this.#lists.discardUnreadableFile(error);
  }

  close(): void {
    this.#lists.close();
    this.#snapshot.close();
  }

  async #fromLists<Result>(use: (segments: readonly TermSegment[]) => EagerSteps<Result>): Promise<Result | undefined> {
    return (await this.hasLists()) ? runEagerly(use(this.#segments ?? [])) : undefined;
  }

  async #scan(visit: RowVisitor): Promise<void> {
    const [engine, work, { db, prefix }] = [this.#engine, this.#work, this.#index];
    const { blocks, compressor, memoryBytes } = engine.parts;
    const bucket = rowBucketOf(db);
    const fillsCache = estimateRangeBytes(this.#snapshot.runs, keyRangeOfBucket(bucket)) < CACHED_SHARE * memoryBytes;
    const source = new ScanBlockSource(blocks, compressor, { prefersInline: true, fillsCache });
    for (const { from, to } of this.#positions) {
      const walk = new RecordWalk(engine, this.#snapshot, keyRangeOfRingPositions(bucket, from, to), source);
      const { cursor } = walk;
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        if (hasPrefix(cursor, prefix) && !winningSiblingIsTombstone(cursor.recordBytes, cursor.recordStart)) {
          const verdict = visit(cursor);
          if (typeof verdict === 'boolean' ? verdict : await verdict) return;
        }
        if (work.isDue()) await work.pause();
      }
    }
  }

  /** A seek reads a block of every sorted run. This finds each key where it was proposed, and then uses the filters. */
  async #lookUpEach(candidates: Candidates, visit: RowVisitor): Promise<void> {
    const [engine, work, view] = [this.#engine, this.#work, new RecordView()];
    for (const key of await runEagerly(this.#keysOf(candidates))) {
      if (work.isDue()) await work.pause();
      let isFound: boolean;
      try {
        isFound = engine.readForWrite(key, view);
      } catch (error) {
        if (error !== NEEDS_DISK_ERROR) throw error;
        await engine.load([key], view);
        isFound = engine.withLoaded(() => engine.readForWrite(key, view));
      }
      if (!isFound || winningSiblingIsTombstone(view.bytes, view.start)) continue;
      const [recordBytes, recordStart, recordEnd] = [view.bytes, view.start, view.end];
      const verdict = visit({ keyBytes: key.bytes, keyStart: 0, keyEnd: key.end, recordBytes, recordStart, recordEnd });
      if (typeof verdict === 'boolean' ? verdict : await verdict) return;
    }
  }

  /** Returns the keys at the candidates' addresses in order, each once. */
  *#keysOf({ first }: Candidates): EagerSteps<EngineKey[]> {
    const keys: Uint8Array[] = [];
    const target = new Uint8Array(ROW_NAME_AT);
    for (const { address, segment } of first) {
      const cursor = this.#lists.cursorOf(segment);
      writeAddress(target, this.#index.db, this.#index.prefix, address);
      for (let hasBegun = false; ;) {
        const code = hasBegun ? cursor.next() : cursor.seek(target, 0, ROW_NAME_AT);
        if (code === CURSOR_NEEDS_DISK_READ) yield this.#engine.provide(cursor);
        else if (code === CURSOR_AT_END || compareAddress(cursor, target) !== 0) break;
        else {
          keys.push(new Uint8Array(cursor.keyBytes.subarray(cursor.keyStart, cursor.keyEnd)));
          hasBegun = true;
        }
      }
      if (this.#work.isDue()) yield this.#work.pause();
    }
    return keys
      .sort(compareKeys)
      .filter((key, at) => at === 0 || compareKeys(key, keys[at - 1] as Uint8Array) !== 0)
      .map((key) => new EngineKey().pointAtEncoded(key, 0, key.length));
  }

  async #seekEach(candidates: Candidates, visit: RowVisitor): Promise<void> {
    const [work, { db, prefix }] = [this.#work, this.#index];
    const walk = new RecordWalk(this.#engine, this.#snapshot, keyRangeOfBucket(rowBucketOf(db)));
    const { cursor } = walk;
    const target = new Uint8Array(ROW_NAME_AT);
    const order = (): number => compareAddress(cursor, target);
    let more: boolean | undefined;
    for (const address of candidates.sorted()) {
      if (work.isDue()) await work.pause();
      writeAddress(target, db, prefix, address);
      for (let steps = 0; more === true && steps < DENSE_STEPS && order() < 0; steps += 1)
        more = walk.nextNow() ?? (await walk.next());
      if (more === undefined || (more && order() < 0)) more = await walk.seek(target);
      for (; more && order() === 0; more = walk.nextNow() ?? (await walk.next())) {
        const verdict = !winningSiblingIsTombstone(cursor.recordBytes, cursor.recordStart) && visit(cursor);
        if (typeof verdict === 'boolean' ? verdict : await verdict) return;
        if (work.isDue()) await work.pause();
      }
      if (!more) return;
    }
  }
}

export function nameOfRow({ keyBytes, keyStart, keyEnd }: StoredEntry): string {
  return latin1Text(keyBytes, keyStart + ROW_NAME_AT, keyEnd);
}

export function documentKeyOfRow(db: number, { keyBytes, keyStart, keyEnd }: StoredEntry): EngineKey {
  const name = new Uint8Array(keyBytes.subarray(keyStart + ROW_NAME_AT, keyEnd));
  return new EngineKey().pointAt(db, name, 0, name.length);
}

function compareAddress({ keyBytes, keyStart, keyEnd }: StoredEntry, target: Uint8Array): number {
  return compareBytes(keyBytes, keyStart, Math.min(keyEnd, keyStart + ROW_NAME_AT), target, 0, ROW_NAME_AT);
}

function hasPrefix({ keyBytes, keyStart, keyEnd }: StoredEntry, prefix: string): boolean {
  for (let at = 0; at < prefix.length; at += 1)
    if (keyBytes[keyStart + KEY_PREFIX_BYTES + at] !== prefix.charCodeAt(at)) return false;
  return keyEnd - keyStart >= ROW_NAME_AT;
}

/** `place` may have a fraction. */
function isAmong(ranges: readonly RingPositionRange[], place: number): boolean {
  for (let low = 0, high = ranges.length; low < high;) {
    const middle = (low + high) >>> 1;
    const { from, to } = ranges[middle] as RingPositionRange;
    if (place < from) high = middle;
    else if (place >= to + 1) low = middle + 1;
    else return true;
  }
  return false;
}
