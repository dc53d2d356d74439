/** Clients of a sharded ring notice neither expired leases nor a rolling restart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEADER_OPTIONS } from '@torc/cluster/replication/protocol-context';
import { SimRing } from '@torc/testkit/sim-ring';
import { isCaughtUp } from '../recovery/ring.ts';

const NODES = ['n1', 'n2', 'n3'];
const RING = { unsharded: [], partitionBits: 3, partitionsPerMember: 0 };

test("after the leader's lease has expired, each pipelined GET gets exactly one, correct reply", async () => {
  const ring = await SimRing.start(RING);
  const values = Array.from({ length: 8 }, (_, n) => String(n));
  for (const id of NODES) {
    const ask = ring.pipeline(id, (extra) => assert.fail(`an extra reply: ${JSON.stringify(extra)}`));
    await ask(...values.map((n) => `SET read-${n} ${n}`));
    await ring.world.pass(2 * LEADER_OPTIONS.leaseMs);
    assert.deepEqual(await ask(...values.map((n) => `GET read-${n}`)), values);
    assert.deepEqual(await ask('PING'), ['PONG']);
  }
});

test('a rolling restart fails no INCR or KEYS on the nodes that are running', async () => {
  const ring = await SimRing.start(RING);
  const keys = Array.from({ length: 40 }, (_, n) => `rolling-${n}`).sort();
  let rounds = 0;
  for (const [at, id] of NODES.entries()) {
    const ask = ring.pipeline(NODES[(at + 1) % NODES.length] as string);
    const restart = { isDone: false };
    const restarting = ring
      .sim(id)
      .stop()
      .then(() => ring.world.sleep(1))
      .then(() => ring.sim(id).start())
      .finally(() => (restart.isDone = true));
    while (!restart.isDone || !isCaughtUp(ring)) {
      rounds += 1;
      assert.deepEqual(
        await ask(...keys.map((key) => `INCR ${key}`)),
        keys.map(() => rounds),
      );
      const [listed] = (await ask('KEYS rolling-*')) as [string[]];
      assert.deepEqual(listed.sort(), keys);
      if (restart.isDone) await ring.world.pass(50);
    }
    await restarting;
  }
  assert.ok(rounds > 2 * NODES.length, `only ${rounds} rounds ran during the restarts`);
});
