/** Tests that a reader waits for the append that carries the data it read, and never for a committed one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogBatchToReplicationAppendMap } from '../../src/replication/log-batch-to-replication-append-map.ts';

test('a commit log batch counts as replicated only when every append that carries it is committed', () => {
  const appends = new LogBatchToReplicationAppendMap(10);
  assert.equal(appends.agreedBatch, 10);
  appends.wrote(11, 5);
  appends.wrote(11, 6);
  appends.wrote(13, 7);
  assert.deepEqual(
    [10, 11, 12, 13].map((batch) => appends.appendOf(batch)),
    [0, 6, 6, 7],
  );
  appends.durable(13);
  assert.equal(appends.agreedBatch, 10, 'this disk alone is no majority');
  appends.committed(5);
  assert.equal(appends.agreedBatch, 10, 'a part of the batch is not committed');
  appends.committed(6);
  assert.equal(appends.agreedBatch, 12);
  appends.committed(7);
  assert.equal(appends.agreedBatch, 13);
  appends.durable(14);
  assert.equal(appends.agreedBatch, 14);
});
