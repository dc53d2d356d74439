/**
 * Handles corrupt table blocks. The damaged key range is first marked durably in the manifest. Just before it is
 * repaired from another replica, or once its records are garbage, the range is discarded from the table, after which
 * reads no longer fail with damage.
 *
 * Discarding is not deleting: records of the same keys in older tables become visible again, as if the disk had been
 * rolled back.
 */
import type { DamageError } from '@torc/base/errors';
import type { Engine } from '../engine.ts';
import { isRowBucket, type KeyRange, readBucketFromKeyPrefix } from '../key.ts';
import type { ManifestTable } from '../manifest/edit.ts';
import { coversKeyInterval, coversRange, subtractRanges, unionWithRange } from '../version/key-ranges.ts';
import { STATE_INDEX_ROWS_IN_DOUBT } from '../state-variable-ids.ts';

/**
 * Records in the manifest that the key range of a corrupt table block is damaged. Returns false if the range is unknown
 * or was already recorded.
 */
export function markKeyRangeDamaged(engine: Engine, error: DamageError): Promise<boolean> {
  return engine.parts.compactor.markDamage(error);
}

/** Returns the ranges marked as damaged in all tables. */
export function damagedRanges(engine: Engine): readonly KeyRange[] {
  return [...engine.parts.manifest.contents.tables.values()].flatMap(({ damaged }) => damaged);
}

/**
 * Discards the damaged key ranges that `isSelected` selects. Each range is added to its table's `holes`, the ranges
 * that reads of the table ignore. Resolves once that is durable. The counts of live keys are not corrected, because the
 * lost contents are unknown.
 */
export async function discardDamagedRanges(engine: Engine, isSelected: (range: KeyRange) => boolean): Promise<void> {
  await discard(engine, true, ({ damaged }) => damaged.filter(isSelected));
}

/**
 * Like `discardDamagedRanges`, for the parts of damaged ranges that lie within `garbage`, whose records nothing needs
 * any more. Resolves to whether there were any.
 */
export function discardDamagedRangesWithin(engine: Engine, garbage: KeyRange): Promise<boolean> {
  const elsewhere = subtractRanges([garbage], { from: new Uint8Array(0) });
  return discard(engine, isRowBucket(readBucketFromKeyPrefix(garbage.from, 0)), ({ damaged, holes }) =>
    damaged.flatMap((range) => subtractRanges(elsewhere, range)).filter((part) => !coversRange(holes, part)),
  );
}

/**
 * Adds the ranges that `select` returns to each table's holes. A mark of damage ends once holes cover it. With
 * `affectsRows`, the rows of search indexes may afterwards differ from their documents.
 */
function discard(
  engine: Engine,
  affectsRows: boolean,
  select: (placed: ManifestTable) => readonly KeyRange[],
): Promise<boolean> {
  const { compactor, manifest, versionSet, records, memtables } = engine.parts;
  const doubtRows = (): void => {
    const hasRows = [...engine.parts.counts.all()].some(([bucket, count]) => isRowBucket(bucket) && count !== 0);
    if (affectsRows && hasRows) engine.setState(STATE_INDEX_ROWS_IN_DOUBT, 1);
  };
  return compactor.exclusively(async () => {
    const put: ManifestTable[] = [];
    const removed: number[] = [];
    for (const placed of manifest.contents.tables.values()) {
      const meant = select(placed);
      if (meant.length === 0) continue;
      const holes = meant.reduce<readonly KeyRange[]>((ranges, range) => unionWithRange(ranges, range), placed.holes);
      const { firstKey, lastKey, number } = placed.meta;
      if (coversKeyInterval(holes, firstKey, lastKey)) removed.push(number);
      else put.push({ ...placed, holes, damaged: placed.damaged.filter((range) => !coversRange(holes, range)) });
    }
    if (put.length + removed.length === 0) return false;
    doubtRows();
    await manifest.append({ put, removed });
    versionSet.install(manifest.contents.tables.values());
    // Drop the last flushed memtable, which is kept as a read cache. It may hold discarded keys, which point reads
    // would then find although scans would not.
    memtables.releaseLastFlushed();
    records.clear();
    engine.parts.slotCounts.forgetAll();
    engine.parts.deletedRanges.clear();
    engine.parts.keyIndex.wake();
    engine.flushMarks.reloadPending();
    // The node may have acted on the first note already.
    doubtRows();
    engine.parts.termIndex.listener?.replaced();
    return true;
  });
}
