/** Publish and subscribe on a simulated ring, also under faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { LAZY_EXPIRY_CASES } from '@torc/testkit/clients/lazy-expiry-cases';
import { SEED } from '@torc/testkit/seed';
import { nodesInDc, SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { Reply } from '@torc/wire/resp/reply';
import { runPubSubWorkload } from '@torc/sim/workloads/pubsub';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { SimMember } from '@torc/sim/cluster/sim-member';

function newRing(): { readonly world: ClusterWorld; readonly nodes: readonly [SimMember, SimMember, SimMember] } {
  const { world } = new SimRing({ ...SMALL_SHARDED, members: nodesInDc('a', 3), partitionBits: 2 });
  return { world, nodes: world.members as [SimMember, SimMember, SimMember] };
}

function textOf(reply: Reply): string {
  if (Array.isArray(reply)) return reply.map(textOf).join(' ');
  return reply instanceof Uint8Array ? Buffer.from(reply).toString() : inspect(reply);
}

/** Sends a command on a new connection, which stays open, and returns the first reply. */
async function ask({ world }: { world: ClusterWorld }, member: SimMember, command: string): Promise<string> {
  const connection = member.connectRaw();
  connection.send(encodeRespCommand(command.split(' ')));
  await world.pass(1200);
  return textOf(connection.received[0] ?? null);
}

test('under faults, messages arrive in order, at most once, and only after their write commits', async () => {
  for (let seed = SEED; seed < SEED + Number(process.env['TORC_PUBSUB_SEEDS'] ?? 1); seed += 1) {
    const { violations, heard } = await runPubSubWorkload(seed, []);
    assert.deepEqual(violations, [], `TORC_SEED=${seed} repeats it`);
    assert.ok(heard > 100, `only ${heard} messages arrived`);
  }
});

test("PUBLISH ignores a dead node's subscribers, and a restarted node relearns subscribers and event settings", async () => {
  const ring = newRing();
  const [first, second, third] = ring.nodes;
  await ring.world.start();
  await ask(ring, first, 'CONFIG SET notify-keyspace-events Ex');
  await ask(ring, first, 'PSUBSCRIBE a*');
  await ask(ring, second, 'SUBSCRIBE ab');
  await ask(ring, third, 'SUBSCRIBE ab');
  assert.equal(await ask(ring, first, 'PUBLISH ab x'), '3');
  third.crash('process');
  await ring.world.pass(100);
  assert.equal(await ask(ring, first, 'PUBLISH ab x'), '2');
  assert.equal(first.running.node.broker.counts.droppedForPeers, 1);
  assert.equal(await ask(ring, first, 'PUBSUB NUMSUB ab'), 'ab 1');
  await ring.world.settle(third.start());
  await ring.world.pass(2000);
  assert.equal(await ask(ring, third, 'PUBLISH ab x'), '2');
  assert.equal(await ask(ring, third, 'CONFIG GET notify-keyspace-events'), 'notify-keyspace-events xE');
});

test('a member that starts for the first time learns the notify-keyspace-events setting', async () => {
  const ring = newRing();
  const [first, , late] = ring.nodes;
  await ring.world.start([late.id]);
  await ask(ring, first, 'CONFIG SET notify-keyspace-events Ex');
  await ring.world.settle(late.start());
  await ring.world.pass(1000);
  assert.equal(await ask(ring, late, 'CONFIG GET notify-keyspace-events'), 'notify-keyspace-events xE');
});

test('one subscriber receives exactly one event for each key that expires anywhere in the ring', async () => {
  const ring = newRing();
  const [first, second] = ring.nodes;
  await ring.world.start();
  await ask(ring, first, 'CONFIG SET notify-keyspace-events Ex');
  const [subscriber, writer] = [second.connectRaw(), first.connectRaw()];
  subscriber.send(encodeRespCommand(['SUBSCRIBE', '__keyevent@0__:expired']));
  const keys = Array.from({ length: 20 }, (_, n) => `key${n}`);
  for (const key of keys) writer.send(encodeRespCommand(['SET', key, 'value', 'PX', '500']));
  await ring.world.pass(300);
  assert.equal(subscriber.received.length, 1);
  await ring.world.pass(3000);
  const expected = keys.map((key) => `message __keyevent@0__:expired ${key}`);
  assert.deepEqual(subscriber.received.slice(1).map(textOf).sort(), expected.sort());
});

test('every node emits the same keyspace events as Redis, however an expiry is discovered', async () => {
  const ring = newRing();
  const [first] = ring.nodes;
  await ring.world.start();
  await ask(ring, first, 'CONFIG SET notify-keyspace-events AEnm');
  const subscriber = first.connectRaw();
  const { received } = subscriber;
  subscriber.send(encodeRespCommand(['PSUBSCRIBE', '__keyevent@0__:*']));
  for (const member of ring.nodes) {
    const connection = member.connectRaw();
    const eventsOf = async (commands: readonly string[], withinMs: number): Promise<string> => {
      const before = received.length;
      for (const command of commands) connection.send(encodeRespCommand(command.split(' ')));
      await ring.world.pass(withinMs);
      return received
        .slice(before)
        .map((event) => /__:(\w+)/.exec(textOf(event))?.[1])
        .join(' ');
    };
    for (const { setup, commands, events } of LAZY_EXPIRY_CASES) {
      await eventsOf(['DEL k {k}2'], 100);
      // Background expiry may come first, so its events are collected too.
      const heard = `${await eventsOf([setup], 30)} ${await eventsOf(commands, 600)}`.trimEnd();
      assert.equal(heard.replace(/^new h?set h?expire +/, ''), events, `${commands.join('; ')} at ${member.host}`);
    }
  }
});

test('the queue for a stalled peer is bounded, and the other peer gets every message', async () => {
  const ring = newRing();
  const [first, second, third] = ring.nodes;
  await ring.world.start();
  await ask(ring, first, 'PUBLISH opens connections');
  const subscriber = second.connectRaw();
  subscriber.send(encodeRespCommand(['SUBSCRIBE', 'large']));
  await ring.world.pass(100);
  ring.world.disableRelays();
  ring.world.network.cut([first.host], [third.host]);
  const { broker } = first.running.node;
  const message = { kind: 'channel', channel: Buffer.from('large'), payload: new Uint8Array(100_000) } as const;
  for (let n = 0; n < 400; n += 1) {
    broker.publish(message);
    await ring.world.pass(2);
  }
  await ring.world.pass(500);
  assert.equal(subscriber.received.length, 401);
  // The queue holds 32 MiB, and the simulated socket buffers another one.
  assert.equal(Math.round(((400 - broker.counts.droppedForPeers) * 100_000) / 2 ** 20), 33);
  const queuedMiB = first.running.peers.links().map(({ bulkQueuedBytes }) => Math.round(bulkQueuedBytes / 2 ** 20));
  assert.deepEqual(queuedMiB, [0, 32]);
});
