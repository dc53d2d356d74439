/** Waiters on a simulated ring: their order, and how they follow their keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { bytesToText } from '@torc/sim/cluster/buckets';
import type { ReplyRecordingConnection } from '@torc/sim/cluster/reply-recording-connection';

const KEY = 'jobs';

interface Cast {
  readonly cluster: SimRing;
  readonly leader: string;
  readonly follower: string;
  /** The member without a replica of the key. */
  readonly outsider: string;
}

async function startRing(seed: string): Promise<Cast> {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed, members: nodesInDc('a', 4), partitionBits: 1 });
  const leader = cluster.leader(KEY) ?? assert.fail('no leader');
  const replicas = cluster.replicas(KEY);
  const follower = replicas.find((id) => id !== leader) as string;
  const outsider = cluster.world.members.find(({ id }) => !replicas.includes(id))?.id as string;
  return { cluster, leader, follower, outsider };
}

async function send(cluster: SimRing, id: string, command: string, forMs = 30): Promise<ReplyRecordingConnection> {
  const connection = cluster.sim(id).connectRaw();
  connection.send(encodeRespCommand(command.split(' ')));
  await cluster.world.pass(forMs);
  return connection;
}

function shown(reply: Reply): string {
  if (reply instanceof ErrorReply) return reply.text;
  if (reply instanceof Uint8Array) return bytesToText(reply);
  return Array.isArray(reply) ? reply.map(shown).join(' ') : JSON.stringify(reply);
}

const repliesOf = ({ received }: ReplyRecordingConnection): string => received.map(shown).join();

test('blocked clients on different nodes are served in order of arrival, also after a failover', async () => {
  const { cluster, leader, follower, outsider } = await startRing('order');
  const waiters: ReplyRecordingConnection[] = [];
  for (const id of [outsider, follower, outsider, follower]) waiters.push(await send(cluster, id, `BLPOP ${KEY} 0`));
  await send(cluster, leader, `RPUSH ${KEY} a`);
  cluster.sim(leader).crash('process');
  await send(cluster, follower, `LLEN ${KEY}`, 2500);
  for (const element of ['b', 'c']) await send(cluster, follower, `RPUSH ${KEY} ${element}`, 100);
  assert.deepEqual(waiters.map(repliesOf), ['jobs a', 'jobs b', 'jobs c', '']);
});

test('an element that is reserved for a stalled blocked client goes to the next blocked client', async () => {
  const { cluster, leader, follower, outsider } = await startRing('reserved');
  const stalled = await send(cluster, outsider, `BLPOP ${KEY} 0`);
  const next = await send(cluster, follower, `BLPOP ${KEY} 0`);
  cluster.sim(outsider).clock.block(300);
  await send(cluster, leader, `RPUSH ${KEY} a`, 40);
  assert.equal(repliesOf(next), '');
  await cluster.world.pass(100);
  assert.equal(repliesOf(next), 'jobs a');
  await cluster.world.pass(300);
  await send(cluster, leader, `RPUSH ${KEY} b`, 100);
  assert.equal(repliesOf(stalled), 'jobs b');
});

test('a client that is blocked at an isolated leader is served by the new leader after healing', async () => {
  const { cluster, leader, follower } = await startRing('former leader');
  const waiter = await send(cluster, leader, `BLPOP ${KEY} 0`);
  const cut = cluster.cutOff(leader);
  assert.equal(repliesOf(await send(cluster, follower, `RPUSH ${KEY} a b`, 2500)), '2');
  assert.equal(repliesOf(waiter), '');
  cut.heal();
  await cluster.world.until(() => waiter.received.length > 0, { withinMs: 5000 });
  assert.equal(repliesOf(waiter), 'jobs a');
  assert.equal(repliesOf(await send(cluster, follower, `LRANGE ${KEY} 0 -1`, 500)), 'b');
});

test('a pop across slots checks its keys together, and takes from the first that has an element', async () => {
  const cluster = await SimRing.start({ unsharded: [], partitionBits: 3, hasFixedLatency: true });
  const pipeline = cluster.pipeline('n1');
  const pop = `BLPOP ${Array.from({ length: 70 }, (_, n) => `q${n}`).join(' ')}`;
  const beganMs = cluster.world.scheduler.nowMs();
  assert.deepEqual(await pipeline(`${pop} 0.001`), [null]);
  const virtualMs = cluster.world.scheduler.nowMs() - beganMs;
  assert.ok(virtualMs < 15, `a round trip takes 2 ms, and the pop took ${virtualMs} ms`);
  await pipeline('RPUSH q68 c', 'RPUSH q20 b', 'RPUSH q7 a', 'SET q69 text');
  for (const reply of [/^q7,a$/, /^q20,b$/, /^q68,c$/, /^-WRONGTYPE/])
    assert.match(String(await pipeline(`${pop} 0.001`)), reply);
  await pipeline('DEL q69');
  const waiter = await send(cluster, 'n2', `${pop} 0`);
  await send(cluster, 'n3', 'RPUSH q40 d');
  assert.equal(repliesOf(waiter), 'q40 d');
});
