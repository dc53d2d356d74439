/** Sentinel's queries and events on a simulated ring, while nodes fail, are cut off and leave. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Pipeline, type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ONE_PARTITION, drain, quiesce } from '../../support/sharded-ring.ts';

async function masterAt(node: Pipeline): Promise<PlainReply | undefined> {
  const [address] = await node('SENTINEL get-master-addr-by-name mymaster');
  return (address as PlainReply[])[0];
}

/** Lists the host and the flags of each instance. */
async function listAt(node: Pipeline, subcommand: string): Promise<string[]> {
  const [list] = await node(`SENTINEL ${subcommand} mymaster`);
  return (list as string[][]).map((fields) => `${fields[3]} ${fields[9]}`).sort();
}

/** The host and the flags of the master. */
async function describeMaster(node: Pipeline): Promise<string> {
  const [fields] = (await node('SENTINEL master mymaster')) as [string[]];
  return `${fields[3]} ${fields[9]}`;
}

async function roleAt(node: Pipeline): Promise<string> {
  return (await node('ROLE')).flat(2).join(' ');
}

/** Runs commands that end with a subscription, and collects each later message as its channel and payload. */
async function listen(ring: SimRing, name: string, ...commands: readonly string[]): Promise<string[]> {
  const messages: string[] = [];
  await ring.pipeline(name, (push) => messages.push((push as string[]).slice(-2).join(' ')))(...commands);
  // Drop the confirmations of further channels.
  messages.length = 0;
  return messages;
}

async function leaderAt(node: Pipeline): Promise<PlainReply | undefined> {
  const [slots] = await node('CLUSTER SLOTS');
  return (slots as PlainReply[][][])[0]?.[2]?.[0];
}

test('every node names the same master, lists the others as replicas, and lists all but itself as Sentinels', async () => {
  const ring = await SimRing.start({ ...ONE_PARTITION, nodes: 4 });
  await ring.world.pass(20_000);
  const names = ['n1', 'n2', 'n3', 'n4'] as const;
  for (const name of names) assert.equal(await masterAt(ring.pipeline(name)), 'n1', name);
  assert.deepEqual(await listAt(ring.pipeline('n2'), 'replicas'), ['n2 slave', 'n3 slave', 'n4 slave']);
  assert.deepEqual(await listAt(ring.pipeline('n2'), 'sentinels'), ['n1 sentinel', 'n3 sentinel', 'n4 sentinel']);
});

test('when the master is killed, each node notifies its own subscribers once, within a second', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const heard = [await listen(ring, 'n2', 'SUBSCRIBE +switch-master'), await listen(ring, 'n3', 'PSUBSCRIBE +sw*')];
  ring.sim('n1').crash('process');
  await ring.world.pass(1000);
  for (const messages of heard) assert.deepEqual(messages, ['+switch-master mymaster n1 7379 n2 7379']);
  assert.ok((await listAt(ring.pipeline('n3'), 'replicas')).includes('n1 s_down,slave,disconnected'));
});

test('a clean restart of the master causes one switch, although that node becomes the leader again', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const heard = await listen(ring, 'n3', 'SUBSCRIBE +switch-master +slave +sdown -sdown');
  await ring.stopNode('n1');
  await ring.world.pass(1000);
  await ring.startNode('n1');
  for (let step = 0; step < 30; step += 1) {
    await ring.world.pass(1000);
    for (const name of ['n1', 'n2', 'n3'] as const) assert.equal(await masterAt(ring.pipeline(name)), 'n2', name);
  }
  assert.equal(await leaderAt(ring.pipeline('n2')), 'n1');
  assert.deepEqual(heard, [
    '+switch-master mymaster n1 7379 n2 7379',
    ...['+slave', '+sdown', '-sdown'].map((channel) => `${channel} slave n1:7379 n1 7379 @ mymaster n2 7379`),
  ]);
});

