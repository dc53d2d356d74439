/** Tests that EXEC and multi-key commands buffer their writes in a write set, which is applied whole or dropped. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

async function ask(world: RespWorld, ...commands: readonly string[]): Promise<string[]> {
  const client = new PlainClient(world);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === commands.length, 60_000));
  return client.replies;
}

test('a command that fails at its second key writes nothing, alone and within EXEC', async () => {
  const world = await RespWorld.open({});
  const failing = `MSET a lost ${'k'.repeat(world.node.limits.keyBytes + 1)} v`;
  assert.match((await ask(world, failing))[0] ?? '', /ERR key too long/);
  assert.deepEqual(await ask(world, 'EXISTS a'), ['0']);
  const replies = await ask(world, 'SET a kept', 'MULTI', failing, 'APPEND a !', 'EXEC', 'GET a');
  assert.match(replies.at(-2) ?? '', /^EXECABORT .*ERR key too long/);
  assert.equal(replies.at(-1), 'kept');
});

test("commands in a transaction, including DBSIZE, see the transaction's earlier writes", async () => {
  const world = await RespWorld.open({});
  const replies = await ask(world, 'MULTI', 'MSET a 1 b 2', 'INCR a', 'DEL b', 'DBSIZE', 'RENAME a c', 'GET c', 'EXEC');
  assert.deepEqual(replies.at(-1)?.match(/\w+/g), ['OK', '2', '1', '1', 'OK', '2']);
});

test('the version id that TORC.PUT returns in a transaction is the one that is stored', async () => {
  const world = await RespWorld.open({});
  const [exec, siblings] = (await ask(world, 'MULTI', 'SET a x', 'TORC.PUT a y', 'EXEC', 'TORC.SIBLINGS a')).slice(-2);
  const dot = /\d+:\d+/;
  assert.equal(dot.exec(exec ?? '')?.[0] ?? assert.fail(), dot.exec(siblings ?? '')?.[0]);
});

test('a command that is rerun after a disk read writes once, and counts its keyspace hits once', async () => {
  const world = await RespWorld.open({ cruelty: 1, disk: { faults: { laterMs: [50, 50] } } });
  await ask(world, 'SET cold 1', 'SET colder 2');
  await world.scheduler.settle(world.node.flush());
  await ask(world, 'SET warm 3');
  const { engine } = world.node;
  const [records, beganMs] = [engine.publishedRecords, world.scheduler.nowMs()];
  assert.deepEqual(await ask(world, 'DEL warm cold'), ['2']);
  assert.ok(world.scheduler.nowMs() - beganMs >= 50, 'it waited for the disk');
  assert.equal(engine.publishedRecords - records, 2);
  await ask(world, 'SET warm 3', 'MGET warm colder');
  assert.equal(world.server.info.stats.keyspaceHits, 2);
});
