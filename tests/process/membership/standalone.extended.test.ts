/** A standalone node grows into a ring while it serves clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { TorcRing, waitUntilJoined, fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import { databasesOf, incrementBoth } from '../sharding/databases.ts';

test('a standalone node that becomes a ring keeps its data, connections and cross-slot transactions', {
  timeout: 480_000,
}, async (t) => {
  await using ring = new TorcRing();
  const standalone = await ring.startStandalone();
  using watcher = await RawRespClient.connect(standalone.port);
  using loser = await RawRespClient.connect(standalone.port);
  await watcher.command('MSET', 'kept', '1', 'changed', '1', 'deleted', '1');
  await watcher.command('DEL', 'deleted');
  const elements = Array.from({ length: 500 }, (_, n) => `element-${n}`);
  await watcher.command('RPUSH', 'list', ...elements);
  assert.deepEqual(await incrementBoth(standalone.port, 3), [1, 1]);
  assert.equal((await databasesOf(ring))[3]?.keys, 2);
  await watcher.command('WATCH', 'kept');
  await loser.command('WATCH', 'changed');
  const load = new ReadVerifyingWorkload({ ports: () => ring.servingPorts, clients: 4, thinkMs: 5, valueBytes: 100 });
  t.after(() => load.stop());

  const n2 = await ring.standby('n2');
  const add = `torc add 127.0.0.1:${n2.port}`;
  assert.match((await ring.run(`${add} --dry-run`)).text, /272 replicas[^]*Every database stays unsharded/);
  assert.match(
    (await ring.run(`${add} --sharded 3 --dry-run`)).text,
    /database 3 has run commands that would be slower/,
  );
  assert.match((await ring.run('torc remove n2 --yes', 1)).err, /this is a standalone node/);
  assert.match(
    (await ring.run(`torc add 127.0.0.1:${standalone.port} --yes`, 1)).err,
    /is not in standby mode.*--standby/,
  );
  assert.equal((await fetchTorcProcessStatus(standalone)).ring, undefined);

  assert.doesNotMatch((await ring.run(`${add} --yes`)).text, /would be slower/);
  await n2.ready();
  assert.equal((await databasesOf(ring))[3]?.use?.verdict, 'slower');
  assert.deepEqual(await incrementBoth(n2.port, 3), [2, 2]);
  const n3 = await ring.join('n3');
  await ring.run('torc moves --wait');
  assert.deepEqual([...load.retried], []);

  await watcher.command('SET', 'changed', '2');
  const increment = async (client: RawRespClient, key: string): Promise<unknown> => {
    await client.command('MULTI');
    await client.command('INCR', key);
    return client.command('EXEC');
  };
  assert.deepEqual([await increment(watcher, 'kept'), await increment(loser, 'changed')], [[2], null]);

  await standalone.kill();
  using client = await RawRespClient.connect(n3.port);
  assert.deepEqual(
    [replyToText(await client.command('GET', 'kept')), await client.command('GET', 'deleted')],
    ['2', null],
  );
  assert.equal(await sendCommandLine(client, 'LRANGE list 0 -1'), elements.join(' '));
  await standalone.restart();
  await waitUntilJoined(standalone);
  await load.check();
  assert.deepEqual(load.violations, []);
  await ring.waitForKeyCount(load.keys + 5);
});

test('collections that a standalone node renamed across slots survive its growth into a sharded ring', {
  timeout: 480_000,
}, async () => {
  await using ring = new TorcRing();
  const standalone = await ring.startStandalone();
  using client = await RawRespClient.connect(standalone.port);
  const elements = Array.from({ length: 2000 }, (_, n) => `element-${n}`);
  const keys = Array.from({ length: 20 }, (_, n) => `renamed-${n}`);
  for (const key of keys) {
    await client.command('RPUSH', 'list', ...elements);
    await client.command('RENAME', 'list', key);
  }

  for (const id of ['n2', 'n3', 'n4']) {
    await ring.join(id);
    await ring.run('torc moves --wait');
  }
  await ring.run('torc db shard 0 --force');
  await ring.run('torc moves --wait');

  assert.equal((await databasesOf(ring))[0]?.layout, 'sharded');
  for (const key of keys) assert.equal(await sendCommandLine(client, `LRANGE ${key} 0 -1`), elements.join(' '), key);
});