test('a quiesced master is replaced, and is elected again only if no node is in service', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const heard = await listen(ring, 'n1', 'SUBSCRIBE +switch-master');
  for (const name of ['n1', 'n3'] as const) await quiesce(ring, name, 60_000);
  await ring.world.pass(1000);
  assert.deepEqual(heard.splice(0), ['+switch-master mymaster n1 7379 n2 7379']);
  ring.sim('n2').crash('process');
  await ring.world.pass(1000);
  assert.deepEqual(heard, ['+switch-master mymaster n2 7379 n1 7379']);
  assert.equal(await describeMaster(ring.pipeline('n3')), 'n1 master');
});

test('a node that alone cannot reach the master reports it as down, and does not replace it', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const heard = await listen(ring, 'n2', 'SUBSCRIBE +switch-master +sdown -sdown');
  ring.world.disableRelays();
  ring.world.network.cut(['n1'], ['n2']);
  await ring.world.pass(20_000);
  ring.world.network.heal();
  await ring.world.pass(20_000);
  assert.deepEqual(heard, ['+sdown master mymaster n1 7379', '-sdown master mymaster n1 7379']);
});

for (const subcommand of ['replicas', 'slaves']) {
  test(`ROLE says master until a client has the reply to SENTINEL ${subcommand} from any node`, async () => {
    const ring = await SimRing.start(ONE_PARTITION);
    const [n2, n3] = [ring.pipeline('n2'), ring.pipeline('n3')];
    await n2('SENTINEL masters', 'SENTINEL sentinels mymaster', `SENTINEL ${subcommand} unknown`);
    assert.deepEqual([await masterAt(n2), await roleAt(n2), await roleAt(n3)], ['n1', 'master 0', 'master 0']);
    ring.world.network.cut(['n1', 'n2'], ['n3']);
    let hasList = false;
    ring
      .sim('n2')
      .connectRaw(() => (hasList = true))
      .send(encodeRespCommand(['SENTINEL', subcommand, 'mymaster']));
    await ring.world.pass(50);
    assert.equal(hasList, false, 'the list waits for n3');
    ring.world.network.heal();
    await listAt(n2, subcommand);
    assert.match(await roleAt(n3), /^slave n1/);
  });
}

test('members that were cut off or have restarted learn that a client has asked for the replicas', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  ring.world.network.isolate(['n3']);
  assert.equal((await listAt(ring.pipeline('n2'), 'replicas')).length, 2);
  await ring.stopNode('n2');
  ring.world.network.heal();
  await ring.startNode('n2');
  await ring.world.pass(5000);
  const roles = [];
  for (const name of ['n1', 'n2', 'n3'] as const) roles.push((await roleAt(ring.pipeline(name))).split(' ')[0]);
  assert.equal(roles.filter((role) => role === 'slave').length, 2);
});

test('ROLE agrees with SENTINEL, and INFO says that every node accepts writes', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const [n1, n2, n3] = [ring.pipeline('n1'), ring.pipeline('n2'), ring.pipeline('n3')];
  await listAt(n1, 'replicas');
  assert.deepEqual([await roleAt(n1), await roleAt(n2)], ['master 0', 'slave n1 7379 connected 0']);
  ring.sim('n1').crash('process');
  await ring.world.pass(1000);
  assert.deepEqual([await roleAt(n2), await roleAt(n3)], ['master 0', 'slave n2 7379 connected 0']);
  assert.match(String(await n3('INFO replication')), /role:master/);
});

test('ROLE says master to Lettuce on every node, so that it can write through any fixed address', async () => {
  const n2 = (await SimRing.start(ONE_PARTITION)).pipeline('n2');
  await listAt(n2, 'replicas');
  assert.match(await roleAt(n2), /^slave/);
  await n2('CLIENT SETINFO lib-name Lettuce');
  assert.equal(await roleAt(n2), 'master 0');
});

test('a minority reports the last agreed master and all replicas as down', async () => {
  const ring = await SimRing.start({ ...ONE_PARTITION, nodes: 5 });
  ring.world.network.isolate(['n4', 'n5']);
  await ring.world.pass(2000);
  const n4 = ring.pipeline('n4');
  assert.equal(await describeMaster(n4), 'n1 s_down,master,disconnected');
  assert.equal(await masterAt(n4), 'n1');
  assert.deepEqual(
    await listAt(n4, 'replicas'),
    ['n2', 'n3', 'n4', 'n5'].map((name) => `${name} s_down,slave,disconnected`),
  );
});

