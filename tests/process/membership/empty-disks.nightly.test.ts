/** Founders that restart on empty disks with their old flags, and must not serve as if they were the ring. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { fetchTorcProcessStatus, TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const LIMIT = { timeout: 300_000 };

async function ask({ port }: TorcProcess, ...words: string[]): Promise<string> {
  using client = await RawRespClient.connect(port);
  return replyToText(await client.command(...words));
}

function signal(nodes: readonly TorcProcess[], name: 'SIGSTOP' | 'SIGCONT'): void {
  for (const { pid } of nodes) process.kill(pid, name);
}

async function assertPortIsFree(port: number): Promise<void> {
  await using server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
}

async function restartEmpty(nodes: readonly TorcProcess[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.wipe()));
  await Promise.all(nodes.map((node) => node.beginRestart()));
}

test('two of five founders on empty disks do not serve, and three save their writes', LIMIT, async () => {
  await using ring = await TorcRing.start({ nodes: 5, layout: 'sharded', flags: ['--partitions', '128'] });
  const n5 = ring.node('n5');
  await ring.run('torc replicas 5 --yes && torc moves --wait');
  assert.equal(await ask(n5, 'INCR', 'visits'), '1');
  await waitUntilReplicasCaughtUp(ring.nodes);

  signal(ring.nodes.slice(0, 3), 'SIGSTOP');
  await restartEmpty(ring.nodes.slice(3));
  await n5.ready();
  assert.equal((await fetchTorcProcessStatus(n5)).ring?.standing, 'new');
  assert.notEqual(await ask(n5, 'INCR', 'visits'), '1');

  await restartEmpty([ring.node('n3')]);
  await ring.node('n3').ready();
  // Only some partitions have a majority among these three.
  const keys = Array.from({ length: 12 }, (_, n) => `false-${n}`);
  await until('the false ring serves', 60_000, async () =>
    (await Promise.all(keys.map((key) => ask(n5, 'INCR', key)))).some((reply) => /^\d+$/.test(reply)),
  );
  signal(ring.nodes.slice(0, 2), 'SIGCONT');
  const saved = await until('a checkpoint is reported', 60_000, async () => {
    const statuses = await Promise.all(ring.nodes.slice(2).map(fetchTorcProcessStatus));
    return statuses.some(({ ring: own }) => own?.falseRings !== undefined);
  }).then(() => ring.run('torc status', 1));
  const [, name = '', path = ''] = /(n\d) has acknowledged writes[^]*?(checkpoints\/\S+)/.exec(saved.text) ?? [];
  await using copy = await TorcProcess.startOn(join(ring.node(name).folder, path));
  assert.match(await ask(copy, 'RANDOMKEY'), /^false-/);
});

test('the ring stops a grown standalone node that returns with an empty disk and its old flags', LIMIT, async () => {
  await using ring = new TorcRing();
  const founder = await ring.startStandalone();
  const others = [await ring.join('n2'), await ring.join('n3')];
  await ring.run('torc put lock first && torc moves --wait');
  const name = (await fetchTorcProcessStatus(founder)).ring?.node ?? assert.fail();
  const remedy = new RegExp(`expects the member ${name} .* --node ${name} --join 127.0.0.1:\\d+`);
  const port = ['--port', `${founder.port}`];

  // A busy machine may delay the call until the node listens.
  await restartEmpty([founder]);
  assert.equal(await founder.ended(), 1);
  assert.match(founder.output, remedy);

  for (const flags of [port, [...port, '--bootstrap', '--expect', '1']]) {
    signal(others, 'SIGSTOP');
    await founder.wipe();
    await founder.restartWith(...flags);
    assert.equal(await ask(founder, 'SETNX', 'lock', 'second'), '1');
    if (flags === port) await assertPortIsFree(founder.port + 10_000);
    signal(others, 'SIGCONT');
    assert.equal(await founder.ended(), 1);
    assert.match(founder.output, remedy);
    await founder.beginRestart();
    assert.equal(await founder.ended(), 1);
    assert.match(founder.output, /lacks the writes that this directory holds/);

    // A store that existed before its start only reports the ring.
    await rm(join(founder.folder, 'false-ring'));
    await founder.restartWith(...flags);
    await founder.waitForOutput(/expected-by-other-ring/);
    assert.equal(await ask(founder, 'GET', 'lock'), 'second');
  }

  // A caller without credentials cannot stop a node whose clients may not.
  signal(others, 'SIGSTOP');
  await founder.wipe();
  await founder.restartWith(...port);
  assert.equal(await ask(founder, 'ACL', 'SETUSER', 'default', '-shutdown'), 'OK');
  signal(others, 'SIGCONT');
  await founder.waitForOutput(/expected-by-other-ring/);
  await assertPortIsFree(founder.port + 10_000);
  assert.equal(await ask(founder, 'PING'), 'PONG');

  // A store of another name is not stopped.
  await founder.wipe();
  signal(others, 'SIGSTOP');
  await founder.restartWith(...port, '--node', 'other', '--bootstrap', '--expect', '1');
  signal(others, 'SIGCONT');
  assert.match((await ring.run('torc status', 1, others[0])).text, /a member of another ring/);

  await founder.wipe();
  await founder.restartWith(...port, '--node', name, '--join', `127.0.0.1:${others[0]?.port}`);
  assert.equal(await ask(founder, 'GET', 'lock'), 'first');
});
