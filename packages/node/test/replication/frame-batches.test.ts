/** A reader waits for the frame that has what it saw, and for nothing that is committed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FrameBatches } from '../../src/replication/frame-batches.ts';

test('a record waits for the last frame with anything that was written up to its batch', () => {
  const frames = new FrameBatches(10);
  assert.equal(frames.agreedBatch, 10);
  frames.wrote(11, 5);
  frames.wrote(11, 6);
  frames.wrote(13, 7);
  assert.deepEqual(
    [10, 11, 12, 13].map((batch) => frames.frameOf(batch)),
    [0, 6, 6, 7],
  );
  frames.durable(13);
  assert.equal(frames.agreedBatch, 10, 'this disk alone is no majority');
  frames.committed(5);
  assert.equal(frames.agreedBatch, 10, 'a part of the batch is not committed');
  frames.committed(6);
  assert.equal(frames.agreedBatch, 12);
  frames.committed(7);
  assert.equal(frames.agreedBatch, 13);
  frames.durable(14);
  assert.equal(frames.agreedBatch, 14);
});
