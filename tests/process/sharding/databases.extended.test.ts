/** Unsharded databases in real processes: creating a ring with them, failures, and `torc db`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DatabaseStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing, waitUntilJoined, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { databasesOf, incrementBoth } from './databases.ts';

const LIMIT = { timeout: 300_000 };
/** Three members would split fewer partitions at their first change. */
const FLAGS = ['--partitions', '64'];

async function layoutAt(port: number, db: number): Promise<string | undefined> {
  using client = await RawRespClient.connect(port);
  return (JSON.parse(replyToText(await client.command('TORC.DB', 'LIST'))) as DatabaseStatus[])[db]?.layout;
}

test(
  'cross-slot transactions work after a failover, and only commands that would fail need --force',
  LIMIT,
  async () => {
    await using ring = await TorcRing.start({ flags: ['--unsharded', '1-15', ...FLAGS] });
    const [n1, n2, n3] = [ring.node('n1'), ring.node('n2'), ring.node('n3')];
    for (const [at, port] of ring.ports.entries()) assert.deepEqual(await incrementBoth(port, 1), [at + 1, at + 1]);

    const databases = await databasesOf(ring);
    assert.deepEqual([databases[0]?.layout, databases[1]?.layout, databases[1]?.keys], ['sharded', 'unsharded', 2]);
    assert.equal(new Set(databases.slice(1).map(({ leader }) => leader)).size, 3);

    const leader = ring.node(databases[1]?.leader ?? '');
    await leader.kill();
    assert.deepEqual(await incrementBoth(ring.servingPorts[0] ?? 0, 1), [4, 4]);
    await leader.wipe();
    await leader.restartWith(
      '--join',
      `127.0.0.1:${ring.servingPorts[0]}`,
      '--node',
      leader.name,
      '--port',
      `${leader.port}`,
    );
    await waitUntilReplicasCaughtUp([n1, n2, n3]);
    await ring.waitForKeyCount(2);

    const { text: list } = await ring.run('torc db');
    assert.match(list, /^ *1 +slower +\d+ +.* ago +MULTI of INCR +a, b$/m);
    assert.match(list, /^ *1 +db1 .* slower$[^]*MULTI of INCR with keys 'a' and 'b'/m);
    using client = await RawRespClient.connect(n3.port);
    await client.command('SELECT', '1');
    assert.equal(await client.command('EVAL', "return redis.call('DBSIZE')", '0'), 2);
    assert.match((await ring.run('torc db shard 1', 1)).err, /would fail if it were sharded[^]*add --force/);
    assert.match((await ring.run('torc db clear-uses 1')).text, /^ *1 +db1 .* safe$/m);
    assert.deepEqual(await incrementBoth(n2.port, 1), [5, 5]);
    assert.deepEqual([await client.command('DBSIZE'), replyToText(await client.command('FLUSHDB'))], [2, 'OK']);
    await ring.waitForKeyCount(0);
    const { text, err } = await ring.run('torc db shard 1');
    assert.match(err, /would be slower if it were sharded/);
    assert.match(text, /^ *1 +db1 +sharded /m);
    assert.deepEqual(await incrementBoth(n2.port, 1), [1, 1]);
    await ring.run('torc verify');
  },
);

test('restarting a member with --unsharded changes no database layout, but torc db unshard does', LIMIT, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FLAGS });
  const n3 = ring.node('n3');
  await n3.kill();
  assert.match((await ring.run('torc db unshard 2', 1)).err, /n3 is unreachable/);
  await n3.wipe();
  const identity = ['--bootstrap', '--node', 'n3', '--peers', ring.peers, '--port', `${n3.port}`];
  await n3.restartWith(...identity, ...FLAGS, '--unsharded', '1-15');
  await waitUntilReplicasCaughtUp(ring.nodes);
  assert.equal(await layoutAt(n3.port, 2), 'sharded');

  await ring.run('torc db unshard 2');
  assert.equal(await layoutAt(n3.port, 2), 'unsharded');
  assert.match((await ring.run('torc topology history')).text, /unsharded databases: 2/);
});

test("a joining node adopts the database layouts of the ring's founder", LIMIT, async () => {
  const port = await freePortRange(2);
  await using n1 = await TorcProcess.begin(
    '--bootstrap',
    '--expect',
    '2',
    '--unsharded',
    '5',
    '--node',
    'n1',
    '--port',
    `${port}`,
  );
  await using n2 = await TorcProcess.begin('--join', `127.0.0.1:${port}`, '--node', 'n2', '--port', `${port + 1}`);
  for (const node of [n1, n2]) await node.ready().then(() => waitUntilJoined(node));
  assert.deepEqual([await layoutAt(port + 1, 4), await layoutAt(port + 1, 5)], ['sharded', 'unsharded']);
});
