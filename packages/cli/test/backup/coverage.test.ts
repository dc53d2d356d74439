/** Checks the test that keeps a backup with a gap or an overlap from being completed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BackupPartition } from '@torc/server/backup/backup-partition';
import { coversKeyRangeExactly } from '../../src/backup/coverage.ts';

const share = (first: number, last: number, ...databases: number[]): BackupPartition => ({ databases, first, last });
const WHOLE = share(0, 99, 0, 1);

test('the coverage check accepts unordered key ranges that cover each database exactly once', () => {
  assert.ok(coversKeyRangeExactly([share(50, 99, 0), share(0, 99, 1), share(25, 49, 0), share(0, 24, 0)], WHOLE));
});

test('the coverage check fails if key ranges leave a gap, overlap, or exceed the key space', () => {
  const cases = {
    nothing: [],
    'no beginning': [share(1, 99, 0, 1)],
    'no end': [share(0, 98, 0, 1)],
    'a gap': [share(0, 49, 0, 1), share(51, 99, 0, 1)],
    'a missing database': [share(0, 99, 0)],
    'a share and its half': [WHOLE, share(50, 99, 0, 1)],
    'further positions': [share(0, 199, 0, 1)],
    'a further database': [share(0, 99, 0, 1, 2)],
  };
  for (const [name, pieces] of Object.entries(cases)) assert.ok(!coversKeyRangeExactly(pieces, WHOLE), name);
});
