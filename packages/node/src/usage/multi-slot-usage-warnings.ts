/** Describes the recorded uses of databases (`multi-slot-usage-record.ts`) for operators. */
import { durationText, sizeText } from '@torc/base/quantity-text';
import { HOT_KEY_COMMANDS_PER_SECOND } from './hot-key-capacity.ts';
import type { DatabaseMultiSlotUsage, MultiSlotCommandExample } from './multi-slot-usage-record.ts';
import { PEAK_DAYS } from './usage-document.ts';
import { MAX_PEAKS } from './usage-peaks.ts';

/** A key with fewer uses in a minute, such as that of a session, is not considered shared. */
const MIN_SHARED_USES = 10;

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
    ...slowdownWarnings(db, use),
    ...excessWarnings(db, use),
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

function count(value: number): string {
  return Math.round(value).toLocaleString('en');
}

function slowdownWarnings(db: number, { slower }: DatabaseMultiSlotUsage): string[] {
  const { perMinute = 0, prefix = '' } = slower?.busiestKey ?? {};
  if (perMinute < MIN_SHARED_USES || prefix === '') return [];
  const { sharded, unsharded } = HOT_KEY_COMMANDS_PER_SECOND;
  const percent = (100 * perMinute) / (60 * sharded);
  return [
    `if database ${db} is sharded, expect commands across slots that share a key to be about ${count(unsharded / sharded)} times slower, at about ${count(sharded)} a second; at its peak, the busiest key (${prefix}) needed ${percent < 1 ? 'less than 1' : count(percent)} % of that rate`,
  ];
}

function excessWarnings(db: number, { slower, commands = [] }: DatabaseMultiSlotUsage): string[] {
  if (!slower || slower.exceeded.length === 0) return [];
  // The most frequent come first. `*` stands for the groups beyond the limits.
  const prefixes = commands
    .filter(({ effect }) => effect === 'slower')
    .map(({ keyPrefixes }) => keyPrefixes.filter((prefix) => prefix !== '*').join(' and '))
    .find((text) => text !== '');
  const mostly = prefixes === undefined ? '' : `, mostly with the keys ${prefixes}`;
  const { perMinute = slower.perMinute, prefix = '' } = slower.busiestKey ?? {};
  const rate = `${count(perMinute)} commands across slots in its busiest minute (more than ${count(MAX_PEAKS.perMinute)})`;
  const causes = {
    perMinute:
      prefix === '' ? `it ran ${rate}${mostly}` : `it ran ${rate} that used the same one of the keys ${prefix}`,
    keys: `a command across slots used more than ${count(MAX_PEAKS.keys)} keys`,
    bytes: `a command across slots used more than ${sizeText(MAX_PEAKS.bytes)}`,
  };
  return [
    `database ${db} is better left unsharded, because ${slower.exceeded.map((peak) => causes[peak]).join(', and ')}: give the keys of these commands a hash tag, or give their program a database of its own, and then run torc db clear-uses ${db}, or wait ${PEAK_DAYS + 1} days`,
  ];
}
