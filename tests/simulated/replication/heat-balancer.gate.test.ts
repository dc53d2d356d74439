/** Tests the balancing of leaders by load, from the sampling of commands to the leadership transfers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { partitionOf, ringPositionOf } from '@torc/base/position';
import { routesToPreferredLeaders } from '@torc/control/status/readiness';
import { SimRing } from '@torc/testkit/sim-ring';

const PARTITION_BITS = 4;

/** Returns a ring, three keys of different partitions that n1 leads, and a function that names their leaders. */
async function start(): Promise<{ cluster: SimRing; keys: string[]; leaders: () => string }> {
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
  return { cluster, keys, leaders };
}

test('leaders of hot partitions move to different nodes under load, and move back when the load ends', async () => {
  const { cluster, keys, leaders } = await start();
  const { world } = cluster;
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

test('a single burst moves no leader, although two rounds measure it', async () => {
  const { cluster, keys, leaders } = await start();
  const ask = cluster.pipeline('n1');
  // The burst falls into the start of a window of the meter, which began with the node.
  await cluster.world.pass(5000 - (cluster.world.scheduler.nowMs() % 5000) + 20);
  for (const key of keys) await ask(...new Array<string>(5000).fill(`GET ${key}`));
  for (let second = 0; second < 15; second += 1) {
    await cluster.world.pass(1000);
    assert.equal(leaders(), 'n1,n1,n1');
  }
});
