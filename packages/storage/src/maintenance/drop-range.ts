/**
 * Drops a key range from the tables. A table that lies entirely inside the range is removed. A table that only overlaps
 * the range is kept, and the range is added to its `holes`, the key ranges that reads of the table ignore.
 *
 * Each drop is a single manifest edit, so it is atomic. The memtable is flushed first, and one flush can serve several
 * ranges. If that flush does not fit on the disk, the ranges are dropped from the tables first, and then left out of
 * it.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32 } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { Engine } from '../engine.ts';
import { readBucketFromKeyPrefix, type KeyRange } from '../key.ts';
import type { ManifestTable, VersionEdit } from '../manifest/edit.ts';
import type { RefCountedMemtable } from '../memtable/memtable-set.ts';
import { CURSOR_AT_END, CURSOR_AT_ENTRY, CURSOR_NEEDS_DISK_READ, type Cursor } from '../cursor.ts';
import { adjustKeyCounts, hasNewerVersion, isInMemtables } from '../compaction/key-count-changes.ts';
import { MemtableCursor } from '../memtable/memtable-cursor.ts';
import { BoundedCursor } from '../read/bounded-cursor.ts';
import { coversKeyInterval, overlapsKeyInterval, unionWithRange } from '../version/key-ranges.ts';

/**
 * The scan of a key range yields to the event loop after this many bytes. Each entry counts as the size of its record
 * plus `ENTRY_BYTES`.
 */
const TURN_BYTES = 256 * 1024;
const ENTRY_BYTES = 256;

/**
 * Limit on the number of values that one call of `dropKeyRanges` removes. The limit exists because compaction is
 * blocked during the call. Once it is reached, the call finishes its current key range and leaves the remaining ranges
 * for the next call.
 */
const MAX_VALUES = 200_000;

/** A summary of the live keys in a key range, that is, of the keys whose record is not a tombstone. */
interface LiveKeys {
  count: number;
  /** Maps each database number to the change in its count of live keys when these keys are dropped. */
  readonly changes: Map<number, number>;
  /**
   * The keys, each prefixed with its length, in one buffer. A separate array per key would quickly fill the old
   * generation of V8's heap.
   */
  readonly keys: ByteWriter;
}

export interface KeyRangeDropRequest {
  readonly range: KeyRange;
  /**
   * Whether the key range should still be dropped. This is checked before the memtable is flushed, and again
   * just before the range is dropped from the tables.
   */
  isDue(): boolean;
}

/** Slows a drop down for the sake of clients. It is ignored while the drop delays other work of the engine. */
export interface DropPacing {
  /** Whether the caller now needs full speed. */
  isUrgent(): boolean;
  /** Resolves when the next slice of work may begin. */
  pause(): Promise<void>;
}

/**
 * Drops key ranges from the tables, and returns how many entries of `drops` were processed, which is at least one. The
 * callback `freeze` must synchronously make the active memtable read-only and return it. If the disk is full, it
 * returns `undefined` instead.
 */
