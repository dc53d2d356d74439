/** Tests the counters of messages and syncs, using a load whose cost is known. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { measureWriteCost } from '@torc/sim/cluster/write-cost';

const RING = buildInitialTopology({
  members: ['a', 'b', 'c'].map((id) => ({ id, host: id, rack: 'r', dc: 'd', weight: 100 })),
  partitionBits: 4,
  classes: [{ name: 'main', replicaCount: 3, replicaCountByDc: [] }],
  buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
});

test('a SET costs at most two appends, two acknowledgements and three syncs, and a pipeline shares them', async () => {
  const single = await measureWriteCost(RING, { connectionsPerNode: 1, pipeline: 1, samples: 60 }, 1);
  assert.ok(single.messagesPerSet > 1 && single.messagesPerSet < 4.5, `${single.messagesPerSet} messages`);
  assert.ok(single.syncsPerSet > 1 && single.syncsPerSet < 3.5, `${single.syncsPerSet} syncs`);
  const batched = await measureWriteCost(RING, { connectionsPerNode: 1, pipeline: 16, samples: 60 }, 1);
  assert.ok(batched.messagesPerSet < single.messagesPerSet / 8);
  assert.ok(batched.syncsPerSet < single.syncsPerSet / 8);
});
