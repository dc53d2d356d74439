/**
 * Estimates how many bytes a flush and a full compaction would free, by sampling the tables
 * (`jobs/garbage-sampling-job.ts`).
 *
 * Counting the obsolete bytes at write time would not be enough. A follower applies a delete without reading the
 * deleted value, so it does not know the value's size. Such counts would also be lost in a restart.
 */
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { toJobInputTable, type GarbageSamplingJob, type GarbageSamplingResult } from '../jobs/job-codec.ts';
import { EngineKey } from '../key.ts';
import type { MemtableSet } from '../memtable/memtable-set.ts';
import type { SortedRun } from '../version/version.ts';
import type { BackgroundContext } from './background-context.ts';

/** With this many samples, the standard error of an estimated fraction is at most 4.5 %. */
const SAMPLES = 128;

export interface GarbageEstimate {
  /** Size of the tables that were sampled. */
  readonly tableBytes: number;
  /** Estimated bytes of table records that are obsolete because another table has a newer version of their key. */
  readonly flushedBytes: number;
  /**
   * Estimated table bytes that flushing and compacting the memtables would free. This is the size of the table records
   * that they overwrite, minus the size of the new versions.
   */
  readonly unflushedBytes: number;
  /** Bytes read to take the samples. */
  readonly readBytes: number;
}

/**
 * Estimates the obsolete bytes in the tables by sampling them. Rejects with a `DamageError`, `DiskError` or
 * `ExecutorError` if a table cannot be read.
 */
export async function estimateTableGarbage({
  versionSet,
  control,
  manifest,
  memtables,
}: BackgroundContext): Promise<GarbageEstimate> {
  const version = versionSet.current;
  const tableBytes = version.runs.reduce((sum, run) => sum + run.bytes, 0);
  const stride = tableBytes / SAMPLES;
  const { hashKey0, hashKey1 } = manifest.contents;
  const job: GarbageSamplingJob = { runs: withOffsets(version.runs, stride), secret: { hashKey0, hashKey1 } };
  version.pin();
  try {
    const { superseded, current, readBytes } = await control.runReadOnly<GarbageSamplingResult>('sample', job);
    const freed = current.reduce((sum, { key, recordBytes }) => sum + freedShare(memtables, key, recordBytes), 0);
    return { tableBytes, flushedBytes: superseded * stride, unflushedBytes: freed * stride, readBytes };
  } finally {
    version.unpin();
  }
}

/**
 * Chooses the file offsets to sample, one every `stride` bytes across all tables. Damaged tables are skipped, because
 * compaction skips them too.
 */
function withOffsets(runs: readonly SortedRun[], stride: number): GarbageSamplingJob['runs'] {
  let next = stride / 2;
  return runs.map((run) => ({
    tables: run.tables.flatMap((live) => {
      const { meta, damaged } = live.placed;
      const offsets: number[] = [];
      for (; next < meta.fileBytes; next += stride) offsets.push(Math.floor(next));
      next -= meta.fileBytes;
      return damaged.length > 0 ? [] : [{ ...toJobInputTable(live), offsets }];
    }),
  }));
}

/**
 * Returns the fraction of a table record's size that would be freed by replacing it with its newer version from a
 * memtable, or 0 if no memtable has a newer version.
 */
function freedShare({ active, frozen }: MemtableSet, keyBytes: Uint8Array, recordBytes: number): number {
  const key = new EngineKey().pointAtEncoded(keyBytes, 0, keyBytes.length);
  for (const { memtable } of [active, ...frozen]) {
    const ref = memtable.find(key);
    if (ref === 0) continue;
    if (winningSiblingIsTombstone(memtable.bytesOf(ref), memtable.recordAt(ref))) return 1;
    return Math.max(0, 1 - memtable.recordBytes(ref) / recordBytes);
  }
  return 0;
}