export async function dropKeyRanges(
  engine: Engine,
  drops: readonly KeyRangeDropRequest[],
  freeze: () => RefCountedMemtable | undefined,
  pacing?: DropPacing,
): Promise<number> {
  const { compactor, flusher, versionSet } = engine.parts;
  const isUrgent = (): boolean => pacing === undefined || pacing.isUrgent() || compactor.isNeeded;
  const pause = (): Promise<void> => (pacing === undefined || isUrgent() ? engine : pacing).pause();
  const due = drops.filter((drop) => drop.isDue());
  if (due.length === 0) return drops.length;
  const snapshot = engine.snapshots.take().withHiddenRecords();
  try {
    const oldRank = versionSet.current.runs[0]?.rank ?? 0;
    const held = freeze();
    await flusher.flushPaced(isUrgent);
    const isFlushed = held !== undefined && held.rank >= 0;
    const rank = isFlushed ? held.rank : oldRank;
    let values = 0;
    for (const drop of due) {
      if (isFlushed && values >= MAX_VALUES) return drops.indexOf(drop);
      if (!drop.isDue()) continue;
      const cursor = snapshot.cursor(drop.range, engine.parts.blocks.uncached);
      const live = await valuesOf(engine, cursor, drop.range, pause);
      if (!drop.isDue()) continue;
      await dropFromTables(engine, live, drop.range, rank);
      values += live.count;
      if (pacing === undefined || !isFlushed) continue;
      await pause();
      // After another flush, each key would have to be looked up in the newer run. The next call avoids that.
      if (compactor.isNeeded || versionSet.current.runs.some((run) => run.rank > rank)) return drops.indexOf(drop) + 1;
    }
    if (!isFlushed) await dropFromMemtables(engine, due, rank);
    return drops.length;
  } finally {
    snapshot.close();
    // A paced drop can take longer than the compactor waits for the next one.
    if (pacing !== undefined) compactor.expectDrops();
  }
}

/**
 * Flushes the memtables without the key ranges, because they do not fit on the disk whole. The ranges must have been
 * dropped from the runs up to `rank`. Throws a `Refusal` if some of their entries remain.
 */
async function dropFromMemtables(engine: Engine, drops: readonly KeyRangeDropRequest[], rank: number): Promise<void> {
  const { flusher, memtables, versionSet } = engine.parts;
  const ranges = drops.reduce<KeyRange[]>((all, { range }) => unionWithRange(all, range), []);
  const uncount = async (held: RefCountedMemtable): Promise<(() => void) | undefined> => {
    const changes = new Map<number, number>();
    const newer = [memtables.active, ...memtables.frozen].filter((other) => other !== held);
    for (const range of ranges) {
      const cursor = new BoundedCursor(new MemtableCursor(held.memtable), range, []);
      const live = await valuesOf(engine, cursor, range, () => engine.pause());
      for (const key of keysOf(live))
        if (!isInMemtables(key, newer, engine.parts)) countDown(changes, readBucketFromKeyPrefix(key, 0));
    }
    if (!drops.every((drop) => drop.isDue())) return undefined;
    adjustKeyCounts(changes, 1, engine.parts);
    return () => adjustKeyCounts(changes, -1, engine.parts);
  };
  const hasNewTables = versionSet.current.runs.some((run) => run.rank > rank);
  const areOmitted = !hasNewTables && (await flusher.flushWithout({ ranges, uncount }));
  for (const range of ranges) forgetRange(engine, range);
  if (!areOmitted || ranges.some((range) => hasUnflushed(engine, range)))
    throw new Refusal('disk-full', 'not enough disk space to drop the unflushed part of a key range');
}

/**
 * Drops the key range from the sorted runs with a sequence number of at most `rank`. Newer runs are unchanged.
 * `values` must come from a snapshot taken when the drop began.
 */
async function dropFromTables(engine: Engine, values: LiveKeys, range: KeyRange, rank: number): Promise<void> {
  const { manifest, versionSet, dropping } = engine.parts;
  let countChanges: ReadonlyMap<number, number> = new Map();
  try {
    await manifest.append(() => {
      // Block writes to the key range until the manifest edit is applied. The dropped values are subtracted from the
      // counts of live keys here. A write that still found one of those values would be counted as an overwrite instead
      // of a new key, and the count would end up too low.
      engine.commitOrThrow();
      dropping.begin([], range);
      countChanges = mayHaveNewer(engine, range, rank) ? withoutNewer(values, engine, rank) : values.changes;
      adjustKeyCounts(countChanges, 1, engine.parts);
      return { ...editFor(manifest.contents.tables.values(), range, rank), countChanges };
    });
    versionSet.install(manifest.contents.tables.values());
  } catch (error) {
    if (!manifest.isStopped) {
      adjustKeyCounts(countChanges, -1, engine.parts);
      dropping.end();
    } else {
      dropping.fail();
    }
    throw error;
  }
  dropping.end();
  forgetRange(engine, range);
}

