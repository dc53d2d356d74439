/** Tests the formatting of text tables, sizes and counts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countWithNounText, renderTable, sizeText } from '../src/table.ts';

test('columns fit their widest cell, numbers are right-aligned, and lines have no trailing spaces', () => {
  assert.equal(
    renderTable([
      { NAME: 'a', N: 100, WHAT: '' },
      { NAME: 'longer', N: 2, WHAT: 'x' },
    ]),
    'NAME      N  WHAT\na       100\nlonger    2  x\n',
  );
});

test('sizes are formatted with a unit, and counts with a singular or plural noun', () => {
  assert.deepEqual([0, 1023, 1024, 1536, 200 * 1024, 5 * 1024 ** 3].map(sizeText), [
    '0 B',
    '1023 B',
    '1.0 KiB',
    '1.5 KiB',
    '200 KiB',
    '5.0 GiB',
  ]);
  assert.deepEqual(
    [0, 1, 1234].map((count) => countWithNounText(count, 'table')),
    ['no tables', '1 table', '1,234 tables'],
  );
});