test('a master that is cut off does not offer itself, and announces its successor when it returns', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const heard = await listen(ring, 'n1', 'SUBSCRIBE +switch-master');
  ring.world.network.isolate(['n1']);
  await ring.world.pass(2000);
  assert.equal(await describeMaster(ring.pipeline('n1')), 'n1 s_down,master,disconnected');
  assert.match(String(await ring.pipeline('n1')('SENTINEL get-master-addr-by-name mymaster')), /^-IDONTKNOW/);
  ring.world.network.heal();
  await ring.world.pass(20_000);
  assert.deepEqual(heard, ['+switch-master mymaster n1 7379 n2 7379']);
});

test('a master that is cut off disconnects its clients, if any node has had a Sentinel client', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const socket = ring.openSocket('n1', () => {});
  socket.receive(encodeRespCommand(['PING']));
  await masterAt(ring.pipeline('n3'));
  await ring.world.pass(10);
  ring.cutOff('n1');
  await ring.world.until(() => socket.destroyed, { withinMs: 3000 });
});

test('a node that starts alone offers no master, and announces the first one that it hears of', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  await ring.stopNode('n1');
  ring.world.network.isolate(['n1']);
  await ring.startNode('n1');
  assert.equal(await describeMaster(ring.pipeline('n1')), 'n1 s_down,master,disconnected');
  assert.match(String(await ring.pipeline('n1')('SENTINEL get-master-addr-by-name mymaster')), /^-IDONTKNOW/);
  const heard = await listen(ring, 'n1', 'SUBSCRIBE +switch-master');
  ring.world.network.heal();
  await ring.world.pass(20_000);
  assert.deepEqual(heard, ['+switch-master mymaster n2 7379 n2 7379']);
});

test('with the policy "serve", an isolated node offers itself as the master, without announcing that', async () => {
  const ring = await SimRing.start({ ...ONE_PARTITION, sentinelMinority: 'serve' });
  const heard = await listen(ring, 'n3', 'SUBSCRIBE +switch-master');
  const n3 = ring.pipeline('n3');
  await listAt(n3, 'replicas');
  ring.world.network.isolate(['n3']);
  await ring.world.pass(2000);
  assert.deepEqual([await describeMaster(n3), await masterAt(n3), await roleAt(n3)], ['n3 master', 'n3', 'master 0']);
  ring.world.network.heal();
  await ring.world.pass(20_000);
  assert.deepEqual([await describeMaster(n3), heard], ['n1 master', []]);
});

test('an isolated node publishes no +switch-master, and answers CKQUORUM with NOQUORUM', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const heard = await listen(ring, 'n3', 'SUBSCRIBE +switch-master');
  ring.world.network.isolate(['n3']);
  await ring.world.pass(20_000);
  assert.match(String((await ring.pipeline('n3')('SENTINEL ckquorum mymaster'))[0]), /^-NOQUORUM 1 usable/);
  assert.match(String((await ring.pipeline('n2')('SENTINEL ckquorum mymaster'))[0]), /^OK 2 usable/);
  ring.world.network.heal();
  await ring.world.pass(20_000);
  assert.deepEqual(heard, []);
});

test('a master that is being removed publishes +switch-master before it stops', async () => {
  const ring = await SimRing.start({ ...ONE_PARTITION, nodes: 4 });
  const heard = await listen(ring, 'n1', 'SUBSCRIBE +switch-master');
  await drain(ring, 'n1');
  await ring.world.pass(100);
  assert.match(heard[0] ?? '', /^\+switch-master mymaster n1 7379 n[234] 7379$/);
});

test('PSUBSCRIBE * receives Sentinel events only if the client library is Lettuce', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const application = await listen(ring, 'n2', 'PSUBSCRIBE *');
  const lettuce = await listen(ring, 'n2', 'CLIENT SETINFO lib-name Lettuce', 'PSUBSCRIBE *');
  ring.sim('n3').crash('process');
  await ring.world.pass(1000);
  assert.deepEqual([application, lettuce], [[], ['+sdown slave n3:7379 n3 7379 @ mymaster n1 7379']]);
});
