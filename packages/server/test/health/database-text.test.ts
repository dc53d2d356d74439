import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Status } from '../../src/status.ts';
import { outgrowingProblems } from '../../src/health/database-text.ts';

const GIB = 2 ** 30;

test('torc status warns when an unsharded database is larger than the free disk space', () => {
  const unsharded = [1, 30].map((gib, at) => ({ db: at + 1, bytes: gib * GIB }));
  const problemsAt = (freeBytes: number | null): string[] =>
    outgrowingProblems('n2', { ring: { databases: { closed: [], unsharded, freeBytes } } } as unknown as Status);
  assert.deepEqual([problemsAt(31 * GIB), problemsAt(null), outgrowingProblems('n2', {} as Status)], [[], [], []]);
  assert.match(
    problemsAt(20 * GIB).join('\n'),
    /^n2 stores 30.* of the unsharded database 2, and has only 20.* free.*$/,
  );
});
