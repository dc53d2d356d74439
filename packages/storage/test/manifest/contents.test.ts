/** Tests how edits change a manifest's contents, and which edits are rejected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvariantError } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import { applyEdit, emptyManifestContents, salvageablePartOfEdit } from '../../src/manifest/contents.ts';
import type { ManifestContents, VersionEdit } from '../../src/manifest/edit.ts';
import { SAMPLE_EDITS, range, table } from './manifest-fixture.ts';

const EMPTY = emptyManifestContents({ hashKey0: 1, hashKey1: -2 });
const all = (edits: readonly VersionEdit[]): ManifestContents =>
  edits.reduce((sum, edit) => applyEdit(sum, edit), EMPTY);

test('applying a manifest edit returns the updated state and does not mutate the previous one', () => {
  const before = all(SAMPLE_EDITS.slice(0, 2));
  const copy = structuredClone(before);
  const after = applyEdit(before, SAMPLE_EDITS[2] as VersionEdit);
  assert.deepEqual(before, copy);
  assert.deepEqual([...after.tables.keys()], [3, 4]);
  assert.deepEqual([...after.counts], [[0, 17]]);
  assert.deepEqual([after.logFloor, after.nextTable, [...after.state]], [3, 5, [[1, 6000]]]);
  assert.deepEqual([after.hashKey0, after.hashKey1], [1, -2]);
});

test('if a manifest edit both sets a key count and increments it, the increment applies to the new count', () => {
  const edit = {
    counts: new Map([
      [0, 5],
      [1, 6],
    ]),
    countChanges: new Map([
      [1, -2],
      [2, 3],
    ]),
  };
  assert.deepEqual(
    [...applyEdit(all(SAMPLE_EDITS), edit).counts],
    [
      [0, 5],
      [1, 4],
      [2, 3],
    ],
  );
});

test('adding table 7 raises the next table number to 8, even if the same manifest edit sets it to 3', () => {
  assert.equal(applyEdit(EMPTY, { put: [table(7)], nextTable: 3 }).nextTable, 8);
});

const REFUSED: readonly (readonly [string, VersionEdit])[] = [
  ['it removes an unknown table', { removed: [1] }],
  ['it removes a table twice', { removed: [5, 5] }],
  ['it adds a table twice', { put: [table(20), table(20)] }],
  ['it adds and removes the same table', { put: [table(5)], removed: [5] }],
  ['it lowers logFloor', { logFloor: 3 }],
  ['it lowers nextTable', { nextTable: 9 }],
  ['firstKey > lastKey', { put: [{ ...table(20), meta: { ...table(20).meta, firstKey: asciiBytes('z') } }] }],
  ['dropped ranges are unsorted', { put: [table(20, { holes: [range('c', 'd'), range('a', 'b')] })] }],
  ['dropped ranges overlap', { put: [table(20, { holes: [range('a', 'c'), range('b', 'd')] })] }],
  ['a range follows an unbounded one', { put: [table(20, { holes: [range('a'), range('b', 'd')] })] }],
  ['a dropped range is empty', { put: [table(20, { holes: [range('a', 'a')] })] }],
  ['damaged ranges are unsorted', { put: [table(20, { damaged: [range('c', 'd'), range('a', 'b')] })] }],
  ['a count overflows', { counts: new Map([[1, Number.MAX_SAFE_INTEGER]]), countChanges: new Map([[1, 1]]) }],
];

for (const [what, edit] of REFUSED) {
  test(`an edit is rejected if ${what}`, () => {
    assert.throws(() => applyEdit(all(SAMPLE_EDITS), edit), InvariantError);
    assert.throws(() => applyEdit(all(SAMPLE_EDITS), edit, (detail) => new RangeError(detail)), RangeError);
  });
}

test('salvage ignores the invalid parts of a manifest edit, such as the removal of an unknown table', () => {
  const contents = all(SAMPLE_EDITS);
  const edit = { put: [table(30)], removed: [5, 77], logFloor: 1, nextTable: 2 };
  const after = applyEdit(contents, salvageablePartOfEdit(contents, edit));
  assert.deepEqual([...after.tables.keys()], [9, 30]);
  assert.deepEqual([after.logFloor, after.nextTable], [4, 31]);
});
