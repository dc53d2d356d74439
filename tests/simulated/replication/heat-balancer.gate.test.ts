/** Tests the balancing of leaders by load, from the sampling of commands to the leadership transfers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { partitionOf, ringPositionOf } from '@torc/base/position';
import { routesToPreferredLeaders } from '@torc/control/status/readiness';
import { SimRing } from '@torc/testkit/sim-ring';

const PARTITION_BITS = 4;

test('leaders of hot partitions move to different nodes under load, and move back when the load ends', async () => {
  const cluster = await SimRing.start({ unsharded: [], partitionBits: PARTITION_BITS, hasFixedLatency: true });
  const { world } = cluster;
  for (const { running, server } of world.members) {
    const { meter } = (server ?? assert.fail()).resp.info.stats.sampler;
    running.heat.begin({ meter, loop: { share: 0, close: () => {} }, canAutoscale: false });
  }
  await world.until(() => world.members.every(({ running }) => routesToPreferredLeaders(running)));
  const partitionAt = (key: string): number =>
    partitionOf(ringPositionOf(asciiBytes(key), 0, key.length), PARTITION_BITS);
  const ledByFirst = Array.from({ length: 50 }, (_, n) => `key-${n}`).filter((key) => cluster.leader(key) === 'n1');
  const keys = [...new Map(ledByFirst.map((key) => [partitionAt(key), key])).values()].slice(0, 3);
  const leaders = (): string =>
    keys
      .map((key) => cluster.leader(key) ?? 'none')
      .toSorted()
      .join();
  assert.equal(leaders(), 'n1,n1,n1');

  // About 1,400 reads per second, for at most 30 s. Each read goes to the key's leader, as from a cluster client.
  const clients = new Map(world.members.map(({ id }) => [id, cluster.pipeline(id)]));
  for (let round = 0; round < 300 && leaders() !== 'n1,n2,n3'; round += 1) {
    for (const key of keys) {
      const replies = await clients.get(cluster.leader(key) ?? 'n1')?.(...new Array<string>(48).fill(`GET ${key}`));
      assert.deepEqual(new Set(replies), new Set([null]));
    }
    await world.pass(100);
  }
  assert.equal(leaders(), 'n1,n2,n3');
  await world.until(() => leaders() === 'n1,n1,n1', { stepMs: 500 });
});
