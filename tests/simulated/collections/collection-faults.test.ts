/** Commands on collections meet disk faults, on one node with virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

test('on a full disk HSET fails, but an HDEL that leaves only fields with a TTL succeeds', async () => {
  const world = await RespWorld.open({});
  const client = new PlainClient(world);
  const ask = async (...commands: readonly string[]): Promise<string> => {
    client.send(...commands);
    await world.scheduler.runFor(20);
    return client.replies.at(-1) ?? '';
  };
  await ask('HSET h kept 1 gone 2', 'HEXPIRE h 1000 FIELDS 1 kept');
  world.fill(200);
  assert.match(await ask(`SET k ${'v'.repeat(5000)}`), /^DISKFULL/);
  assert.match(await ask('HSET h more 3'), /^DISKFULL/);
  assert.match(await ask('HDEL h gone'), /^\W*1\W*$/);
});

test('on a full disk a value can be removed from a small JSON document, and a large one can only be deleted', async () => {
  const world = await RespWorld.open({});
  const client = new PlainClient(world);
  const ask = async (...commands: readonly string[]): Promise<string> => {
    client.send(...commands);
    await world.scheduler.runFor(20);
    return client.replies.at(-1) ?? '';
  };
  const append = `JSON.ARRAPPEND large . [${'1,'.repeat(20_000)}1]`;
  await ask('JSON.SET small $ [1,2]', 'JSON.SET large $ []', append, append, 'JSON.ARRAPPEND large . 1');
  world.fill(200);
  assert.match(await ask(`SET k ${'v'.repeat(5000)}`), /^DISKFULL/);
  assert.match(await ask('JSON.ARRAPPEND small . 3'), /^DISKFULL/);
  assert.match(await ask('JSON.ARRPOP large'), /^DISKFULL/);
  assert.match(await ask('JSON.DEL small $[0]'), /^\W*1\W*$/);
  assert.match(await ask('JSON.DEL large'), /^\W*1\W*$/);
});

test('a disk crash during a long LRANGE releases its key lock, with no unhandled promise rejection', async () => {
  const world = await RespWorld.open({ always: ['command-runs-long'] });
  const client = new PlainClient(world);
  client.send(`RPUSH list ${Array.from({ length: 2000 }, (_, n) => `element${n}`).join(' ')}`);
  await world.scheduler.runFor(20);
  const { engine } = world.server.node;
  await world.scheduler.settle(engine.flush());
  engine.parts.memtables.releaseLastFlushed();
  engine.parts.records.clear();
  engine.parts.cache.resize(0);
  world.disk.onCrash(() => world.clock.kill());
  client.send('LRANGE list 0 -1');
  assert.equal(world.server.node.keyLocks.all.length, 1);
  world.disk.crash();
  await setImmediate();
  assert.equal(world.server.node.keyLocks.all.length, 0);
});
