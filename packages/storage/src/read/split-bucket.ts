/**
 * Splits a bucket into ranges with about equal numbers of stored entries, without disk reads. Equal spans of ring
 * positions would not do, because all keys of a hash tag have one position.
 */
import type { EngineParts } from '../engine-parts.ts';
import { compareKeys, type KeyRange, readBucketFromKeyPrefix } from '../key.ts';
import type { Memtable } from '../memtable/memtable.ts';
import { partitionSeparator } from '../sstable/separators.ts';
import { isBelow, overlapsKeyInterval } from '../version/key-ranges.ts';
import type { LiveTable } from '../version/version.ts';

/** The maximum number of keys that are taken from each memtable, and the approximate number from all tables. */
const SAMPLES = 1024;

/** A key that stands for `weight` entries. */
interface Point {
  readonly key: Uint8Array;
  readonly weight: number;
}

/** Splits `range`, which must be a whole bucket, into at most `maxCount` parts of at least about `minEntries` each. */
export function splitBucket(
  { memtables, versionSet }: Pick<EngineParts, 'memtables' | 'versionSet'>,
  range: KeyRange,
  { maxCount, minEntries }: { readonly maxCount: number; readonly minEntries: number },
): KeyRange[] {
  const bucket = readBucketFromKeyPrefix(range.from, 0);
  const points = [
    ...[memtables.active, ...memtables.frozen].flatMap(({ memtable }) => memtablePoints(memtable, bucket)),
    ...tablePoints(
      versionSet.current.runs.flatMap(({ tables }) => tables),
      range,
    ),
  ].sort((a, b) => compareKeys(a.key, b.key));
  const total = points.reduce((sum, { weight }) => sum + weight, 0);
  const step = total / Math.max(1, Math.min(maxCount, Math.floor(total / minEntries)));
  const parts: KeyRange[] = [];
  let [from, passed] = [range.from, 0];
  for (const { key, weight } of points.slice(0, -1)) {
    passed += weight;
    if (passed < step * (parts.length + 1) || compareKeys(key, from) === 0) continue;
    parts.push({ from, to: key });
    from = key;
  }
  return [...parts, { ...range, from }];
}

function memtablePoints(memtable: Memtable, bucket: number): Point[] {
  const { refs, stride } = memtable.orderedKeys.sample(bucket, SAMPLES);
  return refs.map((ref) => ({
    key: memtable.bytesOf(ref).slice(memtable.keyAt(ref), memtable.recordAt(ref)),
    weight: stride,
  }));
}

/** Takes the ends of index partitions, and assumes that those of one table have equally many entries. */
function tablePoints(all: readonly LiveTable[], range: KeyRange): Point[] {
  const { from, to } = range;
  const tables = all.filter(({ placed: { meta } }) => overlapsKeyInterval(range, meta.firstKey, meta.lastKey));
  const stride = Math.ceil(tables.reduce((sum, { table }) => sum + table.partitions, 0) / SAMPLES);
  const points: Point[] = [];
  let skipped = 0;
  for (const { placed, table } of tables) {
    const { partitions } = table;
    const weight = (stride * placed.meta.entries) / partitions;
    let at = table.partitionOf(from, 0, from.length) + skipped;
    for (; at < partitions; at += stride) {
      const key = partitionSeparator(table, at);
      if (!isBelow(key, to)) break;
      points.push({ key, weight });
    }
    skipped = Math.max(0, at - partitions);
  }
  return points;
}
