import assert from 'node:assert/strict';
import { test } from 'node:test';
import { databaseListText, parseDatabaseList } from '../../src/settings/database-list.ts';

test('a list of databases is normalized to sorted, merged ranges', () => {
  const canonical = (text: string): string => databaseListText(parseDatabaseList(text));
  assert.deepEqual(['1-15', ' 6, 4 - 5 ,1,5', '0', 'None'].map(canonical), ['1-15', '1,4-6', '0', 'none']);
});

test('the error for an invalid database list names the invalid part', () => {
  for (const part of ['16', '3-2', '1-16', '', 'db1', '-1'])
    assert.throws(() => parseDatabaseList(`1,${part}`), { message: new RegExp(`^invalid databases "${part}": use`) });
});
