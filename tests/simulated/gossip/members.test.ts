/** Tests gossip on complete simulated nodes: failure detection and message cost. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Connection } from '@torc/base/ports/transport';
import type { SimRing } from '@torc/testkit/sim-ring';
import { decodeMessage } from '@torc/wire/peer/codec';
import { SimConnection } from '@torc/sim/network/connection';
import { start, startRing, writeAll } from '../recovery/ring.ts';

function healthOf(cluster: SimRing, at: string, id: string): string {
  return cluster.node(at).gossip.statusOf(cluster.sim(id).actor).health;
}

/** Returns a list to which the receiver and kind of each later message are appended. */
function tap(t: TestContext): string[] {
  const sent: string[] = [];
  const { send } = Object.getOwnPropertyDescriptors(SimConnection.prototype);
  t.mock.method(
    SimConnection.prototype,
    'send',
    function (this: Connection, bytes: Uint8Array, from: number, to: number) {
      sent.push(`${this.peer?.node} ${decodeMessage(bytes, from, to).kind}`);
      return send.value?.call(this, bytes, from, to);
    },
  );
  return sent;
}

test('writes fail over before gossip marks a killed node down, and it is marked alive after its restart', async () => {
  const cluster = await startRing('killed');
  cluster.sim('a1').crash('process');
  await writeAll(cluster, 'a2', 'b');
  assert.equal(healthOf(cluster, 'a2', 'a1'), 'alive');
  await cluster.world.until(
    () => healthOf(cluster, 'a2', 'a1') === 'down' && healthOf(cluster, 'a3', 'a1') === 'down',
    { withinMs: 5000 },
  );
  const { accusers, silentMs } = cluster.node('a2').gossip.statusOf(1);
  assert.deepEqual(accusers, ['a2', 'a3']);
  assert.ok(silentMs >= 3500 && silentMs <= 5000, `${silentMs} ms`);
  await start(cluster, 'a1');
  await cluster.world.until(() => healthOf(cluster, 'a2', 'a1') === 'alive', { withinMs: 1000 });
});

test('if only the link between two nodes is cut, they see the disconnection, but gossip keeps both alive', async () => {
  const cluster = await startRing('one link');
  cluster.world.disableRelays();
  cluster.world.network.cut([cluster.sim('a1').host], [cluster.sim('a2').host]);
  await cluster.world.until(() => cluster.node('a1').peers.isDown(2), { withinMs: 1100 });
  await cluster.world.pass(15_000);
  assert.deepEqual([healthOf(cluster, 'a1', 'a2'), healthOf(cluster, 'a2', 'a1')], ['alive', 'alive']);
  assert.equal(cluster.node('a2').gossip.figures().denials, 0);
});

test('an idle ring of twelve sends only gossip, and every node still detects an isolated member', async (t) => {
  const cluster = await startRing('idle', { nodes: 12 });
  await cluster.world.pass(1000);
  const sent = tap(t);
  await cluster.world.pass(1000);
  assert.deepEqual(
    sent.filter((line) => !line.endsWith('gossip')),
    [],
  );
  assert.ok(sent.length <= 12 * 42, `${sent.length} messages`);
  cluster.cutOff('a12');
  const others = cluster.world.members.slice(0, -1);
  await cluster.world.until(() => others.every(({ running }) => running.peers.isDown(12)), { withinMs: 3500 });
});
