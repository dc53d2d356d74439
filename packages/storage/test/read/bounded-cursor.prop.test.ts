import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { KeyRange } from '../../src/key.ts';
import type { ArrayEntry } from './array-cursor.ts';
import { BoundedCursor } from '../../src/read/bounded-cursor.ts';
import { ALWAYS_NEEDS_DISK, allEntriesOf, cyclicDiskMisses, FlakyCursor, NEVER_NEEDS_DISK } from './flaky-cursor.ts';
import {
  anyDiskMisses,
  anyEntries,
  anyCursorCalls,
  anySeekTarget,
  compareKeys,
  checkCursorCalls,
} from './cursor-calls.ts';

/** Generates key ranges from a sorted list of bounds. The last range may have no upper bound. */
const anyRanges: fc.Arbitrary<KeyRange[]> = fc
  .tuple(fc.uniqueArray(anySeekTarget, { maxLength: 8, selector: (key) => key.join() }), fc.boolean(), fc.boolean())
  .map(([bounds, touch, open]) => {
    bounds.sort(compareKeys);
    const ranges: KeyRange[] = [];
    for (let at = 0; at < bounds.length; at += touch ? 1 : 2) {
      const [from, to] = [bounds[at] as Uint8Array, bounds[at + 1]];
      if (to !== undefined) ranges.push({ from, to });
      else if (open) ranges.push({ from });
    }
    return ranges;
  });

const anyRange: fc.Arbitrary<KeyRange> = fc
  .tuple(anySeekTarget, fc.option(anySeekTarget, { nil: undefined }))
  .map(([from, to]) => (to === undefined ? { from } : { from, to }));

function isIn(key: Uint8Array, { from, to }: KeyRange): boolean {
  return compareKeys(key, from) >= 0 && (to === undefined || compareKeys(key, to) < 0);
}

function seen(entries: readonly ArrayEntry[], range: KeyRange, holes: readonly KeyRange[]): ArrayEntry[] {
  return entries.filter(({ key }) => isIn(key, range) && !holes.some((hole) => isIn(key, hole)));
}

for (const [name, delaysFrom] of [
  ['in memory', () => NEVER_NEEDS_DISK],
  ['when some calls need a disk read', cyclicDiskMisses],
  ['when every call needs a disk read', () => ALWAYS_NEEDS_DISK],
] as const) {
  test(`a bounded cursor returns its key range minus the excluded ranges, ${name}`, async () => {
    await fc.assert(
      fc.property(
        anyEntries,
        anyRange,
        anyRanges,
        anyDiskMisses,
        anyCursorCalls,
        (entries, range, holes, numbers, program) => {
          const inner = new FlakyCursor(entries, delaysFrom(numbers));
          checkCursorCalls(new BoundedCursor(inner, range, holes), seen(entries, range, holes), program);
        },
      ),
      { numRuns: 1500, seed: 7 },
    );
  });
}

test('a bounded cursor seeks past an excluded range instead of stepping through it', () => {
  const entries = Array.from({ length: 1000 }, (_, n) => ({
    key: Uint8Array.of(n >>> 8, n),
    record: new Uint8Array(40),
  }));
  const inner = new FlakyCursor(entries, NEVER_NEEDS_DISK);
  const hole = { from: Uint8Array.of(0, 2), to: Uint8Array.of(3, 0) };
  const cursor = new BoundedCursor(inner, { from: new Uint8Array(0), to: Uint8Array.of(3, 2) }, [hole]);
  assert.deepEqual(
    allEntriesOf(cursor).map(({ key }) => [...key]),
    [
      [0, 0],
      [0, 1],
      [3, 0],
      [3, 1],
    ],
  );
  assert.ok(inner.calls <= 6, `${inner.calls} calls`);
});
