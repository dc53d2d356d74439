/**
 * Tests the allow-list: an entry suppresses the finding that it names, and is reported if it is stale or has no reason.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { withoutDeclined } from './advice.ts';
import type { Allowed } from './allow.ts';

const finding = { path: 'a.ts', line: 1, rule: 'file-length', message: 'long', subject: 'file' };
const entry: Allowed = {
  rule: 'file-length',
  path: 'a.ts',
  subject: 'file',
  reason: 'one table, and half of it would be no table',
};

it('an allow-list entry suppresses the finding that it names', () => {
  assert.deepEqual(withoutDeclined([finding], [entry]), []);
});

it('an allow-list entry does not suppress findings in other files', () => {
  const other = { ...finding, path: 'b.ts' };
  assert.deepEqual(withoutDeclined([finding, other], [entry]), [other]);
});

it('an allow-list entry that matches no finding is reported', () => {
  assert.match(withoutDeclined([], [entry])[0]?.message ?? '', /not needed any more/);
});

it('an allow-list entry without an adequate reason is reported', () => {
  assert.match(withoutDeclined([finding], [{ ...entry, reason: 'long' }])[0]?.message ?? '', /needs a reason/);
});
