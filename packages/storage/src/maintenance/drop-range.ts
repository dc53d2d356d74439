/**
 * Drops a key range from the tables. A table that lies entirely inside the range is removed. A table that only overlaps
 * the range is kept, and the range is added to its `holes`, the key ranges that reads of the table ignore.
 *
 * Each drop is a single manifest edit, so it is atomic. The memtable is flushed first, and one flush can serve several
 * ranges.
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
import { adjustKeyCounts, hasNewerVersion } from '../compaction/key-count-changes.ts';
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
   * Whether the key range should still be dropped. This is checked twice: before the memtable is flushed, and again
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
    const held = freeze();
    await flusher.flushPaced(isUrgent);
    if (held === undefined || held.rank < 0) {
      throw new Refusal('disk-full', 'not enough disk space to drop a key range: nothing was dropped');
    }
    let values = 0;
    for (const drop of due) {
      if (values >= MAX_VALUES) return drops.indexOf(drop);
      if (!drop.isDue()) continue;
      const cursor = snapshot.cursor(drop.range, engine.parts.blocks.uncached);
      const live = await valuesOf(engine, cursor, drop.range, pause);
      await dropFromTables(engine, live, drop.range, held.rank);
      values += live.count;
      if (pacing === undefined) continue;
      await pause();
      // After another flush, each key would have to be looked up in the newer run. The next call avoids that.
      if (compactor.isNeeded || versionSet.current.runs.some(({ rank }) => rank > held.rank))
        return drops.indexOf(drop) + 1;
    }
    return drops.length;
  } finally {
    snapshot.close();
    // A paced drop can take longer than the compactor waits for the next one.
    if (pacing !== undefined) compactor.expectDrops();
  }
}

/**
 * Drops the key range from the sorted runs with a sequence number of at most `rank`. Newer runs are unchanged.
 * `values` must come from a snapshot taken when the drop began.
 */
async function dropFromTables(engine: Engine, values: LiveKeys, range: KeyRange, rank: number): Promise<void> {
  const { manifest, versionSet, memtables, records, dropping } = engine.parts;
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
  memtables.releaseLastFlushed();
  records.clear();
  engine.parts.slotCounts.forgetRange(range);
  engine.parts.deletedRanges.clear();
  engine.flushMarks.onRangeReplaced(range);
}

/**
 * Whether any key in the range may have been written since the drop began. Usually none has, and the caller can then
 * skip checking each key for a newer version.
 */
function mayHaveNewer({ parts: { memtables, versionSet } }: Engine, range: KeyRange, rank: number): boolean {
  if (versionSet.current.runs.some((run) => run.rank > rank)) return true;
  return [memtables.active, ...memtables.frozen].some(({ memtable }) => {
    const cursor = new BoundedCursor(new MemtableCursor(memtable), range, []);
    return cursor.seek(range.from, 0, range.from.length) === CURSOR_AT_ENTRY;
  });
}

/**
 * Returns the change in each database's count of live keys when the given keys are dropped. A key that was written
 * again since the drop began still exists afterwards, so it does not reduce the count.
 */
function withoutNewer({ keys }: LiveKeys, engine: Engine, rank: number): ReadonlyMap<number, number> {
  const changes = new Map<number, number>();
  for (let at = 0; at < keys.end; ) {
    const key = keys.bytes.subarray(at + 4, at + 4 + readU32(keys.bytes, at));
    if (!hasNewerVersion(key, engine.parts, rank)) countDown(changes, readBucketFromKeyPrefix(key, 0));
    at += 4 + key.length;
  }
  return changes;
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
  for (let code = cursor.seek(from, 0, from.length); code !== CURSOR_AT_END; ) {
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
