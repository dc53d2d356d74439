/** INFO estimates the keys with an expiry from a sample, which a large hash tag must not distort. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

const COUNT = 20_000;

test('the estimate is close, whether the hash tag is in memory or in tables', async () => {
  const ring = await SimRing.start({ nodes: 1, replicaCount: 1, partitionBits: 0 });
  const send = ring.pipeline('n1');
  for (let first = 0; first < COUNT; first += 1000) {
    const numbers = Array.from({ length: 1000 }, (_, at) => first + at);
    // The tag is in slot 0, at the start of the database.
    await send(`MSET ${numbers.map((n) => `{06S}${n} v`).join(' ')}`, ...numbers.map((n) => `SET k${n} v EX 9999`));
  }
  for (const place of ['memory', 'tables']) {
    if (place === 'tables') await ring.world.settle(ring.node('n1').node.engine.flush());
    await ring.world.pass(6000);
    await send('INFO keyspace');
    await ring.world.pass(1000);
    const [text] = await send('INFO keyspace');
    const expiring = Number(/keys=40000,expires=(\d+)/.exec(String(text))?.[1]);
    assert.ok(Math.abs(expiring - COUNT) < COUNT / 8, `in ${place}: ${expiring}`);
  }
});
