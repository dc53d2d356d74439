/** At the default level `one`, a client of a lagging replica must not lose an update. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Store } from '@torc/client/api/store';
import { connectOnPlatform } from '@torc/client/connect';
import { simPlatform } from '@torc/testkit/clients/sim-platform';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

/** Shorter than the time after which a command stops waiting for the leader. */
const LAG_MS = 200;

interface LaggingReplica {
  readonly ring: SimRing;
  readonly follower: string;
  /** Connected only to the follower. */
  readonly store: Store;
}

/** Raises a string and a hash field from 100 to 150. A follower misses this for `LAG_MS`. */
async function startLaggingReplica(options: SimRingOptions): Promise<LaggingReplica> {
  const ring = await SimRing.start({ ...options, hasFixedLatency: true, levels: { read: 'one', write: 'one' } });
  const leader = ring.leader('a') as string;
  const follower = ring.replicas('a').findLast((id) => id !== leader) as string;
  const store = await connectTo(ring, follower);
  await ring.pipeline(leader)('TORC.LEVEL WRITE all', 'SET a 100', 'HSET {a}hash f 100');
  const cut = ring.cutOff(follower);
  await ring.pipeline(leader)('INCRBY a 50', 'HINCRBY {a}hash f 50');
  assert.deepEqual(await ring.pipeline(follower)('GET a', 'HGET {a}hash f'), ['100', '100']);
  ring.world.clock.setTimer(LAG_MS, () => cut.heal());
  return { ring, follower, store };
}

function connectTo(ring: SimRing, id: string): Promise<Store> {
  return ring.world.settle(connectOnPlatform(simPlatform(ring), { nodes: [`${id}:7379`], discover: false }));
}

for (const [layout, options] of Object.entries({ unsharded: {}, sharded: { unsharded: [] } })) {
  // A split of the few partitions would replace the leader during a test.
  const start = (): Promise<LaggingReplica> =>
    startLaggingReplica({ ...options, partitionBits: 1, partitionsPerMember: 0 });

  test(`${layout}: the reads between WATCH and EXEC are current`, async () => {
    const { ring, follower } = await start();
    const client = ring.pipeline(follower);
    assert.deepEqual(await client('WATCH a {a}hash', 'GET a', 'HGET {a}hash f'), ['OK', '150', '150']);
    assert.deepEqual((await client('MULTI', 'SET a 151', 'EXEC')).at(-1), ['OK']);
  });

  test(`${layout}: EXEC fails if the watched key has changed only on the other replicas`, async () => {
    const { ring, follower } = await start();
    const client = ring.pipeline(follower);
    await client('WATCH a', 'GET a');
    const cut = ring.cutOff(follower);
    await ring.pipeline(ring.leader('a') as string)('INCRBY a 50');
    ring.world.clock.setTimer(LAG_MS, () => cut.heal());
    assert.equal((await client('MULTI', 'SET a 151', 'EXEC')).at(-1), null);
  });

  test(`${layout}: the library's update starts from the current value`, async () => {
    const { ring, store } = await start();
    assert.equal(await ring.world.settle(store.json<number>().update('a', (value = 0) => value + 1)), 151);
  });

  for (const writes of [true, false]) {
    test(`${layout}: a ${writes ? 'writing' : 'read-only'} transaction retries after a stale read`, async () => {
      const { ring, follower, store } = await start();
      const seen = new Set<number>();
      const result = store.transaction(async (tx) => {
        const hash = store.hash<number>('{a}hash').in(tx);
        const value = (await hash.get('f')) ?? 0;
        seen.add(value);
        if (writes) await hash.put('f', value + 1);
        return value;
      });
      assert.equal(await ring.world.settle(result), 150);
      assert.deepEqual([...seen], [100, 150]);
      const [, stored] = await ring.pipeline(follower)('TORC.LEVEL READ strict', 'HGET {a}hash f');
      assert.equal(stored, writes ? '151' : '150');
    });
  }

  test(`${layout}: a read-only script, which validates a transaction, reads strings at the leader`, async () => {
    const { ring, follower } = await start();
    assert.deepEqual(await ring.pipeline(follower)(`EVAL_RO "return redis.call('GET', KEYS[1])" 1 a`), ['150']);
  });

  test(`${layout}: a waiting pop gets an element that reaches its replica late`, async () => {
    const { ring, follower, store } = await start();
    const popped = store.list('{a}jobs').shift({ waitMs: 5000 });
    await ring.world.pass(2 * LAG_MS);
    const cut = ring.cutOff(follower);
    await ring.pipeline(ring.leader('a') as string)('RPUSH {a}jobs 7');
    ring.world.clock.setTimer(LAG_MS, () => cut.heal());
    assert.equal(await ring.world.settle(popped), 7);
  });
}
