/** Describes the recorded uses of databases (`multi-slot-usage-record.ts`) for operators. */
import { durationText } from '@torc/base/quantity-text';
import type { DatabaseMultiSlotUsage, MultiSlotUsageKind } from './multi-slot-usage-record.ts';

const FINDINGS = [
  { kind: 'fails', field: 'fails', effect: 'fail' },
  { kind: 'slower', field: 'slower', effect: 'be slower' },
  { kind: 'loses-atomicity', field: 'losesAtomicity', effect: 'not be atomic' },
] as const satisfies readonly { kind: MultiSlotUsageKind; field: keyof DatabaseMultiSlotUsage; effect: string }[];

/** Returns one sentence for each finding. `uses` is keyed by database, and `nowMs` is the wall-clock time. */
export function multiSlotUsageWarnings(uses: ReadonlyMap<number, DatabaseMultiSlotUsage>, nowMs: number): string[] {
  const warnings = [...uses].flatMap(([db, use]) =>
    FINDINGS.flatMap(({ kind, field, effect }) => {
      const latest = use[field];
      if (!latest) return [];
      const age = durationText(Math.max(0, Math.round((nowMs - latest.atMs) / 1000)));
      // A record without keys has no example, but still names the commands.
      const command = use.commands.find((one) => one.effect === kind)?.command;
      const detail = latest.example === '' ? command && `, mostly ${command}` : `: ${latest.example}`;
      return `database ${db} has run commands that would ${effect} if it were sharded; ${age} ago${detail ?? ''}`;
    }),
  );
  // These databases share one sentence, because after an upgrade there are usually many.
  const unknown = [...uses].filter(([, use]) => use.unrecordedBeforeMs !== null).map(([db]) => db);
  if (unknown.length === 0) return warnings;
  return [
    ...warnings,
    `not all uses of database ${unknown.join(', ')} were recorded, usually because its data was restored or imported, or an earlier release served it: if no program needs its keys in one partition, run torc db clear-uses ${unknown.length === 1 ? unknown[0] : 'N'}`,
  ];
}