function forgetRange(engine: Engine, range: KeyRange): void {
  engine.parts.memtables.releaseLastFlushed();
  engine.parts.records.clear();
  engine.parts.slotCounts.forgetRange(range);
  engine.parts.deletedRanges.clear();
  engine.flushMarks.onRangeReplaced(range);
  engine.parts.termIndex.listener?.replaced();
}

/**
 * Whether any key in the range may have been written since the drop began. Usually none has, and the caller can then
 * skip checking each key for a newer version.
 */
function mayHaveNewer(engine: Engine, range: KeyRange, rank: number): boolean {
  return engine.parts.versionSet.current.runs.some((run) => run.rank > rank) || hasUnflushed(engine, range);
}

function hasUnflushed({ parts: { memtables } }: Engine, range: KeyRange): boolean {
  return [memtables.active, ...memtables.frozen].some(({ memtable }) => {
    const cursor = new BoundedCursor(new MemtableCursor(memtable), range, []);
    return cursor.seek(range.from, 0, range.from.length) === CURSOR_AT_ENTRY;
  });
}

/**
 * Returns the change in each database's count of live keys when the given keys are dropped. A key that was written
 * again since the drop began still exists afterwards, so it does not reduce the count.
 */
function withoutNewer(values: LiveKeys, engine: Engine, rank: number): ReadonlyMap<number, number> {
  const changes = new Map<number, number>();
  for (const key of keysOf(values))
    if (!hasNewerVersion(key, engine.parts, rank)) countDown(changes, readBucketFromKeyPrefix(key, 0));
  return changes;
}

function* keysOf({ keys }: LiveKeys): Generator<Uint8Array> {
  for (let at = 0; at < keys.end;) {
    const key = keys.bytes.subarray(at + 4, at + 4 + readU32(keys.bytes, at));
    yield key;
    at += 4 + key.length;
  }
}

function countDown(changes: Map<number, number>, bucket: number): void {
  changes.set(bucket, (changes.get(bucket) ?? 0) - 1);
}

function editFor(tables: Iterable<ManifestTable>, range: KeyRange, rank: number): VersionEdit {
  const put: ManifestTable[] = [];
  const removed: number[] = [];
  for (const placed of tables) {
    const { firstKey, lastKey, number } = placed.meta;
    if (placed.rank > rank || !overlapsKeyInterval(range, firstKey, lastKey)) continue;
    const holes = unionWithRange(placed.holes, range);
    if (coversKeyInterval(holes, firstKey, lastKey)) removed.push(number);
    else put.push({ ...placed, holes });
  }
  return { put, removed };
}

async function valuesOf(
  engine: Engine,
  cursor: Cursor,
  { from }: KeyRange,
  pause: () => Promise<void>,
): Promise<LiveKeys> {
  const values: LiveKeys = { count: 0, changes: new Map(), keys: new ByteWriter() };
  let [hasBegun, turnBytes] = [false, 0];
  for (let code = cursor.seek(from, 0, from.length); code !== CURSOR_AT_END;) {
    if (code === CURSOR_NEEDS_DISK_READ) {
      await engine.provide(cursor);
      code = hasBegun ? cursor.next() : cursor.seek(from, 0, from.length);
      continue;
    }
    hasBegun = true;
    const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = cursor;
    if (!winningSiblingIsTombstone(recordBytes, recordStart)) {
      values.count += 1;
      countDown(values.changes, readBucketFromKeyPrefix(keyBytes, keyStart));
      values.keys.u32(keyEnd - keyStart);
      values.keys.raw(keyBytes.subarray(keyStart, keyEnd));
    }
    turnBytes += ENTRY_BYTES + recordEnd - recordStart;
    if (turnBytes >= TURN_BYTES) {
      turnBytes = 0;
      await pause();
    }
    code = cursor.next();
  }
  return values;
}
