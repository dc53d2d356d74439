/** Estimates how much of a node's tables and log is not live data. Reads nothing from the disk. */
import { estimateLiveBytes, estimateRangeBytes } from '@torc/storage/compaction/range-size';
import { dataBucketsOf, keyRangeOfBucket } from '@torc/storage/key';
import { sumTableMeta } from '@torc/storage/version/version';
import { TOMBSTONE_BYTES } from '@torc/node/eviction/disk-guard';
import type { TorcNode } from '@torc/node/node';
import { memberOf } from '../member.ts';

export interface StoredOverhead {
  /** Deleted, overwritten, flushed and moved values that compaction has yet to drop. */
  readonly garbageBytes: number;
  readonly tombstoneBytes: number;
  readonly hintBytes: number;
}

export function storedOverheadOf(node: TorcNode): StoredOverhead {
  const { buckets, engine } = node;
  const { runs } = engine.parts.versionSet.current;
  const tables = runs.flatMap((run) => run.tables);
  const droppedBytes = tables
    .filter(({ placed }) => placed.holes.length > 0)
    .reduce((sum, live) => sum + live.placed.meta.fileBytes - estimateLiveBytes(live), 0);
  const flushedBytes = buckets
    .map(({ db }) => db)
    .filter((db) => engine.flushMarks.has(db) || engine.keyCount(db) === 0)
    .flatMap(dataBucketsOf)
    .reduce((sum, bucket) => sum + estimateRangeBytes(runs, keyRangeOfBucket(bucket)), 0);
  return {
    garbageBytes: Math.max(engine.reclaimer.garbageBytes, droppedBytes + flushedBytes),
    tombstoneBytes: sumTableMeta(
      tables,
      ({ tombstones, fileBytes, entries }) => tombstones * Math.min(TOMBSTONE_BYTES, fileBytes / Math.max(entries, 1)),
    ),
    hintBytes: memberOf(node)?.leaders.hints.held.reduce((sum, { bytes }) => sum + bytes, 0) ?? 0,
  };
}
