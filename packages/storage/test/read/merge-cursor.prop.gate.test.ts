import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { InvariantError } from '@torc/base/assert';
import { CURSOR_AT_ENTRY, CURSOR_NEEDS_DISK_READ } from '../../src/cursor.ts';
import { MergeCursor } from '../../src/read/merge-cursor.ts';
import {
  ALWAYS_NEEDS_DISK,
  type DiskMissSchedule,
  cyclicDiskMisses,
  entryAt,
  FlakyCursor,
  NEVER_NEEDS_DISK,
  retryWithBlocks,
} from './flaky-cursor.ts';
import { anyDiskMisses, anyEntries, anyCursorCalls, KEYS, mergeModel, checkCursorCalls } from './cursor-calls.ts';

const anySources = fc.array(anyEntries, { maxLength: 6 });

/** Runs generated programs against the model. Throws when they do not agree. */
function agree(numRuns: number, delaysFrom: (numbers: number[]) => DiskMissSchedule): Promise<void> {
  return fc.assert(
    fc.property(anySources, anyDiskMisses, anyCursorCalls, (sources, numbers, program) => {
      const delays = delaysFrom(numbers);
      const cursors = sources.map((entries) => new FlakyCursor(entries, delays));
      checkCursorCalls(new MergeCursor(cursors), mergeModel(sources), program);
    }),
    { numRuns, seed: 7 },
  );
}

test('a merge cursor returns the newest entry of each key for any sequence of seeks and steps', () =>
  agree(1500, () => NEVER_NEEDS_DISK));

test('a merge cursor that pauses for a disk read at any point neither loses nor repeats an entry', () =>
  agree(2500, cyclicDiskMisses));

test('a merge cursor makes progress even if every source call needs a disk read', () =>
  agree(800, () => ALWAYS_NEEDS_DISK));

test('a merge cursor does not advance an input until the merge reaches the current key of that input', () => {
  const entry = (at: number) => ({ key: KEYS[at] as Uint8Array, record: new Uint8Array(40) });
  const near = new FlakyCursor([0, 1, 2, 3, 4, 5].map(entry), NEVER_NEEDS_DISK);
  const far = new FlakyCursor([12].map(entry), NEVER_NEEDS_DISK);
  const cursor = new MergeCursor([near, far]);
  cursor.seek(new Uint8Array(0), 0, 0);
  for (let i = 0; i < 5; i += 1) assert.equal(cursor.next(), CURSOR_AT_ENTRY);
  assert.equal(far.calls, 1);
});

test('while a seek is waiting for a disk read, next() throws but a new seek is allowed', () => {
  const entries = KEYS.map((key) => ({ key, record: new Uint8Array(40) }));
  const cursor = new MergeCursor([new FlakyCursor(entries, ALWAYS_NEEDS_DISK)]);
  const [first, second] = KEYS as [Uint8Array, Uint8Array];
  assert.equal(cursor.seek(second, 0, second.length), CURSOR_NEEDS_DISK_READ);
  assert.throws(() => cursor.next(), InvariantError);
  assert.equal(
    retryWithBlocks(cursor, () => cursor.seek(first, 0, first.length)),
    CURSOR_AT_ENTRY,
  );
  assert.deepEqual(entryAt(cursor).key, first);
});
