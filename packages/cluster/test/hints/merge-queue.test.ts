/** Tests the order in which a leader merges the hints of several holders. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { MergeQueue } from '../../src/hints/merge-queue.ts';

it('holders take turns, and a duplicate does not use up a turn', () => {
  const queue = new MergeQueue();
  for (const node of [1, 2]) {
    for (const count of [1, 2, 3, 4])
      queue.add(node, { id: { node, boot: 1, count }, partition: 0, stamp: 1, changes: new Uint8Array(0) });
  }
  const merged: string[] = [];
  while (!queue.isEmpty) {
    queue.mergeNext((holder, { id }) => {
      const isDuplicate = holder === 2 && id.count <= 2;
      if (!isDuplicate) merged.push(`${holder}.${id.count}`);
      return !isDuplicate;
    });
  }
  assert.deepEqual(merged, ['1.1', '2.3', '1.2', '2.4', '1.3', '1.4']);
});
