import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeStatus } from '../../src/status.ts';
import type { ClusterView } from '../../src/health/cluster-view.ts';
import { unshardedDatabaseWarnings, databaseSizeProblems } from '../../src/health/database-text.ts';

const GIB = 2 ** 30;

test('torc status warns when an unsharded database is larger than the free disk space', () => {
  const unsharded = [1, 30].map((gib, at) => ({ db: at + 1, bytes: gib * GIB }));
  const problemsAt = (freeBytes: number | null): string[] =>
    databaseSizeProblems('n2', { ring: { databases: { closed: [], unsharded, freeBytes } } } as unknown as NodeStatus);
  assert.deepEqual(
    [problemsAt(31 * GIB), problemsAt(null), databaseSizeProblems('n2', {} as NodeStatus)],
    [[], [], []],
  );
  assert.match(
    problemsAt(20 * GIB).join('\n'),
    /^n2 stores 30.* of the unsharded database 2, and has only 20.* free.*$/,
  );
});

test('torc status warns when an unsharded database has most of the data or load, but is not on every node', () => {
  const notesOf = (nodes: number, gib: number, perSecond: number): string => {
    const accesses = [1000, perSecond].map((rate, db) => ({ db, perSecond: rate }));
    const databases = { unsharded: [{ db: 1, bytes: gib * GIB }], accesses };
    const ring = { members: Array(nodes), classes: [{ name: 'unsharded', copies: 3 }], databases };
    const answers = new Map([['n1', { ring, engine: { tableBytes: 10 * GIB } }]]);
    return unshardedDatabaseWarnings({ ring, answers } as unknown as ClusterView).join();
  };
  assert.match(notesOf(5, 9, 0), /^the unsharded database 1 limits the ring: it has 90 % of the data, .* 3 of 5 nodes/);
  assert.match(notesOf(4, 1, 3000), /it has 75 % of the key accesses, .* torc db shard 1 /);
  assert.deepEqual([notesOf(3, 9, 3000), notesOf(5, 1, 500)], ['', '']);
});
