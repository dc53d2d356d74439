/**
 * Handling of damage where other copies exist: it is marked, durably, so that it is not forgotten; and when those
 * copies are about to bring back what was there, it is given up: then its keys are absent instead of damaged.
 *
 * To give up is not to delete. An older table's records under the same keys show through, as on a disk that went back
 * in time.
 */
import type { DamageError } from '@torc/base/errors';
import type { Engine } from '../engine.ts';
import type { KeyRange } from '../key.ts';
import type { PlacedTable } from '../manifest/edit.ts';
import { coversAll, withRange } from '../version/key-ranges.ts';

/** Marks the keys that a damaged block may hold. False when it cannot be told which those are. */
export function markDamage(engine: Engine, error: DamageError): Promise<boolean> {
  return engine.parts.compactor.markDamage(error);
}

/** All that is marked, of any table. */
export function damagedRanges(engine: Engine): readonly KeyRange[] {
  return [...engine.parts.manifest.contents.tables.values()].flatMap(({ damaged }) => damaged);
}

/**
 * Gives up what is marked in the ranges for which `isMeant` says so: in its table nothing stands there any more. Durable when
 * it settles. The number of values is not corrected: nobody knows what was there.
 */
export function giveUpDamage(engine: Engine, isMeant: (range: KeyRange) => boolean): Promise<void> {
  const { compactor, manifest, shelf, records, memtables } = engine.parts;
  return compactor.exclusively(async () => {
    const put: PlacedTable[] = [];
    const removed: number[] = [];
    for (const placed of manifest.contents.tables.values()) {
      const meant = placed.damaged.filter(isMeant);
      if (meant.length === 0) continue;
      const holes = meant.reduce<readonly KeyRange[]>((ranges, range) => withRange(ranges, range), placed.holes);
      const { firstKey, lastKey, number } = placed.meta;
      if (coversAll(holes, firstKey, lastKey)) removed.push(number);
      else put.push({ ...placed, holes, damaged: placed.damaged.filter((range) => !meant.includes(range)) });
    }
    if (put.length + removed.length === 0) return;
    await manifest.append({ put, removed });
    shelf.install(manifest.contents.tables.values());
    // It may hold what was given up: reads would find it, and walks would not.
    memtables.letKeptGo();
    records.clear();
  });
}
