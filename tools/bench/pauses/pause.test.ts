import assert from 'node:assert/strict';
import { test } from 'node:test';
import { summarise } from './pause.ts';

test('time spent waiting for a CPU or the disk is excluded from event-loop stall and GC durations', () => {
  const { stalls, ...collections } = summarise([
    { kind: 'stall', atMs: 100, ms: 90, ranMs: 8, processorMs: 50, diskMs: 30 },
    { kind: 'stall', atMs: 300, ms: 25, ranMs: 25, processorMs: 0, diskMs: 0 },
    { kind: 'collection', atMs: 50, ms: 1 },
    { kind: 'collection', atMs: 110, ms: 55 },
    { kind: 'collection', atMs: 200, ms: 2 },
    { kind: 'collection', atMs: 301, ms: 3 },
    { kind: 'collection', atMs: 310, ms: 4 },
  ]);
  assert.deepEqual(collections, { collections: 5, longestCollectionMs: 55, longestOwnCollectionMs: 10 });
  assert.deepEqual(
    stalls.map(({ ownMs }) => ownMs),
    [25, 10],
  );
  assert.deepEqual(
    stalls.map(({ collectingMs }) => collectingMs),
    [7, 55],
  );
});
