/** The default layouts in real processes: new rings, growth, and members of rings that had another default. */
import assert from 'node:assert/strict';
import { platform } from 'node:process';
import { test } from 'node:test';
import type { ChangePlanWithDuration, DatabaseStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing, waitUntilJoined, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { databasesOf, unshardedOf } from './databases.ts';

const LIMIT = { timeout: 300_000 };
const FLAGS = ['--partitions', '16'];

async function ask({ port }: TorcProcess, ...words: string[]): Promise<string> {
  using client = await RawRespClient.connect(port);
  const reply = await client.command(...words);
  return typeof reply === 'number' ? String(reply) : replyToText(reply);
}

/** Polls without `torc db`, whose start is expensive. */
async function waitUntilDatabase0IsSharded(ring: TorcRing): Promise<void> {
  await until('database 0 is sharded', 120_000, async () => {
    const [first] = JSON.parse(await ask(ring.node(1), 'TORC.DB', 'LIST')) as DatabaseStatus[];
    return first?.layout === 'sharded';
  });
  assert.equal(await unshardedOf(ring), '1-15');
}

/** Deletes a stopped member's data, and starts it without layout flags. */
async function restartEmpty({ peers }: TorcRing, node: TorcProcess): Promise<void> {
  await node.wipe();
  await node.restartWith('--bootstrap', '--node', node.name, '--peers', peers, '--port', `${node.port}`, ...FLAGS);
}

for (const unsharded of ['none', '1-15']) {
  test(`a member that lost its data rejoins a ring created with --unsharded ${unsharded}`, LIMIT, async () => {
    await using ring = await TorcRing.start({ flags: ['--unsharded', unsharded, ...FLAGS] });
    const n3 = ring.node('n3');
    assert.equal(await ask(n3, 'INCR', 'visits'), '1');
    await n3.kill();
    await restartEmpty(ring, n3);
    await waitUntilReplicasCaughtUp(ring.nodes);
    assert.equal(await ask(n3, 'INCR', 'visits'), '2');
    assert.equal(await unshardedOf(ring), unsharded);
  });
}

test('a member restarted on an empty disk while all others are down rejoins when they return', LIMIT, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FLAGS });
  const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((name) => ring.node(name)) as [TorcProcess, TorcProcess, TorcProcess];
  assert.equal(await ask(n3, 'INCR', 'visits'), '1');
  await waitUntilReplicasCaughtUp(ring.nodes);
  for (const node of ring.nodes) await node.kill();
  await restartEmpty(ring, n3);
  await Promise.all([n1.restart(), n2.restart()]);
  await waitUntilJoined(n3);
  await waitUntilReplicasCaughtUp(ring.nodes);
  assert.equal(await ask(n3, 'INCR', 'visits'), '2');
  await ring.run('torc verify');
});

test('a founder that lost its disk rejoins its ring, although its --peers lists only itself', LIMIT, async () => {
  await using ring = await TorcRing.start({ nodes: 1, layout: 'sharded', flags: FLAGS });
  const n1 = ring.node('n1');
  for (const name of ['n2', 'n3']) await ring.join(name);
  assert.equal(await ask(n1, 'INCR', 'visits'), '1');
  await ring.waitForKeyCount(1);
  await ring.run('torc converge --wait');
  await n1.kill();
  await restartEmpty(ring, n1);
  await waitUntilReplicasCaughtUp(ring.nodes);
  assert.equal(await ask(n1, 'INCR', 'visits'), '2');

  // Without a call from the ring it serves alone, and later saves those writes.
  const others = ring.nodes.slice(1);
  for (const node of others) await node.kill();
  await restartEmpty(ring, n1);
  assert.equal(await ask(n1, 'INCR', 'visits'), '1');
  await Promise.all(others.map((node) => node.restart()));
  await n1.waitForOutput(/other-ring-found[^]*"event":"writes-discarded".*checkpoints\/false-ring/);
  await waitUntilReplicasCaughtUp(ring.nodes);
  assert.equal(await ask(n1, 'INCR', 'visits'), '3');
});

