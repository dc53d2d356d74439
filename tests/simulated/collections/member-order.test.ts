/** Tests the hash seed of collections, which decides the order of a large set's members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const MEMBERS = Array.from({ length: 400 }, (_, n) => `member${n}`).join(' ');

async function orderOfNewSet(world: RespWorld, key: string): Promise<string | undefined> {
  const client = new PlainClient(world);
  client.send(`SADD ${key} ${MEMBERS}`, `SMEMBERS ${key}`);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === 2, 60_000));
  assert.equal(client.replies[0], '400');
  return client.replies[1];
}

test("a node's large sets have one order, also after a restart, and another node has another", async () => {
  const world = await RespWorld.open({ seed: 1 });
  const order = await orderOfNewSet(world, 'a');
  assert.equal(await orderOfNewSet(world, 'b'), order);
  const restarted = await RespWorld.open({ seed: 2, disk: { image: world.disk.snapshot('kept') } });
  assert.equal(await orderOfNewSet(restarted, 'c'), order);
  assert.notEqual(await orderOfNewSet(await RespWorld.open({ seed: 2 }), 'a'), order);
});
