import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { ArrayEntry } from './array-cursor.ts';
import { CURSOR_AT_END, CURSOR_AT_ENTRY } from '../../src/cursor.ts';
import type { Cursor } from '../../src/cursor.ts';
import { SortedRunCursor, type SortedRunTable } from '../../src/read/sorted-run-cursor.ts';
import {
  ALWAYS_NEEDS_DISK,
  cyclicDiskMisses,
  FlakyCursor,
  NEVER_NEEDS_DISK,
  type DiskMissSchedule,
} from './flaky-cursor.ts';
import { anyDiskMisses, anyEntries, anyCursorCalls, KEYS, checkCursorCalls } from './cursor-calls.ts';

type OpenableTable = SortedRunTable & { open(): Cursor };

const openTable = (table: OpenableTable): Cursor => table.open();

interface Shape {
  /** The number of entries in each table. */
  readonly lengths: readonly number[];
  /** Entries that are included in a table's key bounds, but that its cursor does not return. */
  readonly hidden: readonly number[];
}

const anyShape: fc.Arbitrary<Shape> = fc.record({
  lengths: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 10, maxLength: 10 }),
  hidden: fc.array(fc.nat({ max: 9 }), { maxLength: 5 }),
});

function tablesOf(entries: readonly ArrayEntry[], shape: Shape, delays: DiskMissSchedule): OpenableTable[] {
  const tables: OpenableTable[] = [];
  for (let at = 0, table = 0; at < entries.length; table += 1) {
    const of = entries.slice(at, at + (shape.lengths[table] as number));
    const shown = of.filter((entry) => !shape.hidden.includes(entries.indexOf(entry)));
    tables.push({
      firstKey: (of[0] as ArrayEntry).key,
      lastKey: (of.at(-1) as ArrayEntry).key,
      open: () => new FlakyCursor(shown, delays),
    });
    at += of.length;
  }
  return tables;
}

for (const [name, delaysFrom] of [
  ['in memory', () => NEVER_NEEDS_DISK],
  ['when some calls need a disk read', cyclicDiskMisses],
  ['when every call needs a disk read', () => ALWAYS_NEEDS_DISK],
] as const) {
  test(`a run cursor returns the entries of its tables as one sequence, ${name}`, async () => {
    await fc.assert(
      fc.property(anyEntries, anyShape, anyDiskMisses, anyCursorCalls, (entries, shape, numbers, program) => {
        const expected = entries.filter((_, at) => !shape.hidden.includes(at));
        checkCursorCalls(
          new SortedRunCursor(tablesOf(entries, shape, delaysFrom(numbers)), openTable),
          expected,
          program,
        );
      }),
      { numRuns: 1000, seed: 7 },
    );
  });
}

test('a run cursor opens each table once, when it reaches that table', () => {
  let opened = 0;
  const tables = KEYS.map((key) => ({
    firstKey: key,
    lastKey: key,
    open: () => {
      opened += 1;
      return new FlakyCursor([{ key, record: new Uint8Array(40) }], NEVER_NEEDS_DISK);
    },
  }));
  const cursor = new SortedRunCursor(tables, openTable);
  assert.equal(opened, 0);
  const third = KEYS[2] as Uint8Array;
  assert.equal(cursor.seek(third, 0, third.length), CURSOR_AT_ENTRY);
  assert.equal(opened, 1);
  assert.equal(cursor.next(), CURSOR_AT_ENTRY);
  assert.equal(opened, 2);
  assert.equal(cursor.seek(Uint8Array.of(0xff), 0, 1), CURSOR_AT_END);
  assert.equal(opened, 2);
});

test('a cursor over a sorted run returns no entry before its first seek', () => {
  const cursor = new SortedRunCursor(tablesOf([], { lengths: [], hidden: [] }, NEVER_NEEDS_DISK), openTable);
  assert.deepEqual([cursor.next(), cursor.keyEnd], [CURSOR_AT_END, 0]);
});
