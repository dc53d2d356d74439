/** node-redis as a cluster client with `useReplicas`: it connects, and reads what it wrote. */
import assert from 'node:assert/strict';
import { createCluster } from 'redis';

const cluster = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${process.argv[2]}` }], useReplicas: true });
await cluster.connect();
for (let n = 0; n < 60; n += 1) {
  const key = `replicas:${n}`;
  assert.equal(await cluster.set(key, String(n)), 'OK');
  assert.deepEqual(await cluster.multi().incr(key).expire(key, 600).exec(), [n + 1, 1]);
  // A follower may be a little behind.
  for (let value = null; value !== String(n + 1); value = await cluster.get(key)) {
    assert.ok(value === null || value === String(n), `${key} is ${value}`);
  }
}
await cluster.close();
console.log('done');
