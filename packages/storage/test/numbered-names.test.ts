/** Tests numbered file names: they sort in numeric order, and similar but invalid names are ignored. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logSegmentFileName, logSegmentNumbers, manifestNumbers } from '../src/commit-log/names.ts';
import { numberedName, parseNumberedNames } from '../src/numbered-names.ts';
import { tableName, tableNumbers } from '../src/sstable/names.ts';

test('numbered file names parse back in ascending order, separately for each prefix', () => {
  const numbers = [1, 2, 9, 10, 4_294_967_296, 9_999_999_999];
  const names = numbers.flatMap((number) => [logSegmentFileName(number), tableName(number)]).toReversed();
  assert.deepEqual(logSegmentNumbers(names), numbers);
  assert.deepEqual(tableNumbers(names), numbers);
  assert.deepEqual(manifestNumbers(names), []);
  assert.deepEqual(names.filter((name) => name.startsWith('log-')).sort(), numbers.map(logSegmentFileName));
});

test('a name is recognized only if it is exactly the prefix and a positive ten-digit number', () => {
  const strange = [
    'log-0000000000',
    'log-000000001',
    'log-00000000001',
    'log-0000000001.tmp',
    'salvaged-log-0000000001',
    'LOG-0000000001',
    'log-0x00000001',
    'log-1e00000000',
    'log-+000000001',
    'log-        01',
    'log-',
  ];
  assert.deepEqual(parseNumberedNames('log-', [...strange, numberedName('log-', 7)]), [7]);
});
