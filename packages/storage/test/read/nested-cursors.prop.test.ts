/**
 * Tests cursors nested as in a real read: a bounded cursor over a merge of sorted runs, whose tables have dropped key
 * ranges.
 */
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { ArrayEntry } from './array-cursor.ts';
import { BoundedCursor } from '../../src/read/bounded-cursor.ts';
import { MergeCursor } from '../../src/read/merge-cursor.ts';
import type { Cursor } from '../../src/cursor.ts';
import { SortedRunCursor, type SortedRunTable } from '../../src/read/sorted-run-cursor.ts';
import { ALWAYS_NEEDS_DISK, cyclicDiskMisses, FlakyCursor, type DiskMissSchedule } from './flaky-cursor.ts';
import {
  anyDiskMisses,
  anyEntries,
  anyCursorCalls,
  compareKeys,
  mergeModel,
  KEYS,
  checkCursorCalls,
} from './cursor-calls.ts';

type OpenableTable = SortedRunTable & { open(): Cursor };

const openTable = (table: OpenableTable): Cursor => table.open();

const FROM = KEYS[1] as Uint8Array;
const TO = KEYS[11] as Uint8Array;

/** Builds a sorted run of tables with up to three entries each. A dropped key range hides each table's second entry. */
function runOf(
  entries: readonly ArrayEntry[],
  delays: DiskMissSchedule,
): { tables: OpenableTable[]; seen: ArrayEntry[] } {
  const tables: OpenableTable[] = [];
  const seen: ArrayEntry[] = [];
  for (let at = 0; at < entries.length; at += 3) {
    const [first, hidden, last] = entries.slice(at, at + 3);
    const of = [first, hidden, last].filter((entry) => entry !== undefined);
    const end = of.at(-1) as ArrayEntry;
    const holes = hidden === undefined ? [] : [{ from: hidden.key, to: Uint8Array.of(...hidden.key, 0) }];
    tables.push({
      firstKey: (first as ArrayEntry).key,
      lastKey: end.key,
      open: () => new BoundedCursor(new FlakyCursor(of, delays), { from: new Uint8Array(0) }, holes),
    });
    seen.push(...of.filter((entry) => entry !== hidden));
  }
  return { tables, seen };
}

for (const [name, delaysFrom] of [
  ['when some calls need a disk read', cyclicDiskMisses],
  ['when every call needs a disk read', () => ALWAYS_NEEDS_DISK],
] as const) {
  test(`a range-limited merge cursor over sorted runs with deleted ranges matches a reference model, ${name}`, async () => {
    const anySources = fc.array(anyEntries, { maxLength: 4 });
    await fc.assert(
      fc.property(anySources, anyDiskMisses, anyCursorCalls, (sources, numbers, program) => {
        const runs = sources.map((entries) => runOf(entries, delaysFrom(numbers)));
        const merged = new MergeCursor(runs.map(({ tables }) => new SortedRunCursor(tables, openTable)));
        const expected = mergeModel(runs.map(({ seen }) => seen)).filter(
          ({ key }) => compareKeys(key, FROM) >= 0 && compareKeys(key, TO) < 0,
        );
        checkCursorCalls(new BoundedCursor(merged, { from: FROM, to: TO }, []), expected, program);
      }),
      { numRuns: 600, seed: 7 },
    );
  });
}
