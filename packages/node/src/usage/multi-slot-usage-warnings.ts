/** Describes the recorded uses of databases (`multi-slot-usage-record.ts`) for operators. */
import { durationText } from '@torc/base/quantity-text';
import type { DatabaseMultiSlotUsage, MultiSlotCommandExample } from './multi-slot-usage-record.ts';

/** Returns one sentence for each finding. `uses` is keyed by database, and `nowMs` is the wall-clock time. */
export function multiSlotUsageWarnings(uses: ReadonlyMap<number, DatabaseMultiSlotUsage>, nowMs: number): string[] {
  const describe = (db: number, effect: string, use: MultiSlotCommandExample | null): string[] => {
    if (use === null) return [];
    const age = durationText(Math.max(0, Math.round((nowMs - use.atMs) / 1000)));
    const example = use.example && `: ${use.example}`;
    return [`database ${db} has run commands that would ${effect} if it were sharded; ${age} ago${example}`];
  };
  const warnings = [...uses].flatMap(([db, use]) => [
    ...describe(db, 'fail', use.fails),
    ...describe(db, 'be slower', use.slower ?? null),
    ...describe(db, 'not be atomic', use.losesAtomicity),
  ]);
  // These databases share one sentence, because after an upgrade there are usually many.
  const unknown = [...uses].filter(([, use]) => use.unrecordedBeforeMs !== null).map(([db]) => db);
  if (unknown.length === 0) return warnings;
  return [
    ...warnings,
    `not all uses of database ${unknown.join(', ')} were recorded, usually because its data was restored or imported, or an earlier release served it: if no program needs its keys in one partition, run torc db clear-uses ${unknown.length === 1 ? unknown[0] : 'N'}`,
  ];
}
