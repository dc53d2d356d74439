/**
 * Tests ring formation with real processes that are given one address instead of a member list. They bootstrap a ring,
 * join it, are killed along the way, and restart.
 */
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { redisCliOutput, redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { expectNodeStartFailure } from '@torc/testkit/processes/start-failure';
import { waitUntilJoined, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

function founds(port: number, expect: number): string[] {
  return [
    '--port',
    String(port),
    '--bootstrap',
    '--expect',
    String(expect),
    '--node',
    'n1',
    '--dc',
    'east',
    '--unsharded',
    'none',
  ];
}

function joins(port: number, asked: number, ...flags: readonly string[]): string[] {
  return ['--port', String(port), '--join', `127.0.0.1:${asked}`, ...flags];
}

describe('a ring formed with --join', { skip: skipUnlessTorc || redisCliMissing }, () => {
  const started: TorcProcess[] = [];
  /** Nodes n1 to n4, which the first test starts. */
  let members: readonly [TorcProcess, TorcProcess, TorcProcess, TorcProcess];
  after(() => Promise.all(started.map((node) => node.remove())));

  async function begin(...flags: readonly string[]): Promise<TorcProcess> {
    const node = await TorcProcess.begin(...flags);
    started.push(node);
    return node;
  }

  test('forms once all nodes have started, even if some are killed meanwhile', async () => {
    const [one = 0, two = 0, three = 0, late = 0] = await freePorts(4);
    // Start the nodes in reverse order, so that each one's join address is not listening yet.
    const third = await begin(...joins(three, two, '--node', 'n3', '--rack', 'r3'));
    const second = await begin(...joins(two, one, '--node', 'n2', '--weight', '2'));
    await third.waitForOutput(/is also waiting to join, and is not bootstrapping/);
    const founder = await begin(...founds(one, 4));
    await founder.waitForOutput(/"founder-asked","peer":"n2"/);
    await founder.waitForOutput(/"founder-asked","peer":"n3"/);
    assert.match(await redisCliOutput(one, 'get', 'a'), /^LOADING .*a ring of 4 nodes, 3 present so far/);
    assert.match(await redisCliOutput(three, 'set', 'a', '1'), /^LOADING this node is not in a cluster yet/);

    await Promise.all([founder.kill(), third.kill()]);
    const fourth = await begin(...joins(late, three, '--node', 'n4'));
    await Promise.all([founder.beginRestart(), third.beginRestart()]);
    members = [founder, second, third, fourth];
    await Promise.all(members.map((node) => node.ready()));
    await Promise.all(members.map((node) => waitUntilJoined(node)));
    const lists = await Promise.all(members.map((node) => readFile(join(node.folder, 'cluster/members'), 'utf8')));
    const listed = lists.map((list) => list.match(/^member .*$/gm)?.join('\n'));
    assert.match(
      listed[0] ?? '',
      /^member n1=.*\/dc=east\/.*\nmember n2=.*\/weight=2\nmember n3=.*\/rack=r3\/.*\nmember n4=/,
    );
    assert.equal(new Set(listed).size, 1);
    assert.equal(await redisCliOutput(two, 'set', 'a', '1'), 'OK');
    for (const port of [one, three, late]) assert.equal(await redisCliOutput(port, 'get', 'a'), '1');

    const folder = await mkdtemp(join(tmpdir(), 'torc-late-'));
    const [fifth = 0] = await freePorts(1);
    assert.match(
      await expectNodeStartFailure(folder, ...joins(fifth, two, '--node', 'n3')),
      /n3 is registered as n3=.*choose another/,
    );
    await rm(folder, { recursive: true });
  });

  test('a member rejoins from its stored member list, or through another member after losing its disk', async () => {
    const [founder, second, third, fourth] = members;
    // The third node's join address is that of the second, which is still down when the third restarts.
    await Promise.all([founder.kill(), second.kill(), third.kill()]);
    await third.restart();
    await Promise.all([founder.restart(), second.restart()]);
    for (const node of [founder, second, third]) await waitUntilJoined(node);
    assert.equal(await redisCliOutput(third.port, 'get', 'a'), '1');

    const { folder, port } = fourth;
    await fourth.kill();
    await rm(folder, { recursive: true });
    await fourth.restart();
    await waitUntilJoined(fourth);
    // Wait for the rebuild. The next test wipes another disk, and two non-voting replicas would leave no majority.
    await waitUntilReplicasCaughtUp(members);
    assert.equal(await redisCliOutput(port, 'torc.get', 'a', 'level', 'all').then((text) => text.split('\n')[1]), '1');
  });

  test('a member that restarts at a new address is reached there', async () => {
    const [founder, second, , fourth] = members;
    const [port = 0] = await freePorts(1);
    await fourth.restartWith(...joins(port, second.port, '--node', 'n4'));
    await founder.waitForOutput(new RegExp(`"peer-moved","peer":"n4","address":"127.0.0.1:${port}\\b`));
    await waitUntilReplicasCaughtUp(members);
    assert.match(await redisCliOutput(founder.port, 'cluster', 'nodes'), new RegExp(` 127.0.0.1:${port}@`));
    assert.equal(await redisCliOutput(port, 'get', 'a'), '1');
  });

  test('a --bootstrap node that lost its disk refuses to create a second cluster, but can rejoin', async () => {
    const [founder, second] = members;
    const { folder, port } = founder;
    await founder.kill();
    await rm(folder, { recursive: true });
    const said = await expectNodeStartFailure(folder, ...founds(port, 4));
    assert.match(said, /node n[234] of the existing cluster torc-[\da-f]{16} expects a member.*--join/);
    const again = await begin(...joins(port, second.port, '--node', 'n1', '--dc', 'east'));
    await again.ready();
    await waitUntilJoined(again);
    assert.equal(await redisCliOutput(port, 'get', 'a'), '1');
  });

  test('a node that waits to join stops cleanly, and a standalone directory cannot join', async () => {
    const [port = 0, nobody = 0] = await freePorts(2);
    const node = await begin(...joins(port, nobody));
    await node.waitForOutput(/nothing is listening on/);
    assert.equal(await node.stop(), 0);
    const standalone = await TorcProcess.start();
    await standalone.stop();
    assert.match(
      await expectNodeStartFailure(standalone.folder, ...joins(port, nobody)),
      /standalone node: a new member needs an empty directory/,
    );
    await standalone.remove();
  });
});
