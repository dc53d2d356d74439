/**
 * Tests the allow-list: an entry suppresses the finding that it names, and is reported if it is stale or has no reason.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { applyAllowList } from './apply-allow-list.ts';
import type { AllowListEntry } from './allow.ts';

const finding = { path: 'a.ts', line: 1, rule: 'file-length', message: 'long', subject: 'file' };
const entry: AllowListEntry = {
  rule: 'file-length',
  path: 'a.ts',
  subject: 'file',
  reason: 'one table, and half of it would be no table',
};

it('an allow-list entry suppresses the finding that it names', () => {
  assert.deepEqual(applyAllowList([finding], [entry]), []);
});

it('an allow-list entry does not suppress findings in other files', () => {
  const other = { ...finding, path: 'b.ts' };
  assert.deepEqual(applyAllowList([finding, other], [entry]), [other]);
});

it('an allow-list entry that matches no finding is reported', () => {
  assert.match(applyAllowList([], [entry])[0]?.message ?? '', /not needed any more/);
});

it('an allow-list entry without an adequate reason is reported', () => {
  assert.match(applyAllowList([finding], [{ ...entry, reason: 'long' }])[0]?.message ?? '', /needs a reason/);
});
