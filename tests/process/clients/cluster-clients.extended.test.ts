/**
 * Tests that cluster clients send commands directly to partition leaders, which they see as the masters of their slots.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Cluster, Redis } from 'ioredis';
import { createCluster } from 'redis';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { partitionOfHashRange } from '@torc/cluster/ring/doubling';
import { InProcessRing } from '../../support/in-process-ring.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `c${i}`);

describe('cluster clients on a ring', { skip: skipUnlessTorc }, () => {
  let ring: InProcessRing;
  /** Counts the commands that the receiving node forwarded to another node. */
  let forwarded = 0;
  before(async () => {
    ring = await InProcessRing.start({ layout: 'sharded' });
    for (const { leaders } of ring.nodes) {
      leaders.interceptor = ({ rangeId }, _ended, carry) => {
        if (!leaders.leads(partitionOfHashRange(rangeId, 8) ?? 0)) forwarded += 1;
        carry();
      };
    }
  });
  after(() => ring[Symbol.asyncDispose]());

  test('each slot lists its leader as the master, and the other nodes as replicas', async () => {
    const redis = new Redis(ring.port, '127.0.0.1');
    const slots = (await redis.call('cluster', 'slots')) as [number, number, ...[string, number, string][]][];
    let next = 0;
    for (const [from, to, ...nodes] of slots) {
      assert.equal(from, next);
      next = to + 1;
      assert.equal(new Set(nodes.map(([, port]) => port)).size, 3);
      const { leaders } = ring.nodes.find(({ port }) => port === nodes[0]?.[1]) ?? assert.fail('a stranger');
      for (const slot of [from, to]) assert.ok(leaders.leads(leaders.partitionAt(0, slot * 2 ** 18) ?? -1));
    }
    assert.equal(next, 16384);
    const lines = ((await redis.call('cluster', 'nodes')) as string).trim().split('\n');
    assert.equal(lines.filter((line) => / (?:myself,)?master - .* \d+-\d+/.test(line)).length, 3);
    redis.disconnect();
  });

  test('ioredis sends commands directly to the leaders', async () => {
    const cluster = new Cluster([{ host: '127.0.0.1', port: ring.port }]);
    await Promise.all(KEYS.map((key) => cluster.set(key, '1')));
    forwarded = 0;
    assert.deepEqual(
      await Promise.all(KEYS.map((key) => cluster.incr(key))),
      KEYS.map(() => 2),
    );
    assert.deepEqual(await cluster.multi().incr('{c1}a').get('{c1}a').exec(), [
      [null, 1],
      [null, '1'],
    ]);
    assert.equal(forwarded, 0);
    cluster.disconnect();
  });

  for (const useReplicas of [false, true]) {
    test(`node-redis sends commands directly to the leaders, useReplicas: ${useReplicas}`, async () => {
      const cluster = createCluster({ rootNodes: [{ socket: { host: '127.0.0.1', port: ring.port } }], useReplicas });
      cluster.on('error', () => undefined);
      await cluster.connect();
      forwarded = 0;
      for (const key of KEYS) assert.equal(await cluster.set(key, key), 'OK');
      for (const key of KEYS) assert.equal(await cluster.get(key), key);
      assert.equal(forwarded, 0);
      cluster.destroy();
    });
  }
});
