import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { InvariantError } from '@torc/base/assert';
import { AT_ENTRY, NEEDS_DISK } from '../../src/cursor.ts';
import { MergeCursor } from '../../src/read/merge-cursor.ts';
import { ALWAYS, type Delays, delaysOf, entryAt, FlakyCursor, NEVER, settled } from './flaky-cursor.ts';
import { anyDelays, anyEntries, anyProgram, KEYS, mergeModel, runProgram } from './programs.ts';

const anySources = fc.array(anyEntries, { maxLength: 6 });

/** Runs generated programs against the model. Throws when they do not agree. */
function agree(numRuns: number, delaysFrom: (numbers: number[]) => Delays): void {
  fc.assert(
    fc.property(anySources, anyDelays, anyProgram, (sources, numbers, program) => {
      const delays = delaysFrom(numbers);
      const cursors = sources.map((entries) => new FlakyCursor(entries, delays));
      runProgram(new MergeCursor(cursors), mergeModel(sources), program);
    }),
    { numRuns, seed: 7 },
  );
}

test('a merge cursor shows the newest entry of each key, whatever is asked', () => agree(1500, () => NEVER));

test('no answer "needs disk", wherever it falls, loses or repeats an entry', () => agree(2500, delaysOf));

test('a call gets further each time even if no block is kept', () => agree(800, () => ALWAYS));

test('one source behind the others is not asked until the walk gets there', () => {
  const entry = (at: number) => ({ key: KEYS[at] as Uint8Array, record: new Uint8Array(40) });
  const near = new FlakyCursor([0, 1, 2, 3, 4, 5].map(entry), NEVER);
  const far = new FlakyCursor([12].map(entry), NEVER);
  const cursor = new MergeCursor([near, far]);
  cursor.seek(new Uint8Array(0), 0, 0);
  for (let i = 0; i < 5; i += 1) assert.equal(cursor.next(), AT_ENTRY);
  assert.equal(far.calls, 1);
});

test('a step in the middle of a seek is refused, a seek is not', () => {
  const entries = KEYS.map((key) => ({ key, record: new Uint8Array(40) }));
  const cursor = new MergeCursor([new FlakyCursor(entries, ALWAYS)]);
  const [first, second] = KEYS as [Uint8Array, Uint8Array];
  assert.equal(cursor.seek(second, 0, second.length), NEEDS_DISK);
  assert.throws(() => cursor.next(), InvariantError);
  assert.equal(
    settled(cursor, () => cursor.seek(first, 0, first.length)),
    AT_ENTRY,
  );
  assert.deepEqual(entryAt(cursor).key, first);
});
