import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runReplicaRebuildWorkload } from '@torc/sim/workloads/replica-rebuild';

test('an empty replica is rebuilt from table files under writes, without a Merkle tree comparison', async () => {
  const { reached, violations } = await runReplicaRebuildWorkload({ seed: 1 });
  assert.deepEqual(violations, []);
  assert.equal(reached.get('range-imported'), 8, 'two buckets of four partitions');
  assert.equal(reached.get('trees: a copy has only what differs'), undefined);
});

test('a rebuild from table files completes after crashes of the sender or the receiver', async () => {
  for (const seed of [1, 2, 3]) {
    const { reached, violations } = await runReplicaRebuildWorkload({ seed, crashes: 3 });
    assert.deepEqual(violations, [], `seed ${seed}`);
    assert.ok(reached.has('range-imported'), `seed ${seed}`);
  }
});