test('torc add tells a script which databases stay unsharded, and the command that spreads them', LIMIT, async () => {
  await using ring = await TorcRing.start({ flags: FLAGS });
  const { text } = await ring.run(`torc add 127.0.0.1:${(await ring.standby('n4')).port} --json --yes`);
  const { plan } = JSON.parse(text) as { plan: ChangePlanWithDuration };
  assert.deepEqual([plan.shards, plan.staysUnsharded], [[], { databases: [0], command: 'torc db shard 0' }]);
  assert.equal(await unshardedOf(ring), '0-15');
  await ring.run(`${plan.staysUnsharded?.command}`);
  assert.equal(await unshardedOf(ring), '1-15');
});

test('on a terminal, torc add asks about each database in use', { ...LIMIT, skip: platform !== 'linux' }, async () => {
  await using ring = await TorcRing.start({ flags: FLAGS });
  await ring.run('torc put greeting hello --db 3');
  const add = `torc add 127.0.0.1:${(await ring.standby('n4')).port}`;
  // Each answer waits for its question, because a prompt discards the input that precedes it.
  const answering = (...answers: string[]): string => {
    const steps = answers.map(
      (answer, at) => `until [ "$(grep -cF '[y/N]' screen)" -gt ${at} ]; do sleep 0.1; done; echo ${answer}`,
    );
    return `: > screen; (${steps.join('; ')}) | script -qefc '${add}' screen`;
  };
  assert.match((await ring.run(answering('y', 'y', 'n'), 1)).text, /shards database 0, 3[^]*Nothing was changed/);
  assert.equal(await unshardedOf(ring), '0-15');
  const { text } = await ring.run(answering('y', 'n', 'y'));
  assert.match(text, /Shard database 0[^]*Shard database 3[^]*shards database 0:[^]*Proceed\?[^]*is done/);
  assert.equal(await unshardedOf(ring), '1-15');
});

test('a standalone node that grows by joins is sharded only by a node with --may-shard', LIMIT, async () => {
  await using ring = new TorcRing();
  await ask(await ring.startStandalone(), 'SET', 'greeting', 'hello');
  for (const name of ['n2', 'n3']) await ring.join(name, '--may-shard', '0');
  await ring.join('n4');
  await ring.run('torc moves --wait');
  assert.equal(await unshardedOf(ring), '0-15');
  const n5 = await ring.join('n5', '--may-shard', '0');
  await waitUntilDatabase0IsSharded(ring);
  assert.equal(await ask(n5, 'GET', 'greeting'), 'hello');
});

test('--may-shard applies when three nodes join a ring of one at the same time', LIMIT, async () => {
  await using ring = await TorcRing.start({ nodes: 1, flags: FLAGS });
  await ask(ring.node('n1'), 'SET', 'greeting', 'hello');
  await Promise.all(['n2', 'n3', 'n4'].map((name) => ring.join(name, '--may-shard', '0')));
  await waitUntilDatabase0IsSharded(ring);
  assert.equal(await ask(ring.node('n4'), 'GET', 'greeting'), 'hello');
});

test("a new node's --may-shard adds nothing to the plan that converts a standalone node", LIMIT, async () => {
  await using ring = new TorcRing();
  await ring.startStandalone();
  const { port } = await ring.standby('n2', '--may-shard', '0');
  await ring.run(`torc add 127.0.0.1:${port} --replicas 1 --yes`);
  assert.equal(await unshardedOf(ring), '0-15');
});

test('torc add shards the databases of a standalone node as part of the addition', LIMIT, async () => {
  await using ring = new TorcRing();
  await ask(await ring.startStandalone(), 'SET', 'greeting', 'hello');
  const standbys = [await ring.standby('n2'), await ring.standby('n3')];
  await ring.run(`torc add ${standbys.map(({ port }) => `127.0.0.1:${port}`).join(' ')} --unsharded 1,2 --yes`);
  assert.equal(await unshardedOf(ring), '1-2');
  assert.equal((await databasesOf(ring))[0]?.keys, 1);
});
