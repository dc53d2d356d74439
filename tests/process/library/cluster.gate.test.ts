/** Tests an in-process cluster's guarantees while nodes are stopped, killed, restarted and partitioned. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { UNSHARDED_PARTITION_COUNT } from '@torc/ring/membership/first-topology';
import { ReplicationHost } from '@torc/ring/replication/replication-host';
import { queryObjects } from 'node:v8';
import { cluster, TorcError, UnknownOutcome, type Cluster, type ClusterOptions } from 'torc';
import type { NodeStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { until } from '@torc/testkit/until';

function has(code: TorcError['code']): (error: unknown) => boolean {
  return (error) => error instanceof TorcError && error.code === code;
}

async function withCluster(options: ClusterOptions, work: (ring: Cluster) => Promise<void>): Promise<void> {
  const ring = await cluster({ sharded: [0], ...options });
  try {
    await work(ring);
  } finally {
    await ring.close();
  }
}

describe('cluster', () => {
  it('any node can read, write, scan and delete any key', () =>
    withCluster({ nodes: 5 }, async (ring) => {
      for (let n = 0; n < 50; n += 1) await ring.node(1 + (n % 5)).store.put(`k${n}`, `v${n}`);
      for (let n = 0; n < 50; n += 1) assert.equal(String(await ring.node(5 - (n % 5)).store.get(`k${n}`)), `v${n}`);
      const { homes } = await ring.store.put('k', 'v', { level: 'all' });
      assert.equal(homes.length, 3);
      const keys = new Set<string>();
      for await (const key of ring.node(3).store.scan({ prefix: 'k' })) keys.add(String(key));
      assert.equal(keys.size, 51);
      assert.equal(await ring.node(2).store.delete('k'), true);
      assert.equal(await ring.node(4).store.get('k'), undefined);
    }));

  it('completed calls leak no promises', () =>
    withCluster({ nodes: 3 }, async (ring) => {
      const promises = (): number => queryObjects(Promise, { format: 'count' });
      const calls = async (count: number): Promise<void> => {
        for (let n = 0; n < count; n += 1) await ring.node(1 + (n % 3)).store.put(`k${n % 10}`, 'v');
      };
      await calls(50);
      const before = promises();
      await calls(1000);
      const more = promises() - before;
      assert.ok(more < 500, `${more} promises more after 1000 calls`);
    }));

  it('accepts a write right after the event loop was blocked for 1.2 s', () =>
    withCluster({ nodes: 3 }, async (ring) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1200);
      const { homes } = await ring.store.put('k', 'v');
      assert.ok(homes.length >= 2);
    }));

  it('has a leader for every partition once it has started', async (t) => {
    const { mock } = t.mock.getter(ReplicationHost.prototype, 'overview');
    await withCluster({ nodes: 3 }, (ring) => {
      const hosts = [...new Set(mock.calls.map((call) => call.this as ReplicationHost))];
      assert.equal(hosts.length, ring.nodes.length);
      for (const { overview } of hosts) assert.equal(overview.leads + overview.follows, 64 + UNSHARDED_PARTITION_COUNT);
      return Promise.resolve();
    });
  });

  it('keeps accepting writes while one node is killed, and that node serves them after its restart', () =>
    withCluster({ nodes: 3 }, async (ring) => {
      const applied: string[] = [];
      const lane = async (from: number): Promise<void> => {
        for (let n = from; n < 120; n += 4) {
          if (n === 40) await ring.node(2).kill();
          const store = ring.node(n % 2 === 0 ? 1 : 3).store;
          await store.put(`k${n}`, `v${n}`).then(
            () => applied.push(`k${n}`),
            (error: unknown) => assert.ok(error instanceof UnknownOutcome || has('unavailable')(error), String(error)),
          );
        }
      };
      await Promise.all([0, 1, 2, 3].map(lane));
      assert.equal(ring.node(2).state, 'killed');
      await assert.rejects(ring.node(2).store.get('k1'), has('closed'));
      await ring.node(2).start();
      await ring.settled();
      assert.ok(applied.length >= 100, `${applied.length} applied`);
      for (const key of applied) assert.equal(String(await ring.node(2).store.get(key)), key.replace('k', 'v'));
    }));

  it('a write pending on a killed node fails with UnknownOutcome, and can be resolved on another node', () =>
    withCluster({ nodes: 3 }, async (ring) => {
      const write = ring.node(1).store.put('k', 'v', { id: 'mine' });
      const killed = ring.node(1).kill();
      const outcome = await write.catch((error: unknown) => error);
      await killed;
      assert.ok(outcome instanceof UnknownOutcome, String(outcome));
      assert.equal(outcome.id, 'mine');
      const found = await ring.node(2).store.resolve('k', 'mine');
      const value = await ring.node(2).store.get('k');
      assert.equal(found, value === undefined ? 'not-seen' : 'applied');
    }));

  it('a graceful stop completes the pending writes of the node first', () =>
    withCluster({ nodes: 3 }, async (ring) => {
      const writes = Array.from({ length: 40 }, (_, n) => ring.node(1).store.put(`k${n}`, `v${n}`));
      const stopped = ring.node(1).stop();
      await Promise.all(writes);
      await stopped;
      await assert.rejects(ring.node(1).store.get('k1'), has('closed'));
      for (let n = 0; n < 40; n += 1) assert.equal(String(await ring.node(2).store.get(`k${n}`)), `v${n}`);
    }));

  it('data in a directory survives restarts of single nodes and of the whole cluster', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'torc-cluster-'));
    try {
      await withCluster({ nodes: 3, directory }, async (ring) => {
        await ring.store.put('k', 'v', { level: 'all' });
        await ring.node(3).stop();
        assert.equal(ring.node(3).state, 'stopped');
        await ring.node(3).start();
        await ring.node(1).kill();
        await ring.node(1).start();
        await ring.settled();
        assert.equal(String(await ring.node(1).store.get('k', { level: 'all' })), 'v');
      });
      await withCluster({ nodes: 3, directory }, async (ring) => {
        assert.equal(String(await ring.node(2).store.get('k', { level: 'all' })), 'v');
      });
    } finally {
      await rm(directory, { recursive: true });
    }
  });

  it('other nodes do not relay a cut between two nodes', () =>
    withCluster({ nodes: 3 }, async (ring) => {
      using client = await RawRespClient.connect((await ring.listen()).port);
      ring.cut([ring.node(1)], [ring.node(2)]);
      // Servers would have a relay within 1.5 s.
      await sleep(2500);
      const status = JSON.parse(replyToText(await client.command('TORC.STATUS'))) as NodeStatus;
      assert.deepEqual([status.ring?.node, status.ring?.relayedLinks], ['n1', undefined]);
    }));

  it('in a network partition, strict writes succeed on the majority side and fail on the minority side', () =>
    withCluster({ nodes: 3, timeoutMs: 4000 }, async (ring) => {
      const [one] = ring.nodes;
      assert.ok(one !== undefined);
      await ring.store.put('k', 'before', { level: 'all' });
      ring.cut([one], ring.nodes.slice(1));
      await assert.rejects(one.store.put('k', 'small', { level: 'strict' }), (error) => error instanceof TorcError);
      await ring.node(2).store.put('k', 'large', { level: 'strict' });
      ring.mend();
      await ring.settled();
      const shown = String(await one.store.get('k', { level: 'all' }));
      assert.ok(['large', 'small'].includes(shown), shown);
      assert.equal(String(await ring.node(3).store.get('k', { level: 'all' })), shown);
    }));

  it('reads and writes report their consistency as `linearizable` with a majority up, and at sloppy `eventual` without', () =>
    withCluster({ nodes: 3 }, async (ring) => {
      const { store } = ring.node(1);
      assert.equal((await store.put('met', 'met', { level: 'all', id: 'met' })).met, 'linearizable');
      assert.equal((await store.read('met', { level: 'strict' })).met, 'linearizable');
      await Promise.all([ring.node(2).kill(), ring.node(3).kill()]);
      await assert.rejects(store.read('met'), { code: /unavailable|timed-out/ });
      assert.equal((await store.put('met', 'hinted', { level: 'sloppy' })).met, 'eventual');
      const { met, values } = await store.read('met', { level: 'sloppy' });
      assert.deepEqual([met, values.map(String)], ['eventual', ['hinted']]);
    }));

  it('after a write that a session has read is rolled back, the session reads the committed value', () =>
    withCluster({ nodes: 3, timeoutMs: 30_000 }, async (ring) => {
      const session = await until('a leader is cut off with a write', 120_000, async () => {
        ring.mend();
        const { dot } = await ring.store.put('k', 'kept', { level: 'all' });
        const leader = ring.node(Number(dot[1]));
        ring.cut([leader], ring.nodes);
        await assert.rejects(leader.store.put('k', 'undone', { level: 'strict', timeoutMs: 200 }));
        const reader = leader.store.session();
        // The write may be missing here if this node had just transferred its leadership, as can happen in a new
        // cluster.
        if (String(await reader.get('k', { level: 'one' })) !== 'undone') return undefined;
        await leader.kill();
        await ring.store.get('k', { level: 'strict' });
        ring.mend();
        await leader.start();
        return reader;
      });
      await ring.settled();
      assert.equal(String(await session.get('k', { level: 'strict' })), 'kept');
    }));

  it('with a replica in each of two data centres, a write at each_quorum is readable at local_one in the other', () =>
    withCluster({ nodes: 3, dcs: ['a', 'b', 'c'], replicas: 'a=1,c=1' }, async (ring) => {
      await ring.node(1).store.put('k', 'v', { level: 'each_quorum' });
      assert.equal(String(await ring.node(3).store.get('k', { level: 'local_one' })), 'v');
      const { homes } = await ring.node(2).store.put('k', 'w', { level: 'all' });
      assert.deepEqual(homes.toSorted(), ['n1', 'n3']);
    }));

  it('an invalid node count, data centre list, node number or bucket name is rejected', async () => {
    await assert.rejects(cluster({ nodes: 0 }), has('invalid'));
    await assert.rejects(cluster({ nodes: 33 }), has('invalid'));
    await assert.rejects(cluster({ nodes: 1, dcs: [] }), has('invalid'));
    await withCluster({ nodes: 1 }, async (ring) => {
      await ring.store.put('k', 'v');
      assert.throws(() => ring.node(2), has('invalid'));
      assert.throws(() => ring.node(1).bucket('none'), has('invalid'));
    });
  });
});

it('the option replicas must be valid, and fit the nodes and their data centres', async () => {
  for (const [replicas, message] of [
    [2.5, /expected a number from 1 to 15/],
    [5, /the ring has 4 of 5/],
    ['east=2,wset=1', /data centre wset has 0 of 1/],
  ] as const)
    await assert.rejects(cluster({ nodes: 4, dcs: ['east', 'west'], replicas }), { code: 'invalid', message });
});

it('an aborted call that waits behind a long script never starts, and later calls keep their order', async () => {
  await using ring = await cluster({ nodes: 3, timeoutMs: 30_000 });
  for (const { name, store } of ring.nodes) {
    const abort = new AbortController();
    const source = "for i = 1, 5e6 do end return redis.call('RPUSH', KEYS[1], 1)";
    const [list, long] = [store.list(name), store.eval(source, { keys: [name] })];
    const aborted = assert.rejects(list.push(2, { signal: abort.signal }));
    const last = list.push(3);
    abort.abort();
    await Promise.all([long, aborted, last]);
    assert.deepEqual(await list.range(), [1, 3]);
  }
});
