/** Sentinel's queries and events on a simulated ring, while nodes fail, are cut off and leave. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MASTER_SWITCH_DELAY_MS } from '@torc/commands/admin/sentinel/master-tracker';
import { type Name, type Pipeline, type PlainReply, SimRing } from '../transcripts/sim-ring.ts';

async function masterAt(node: Pipeline): Promise<PlainReply | undefined> {
  const [address] = await node('SENTINEL get-master-addr-by-name mymaster');
  return (address as PlainReply[])[0];
}

/** Lists the host and the flags of each instance. */
async function listAt(node: Pipeline, subcommand: string): Promise<string[]> {
  const [list] = await node(`SENTINEL ${subcommand} mymaster`);
  return (list as string[][]).map((fields) => `${fields[3]} ${fields[9]}`).sort();
}

/** Runs commands that end with a subscription, and collects each later message as its channel and payload. */
async function listen(ring: SimRing, name: Name, ...commands: readonly string[]): Promise<string[]> {
  const messages: string[] = [];
  await ring.pipeline(name, (push) => messages.push((push as string[]).slice(-2).join(' ')))(...commands);
  return messages;
}

async function leaderAt(node: Pipeline): Promise<PlainReply | undefined> {
  const [slots] = await node('CLUSTER SLOTS');
  return (slots as PlainReply[][][])[0]?.[2]?.[0];
}

test('every node names the leader, lists the others as replicas, and lists all but itself as Sentinels', async () => {
  const ring = await SimRing.start(4);
  await ring.pass(20_000);
  const names = ['n1', 'n2', 'n3', 'n4'] as const;
  const leader = await leaderAt(ring.pipeline('n1'));
  for (const name of names) assert.equal(await masterAt(ring.pipeline(name)), leader, name);
  const replicas = names.filter((name) => name !== leader).map((name) => `${name} slave`);
  assert.deepEqual(await listAt(ring.pipeline('n2'), 'replicas'), replicas);
  assert.deepEqual(await listAt(ring.pipeline('n2'), 'sentinels'), ['n1 sentinel', 'n3 sentinel', 'n4 sentinel']);
});

test('when the master is killed, each node notifies its own subscribers once, within a second', async () => {
  const ring = await SimRing.start(3);
  const heard = [await listen(ring, 'n2', 'SUBSCRIBE +switch-master'), await listen(ring, 'n3', 'PSUBSCRIBE +sw*')];
  ring.killAfter(0, 'n1');
  await ring.pass(1000);
  for (const messages of heard) assert.match(messages.join('|'), /^\+switch-master mymaster n1 7379 n[23] 7379$/);
  assert.ok((await listAt(ring.pipeline('n3'), 'replicas')).includes('n1 s_down,slave,disconnected'));
  await ring.pass(MASTER_SWITCH_DELAY_MS + 3000);
  for (const name of ['n2', 'n3'] as const)
    assert.equal(await masterAt(ring.pipeline(name)), await leaderAt(ring.pipeline(name)));
});

test('Sentinel reports the current leader as master, also while a restarted node regains leadership', async () => {
  const ring = await SimRing.start(3);
  ring.killAfter(0, 'n1');
  await ring.pass(3000);
  await ring.startNode('n1');
  const n3 = ring.pipeline('n3');
  const seen = new Set<string>();
  for (let step = 0; step < 200; step += 1) {
    await ring.pass(100);
    const master = await masterAt(n3);
    assert.equal(master, await leaderAt(n3));
    seen.add(master === 'n1' ? 'n1 master' : ((await listAt(n3, 'replicas'))[0] as string));
  }
  assert.ok(seen.has('n1 slave') && seen.has('n1 master'), [...seen].join());
});

test('an isolated node publishes no +switch-master, and answers CKQUORUM with NOQUORUM', async () => {
  const ring = await SimRing.start(3);
  const heard = await listen(ring, 'n3', 'SUBSCRIBE +switch-master');
  ring.network.isolate(['n3']);
  await ring.pass(2 * MASTER_SWITCH_DELAY_MS);
  assert.match(String((await ring.pipeline('n3')('SENTINEL ckquorum mymaster'))[0]), /^-NOQUORUM 1 usable/);
  assert.match(String((await ring.pipeline('n2')('SENTINEL ckquorum mymaster'))[0]), /^OK 2 usable/);
  ring.network.heal();
  await ring.pass(2 * MASTER_SWITCH_DELAY_MS);
  assert.deepEqual(heard, []);
});

test('a master that is being removed publishes +switch-master before it stops', async () => {
  const ring = await SimRing.start(4);
  const heard = await listen(ring, 'n1', 'SUBSCRIBE +switch-master');
  await ring.drain('n1');
  await ring.pass(100);
  assert.match(heard[0] ?? '', /^\+switch-master mymaster n1 7379 n[234] 7379$/);
});

test('PSUBSCRIBE * receives Sentinel events only if the client library is Lettuce', async () => {
  const ring = await SimRing.start(3);
  const application = await listen(ring, 'n2', 'PSUBSCRIBE *');
  const lettuce = await listen(ring, 'n2', 'CLIENT SETINFO lib-name Lettuce', 'PSUBSCRIBE *');
  ring.killAfter(0, 'n3');
  await ring.pass(1000);
  assert.deepEqual([application, lettuce], [[], ['+sdown slave n3:7379 n3 7379 @ mymaster n1 7379']]);
});
