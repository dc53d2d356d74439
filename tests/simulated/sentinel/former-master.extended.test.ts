/** Which connections a node closes when it ceases to be the master, and when. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import { ONE_PARTITION, quiesce } from '../../support/sharded-ring.ts';
import { startRing as startShapedRing } from '../membership/survived-failures.ts';

/** Starts a ring whose master is n1. Only n3 receives `query`. */
async function startRing(query: string, options: SimRingOptions = {}): Promise<SimRing> {
  const ring = await SimRing.start({ ...ONE_PARTITION, ...options });
  await ring.pipeline('n3')(query);
  await ring.world.pass(10);
  return ring;
}

function connect(ring: SimRing, name: string, ...commands: readonly string[]): { output: string; isOpen(): boolean } {
  const client = { output: '', isOpen: () => !socket.destroyed };
  const socket = ring.openSocket(name, (bytes) => (client.output += Buffer.from(bytes).toString()));
  socket.receive(Buffer.from(commands.map((command) => `${command}\r\n`).join('')));
  return client;
}

for (const [query, isOpen] of [
  ['SENTINEL masters', false],
  ['SENTINEL master mymaster', false],
  ['SENTINEL get-master-addr-by-name mymaster', false],
  ['SENTINEL replicas mymaster', false],
  ['SENTINEL master unknown', true],
] as const) {
  test(`after ${query}, a quiesced master ${isOpen ? 'keeps' : 'closes'} its data connections`, async () => {
    const ring = await startRing(query);
    const data = ['GET key', 'SUBSCRIBE news'].map((command) => connect(ring, 'n1', command));
    const others = ['SENTINEL myid', 'SUBSCRIBE +switch-master'].map((command) => connect(ring, 'n1', command));
    others.push(connect(ring, 'n3', 'GET key'));
    await quiesce(ring, 'n1', 60_000);
    await ring.world.pass(2000);
    assert.deepEqual(
      [...data, ...others].map((client) => client.isOpen()),
      [isOpen, isOpen, true, true, true],
    );
    const later = connect(ring, 'n1', 'GET key');
    await ring.world.pass(3000);
    assert.ok(later.isOpen());
  });
}

test('commands in progress are answered, and those behind them are neither run nor rejected', async () => {
  const ring = await startRing('SENTINEL masters');
  const blocked = connect(ring, 'n1', 'BLPOP list 0', 'INCR count');
  ring.sim('n3').crash('process');
  const waiting = connect(ring, 'n1', 'SET key 1', 'WAIT 2 0', 'INCR count');
  await ring.world.pass(100);
  await quiesce(ring, 'n1', 60_000);
  await ring.world.pass(3000);
  assert.match(blocked.output, /^-UNBLOCKED .*\r\n$/);
  assert.match(waiting.output, /^\+OK\r\n:\d\r\n$/);
  assert.deepEqual([blocked.isOpen(), waiting.isOpen()], [false, false]);
  assert.deepEqual(await ring.pipeline('n2')('GET count'), [null]);
});

test('with the policy "serve", a master that is cut off keeps its clients until it hears of its successor', async () => {
  const ring = await startRing('SENTINEL masters', { sentinelMinority: 'serve' });
  const client = connect(ring, 'n1', 'PING');
  const cut = ring.cutOff('n1');
  await ring.world.pass(4000);
  assert.ok(client.isOpen());
  cut.heal();
  await ring.world.until(() => !client.isOpen());
});

test('a master that soon regains its majority keeps its clients', async () => {
  const ring = await startRing('SENTINEL masters');
  const client = connect(ring, 'n1', 'PING');
  for (const name of ['n2', 'n3']) ring.sim(name).crash('process');
  await ring.world.until(() => !ring.node('n1').sentinelMaster.hasMajority);
  await ring.startNode('n2');
  await ring.world.pass(3000);
  assert.ok(client.isOpen());
});

test('a master keeps its clients until the unreachable members are enough to replace it', async () => {
  const ring = await startShapedRing({ places: 'Ea1 Ea2 Ea3 Ea4' });
  const [address] = await ring.pipeline('n1')('SENTINEL get-master-addr-by-name mymaster');
  const [master = ''] = String(address).split(',');
  await ring.world.pass(10);
  const client = connect(ring, master, 'PING');
  const states: boolean[] = [];
  for (const member of ring.world.members.filter(({ id }) => id !== master)) {
    member.crash('process');
    await ring.world.pass(3000);
    states.push(client.isOpen());
  }
  assert.deepEqual(states, [true, true, false]);
});

test('a connection stays open between AUTH and its first command', async () => {
  const ring = await startRing('SENTINEL masters');
  const client = connect(ring, 'n1', 'AUTH default secret');
  await quiesce(ring, 'n1', 60_000);
  await ring.world.pass(2000);
  assert.deepEqual([client.output, client.isOpen()], ['+OK\r\n', true]);
});
