/** A client that closes its side of the connection during a blocking command gets no reply, as in Redis. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';
import { FakeSocket } from '../../support/simulated-server/fake-socket.ts';
import { encodeCommands } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const BLOCKING = [
  'BLPOP a b 0',
  'BRPOP a 0',
  'BRPOPLPUSH a b 0',
  'BLMOVE a b LEFT LEFT 0',
  'BLMPOP 0 2 a b LEFT',
  'BZPOPMIN a 0',
  'BZPOPMAX a b 0',
  'BZMPOP 0 1 a MIN',
  'XREAD BLOCK 0 STREAMS stream $',
  'XREADGROUP GROUP group c BLOCK 0 STREAMS stream >',
];

const NODES = ['n1', 'n2', 'n3'];

/** Sends the commands, half-closes after `afterMs`, and returns all that arrives before the node closes its side. */
async function halfClose(ring: SimRing, id: string, commands: string[], afterMs: number): Promise<string> {
  let received = '';
  const socket = ring.openSocket(id, (bytes) => (received += Buffer.from(bytes).toString()));
  socket.receive(encodeCommands(commands));
  ring.sim(id).clock.setTimer(afterMs, () => socket.emit('end'));
  await ring.world.until(() => socket.destroyed, { stepMs: 5 });
  return received;
}

test('a standalone node answers only the commands before the blocking one', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  for (const command of BLOCKING) {
    let received = '';
    const socket = new FakeSocket({ highWaterMark: 1024, onSent: (bytes) => (received += bytes.toString()) });
    world.server.accept(socket.asSocket());
    socket.push(encodeCommands(['DEL none', 'XGROUP CREATE stream group $ MKSTREAM', command, 'PING']));
    socket.push(null);
    assert.ok(await world.scheduler.runUntil(() => socket.ended, 10_000));
    assert.match(received, /^:0\r\n(\+OK|-BUSYGROUP .*)\r\n$/, command);
  }
  assert.equal(world.server.info.blockedClients, 0);
});

for (const [layout, options] of Object.entries({ unsharded: {}, sharded: { unsharded: [] } })) {
  test(`no member replies, runs later commands or loses an element: ${layout}`, async () => {
    const ring = await SimRing.start(options);
    const other = ring.pipeline('n1');
    await other('XGROUP CREATE stream group $ MKSTREAM');
    for (const id of NODES) {
      for (const command of BLOCKING) {
        for (const afterMs of [0, 100]) {
          assert.equal(await halfClose(ring, id, ['PING', command, 'SET late 1'], afterMs), '+PONG\r\n', command);
        }
      }
    }
    assert.deepEqual(await other('EXISTS late', 'RPUSH a x', 'LPOP a'), [0, 1, 'x']);
    for (const id of NODES) {
      await other('RPUSH a x');
      assert.equal(await halfClose(ring, id, ['BLPOP a 0', 'PING'], 0), '*2\r\n$1\r\na\r\n$1\r\nx\r\n+PONG\r\n');
      assert.equal(await halfClose(ring, id, ['SET k v', 'WAIT 2 0'], 0), '+OK\r\n:2\r\n');
    }
  });
}

test('an element that is pushed while the client half-closes is delivered or stays', async () => {
  const ring = await SimRing.start();
  const other = ring.pipeline('n1');
  const outcomes = new Set<boolean>();
  for (const id of NODES) {
    for (let afterMs = 48; afterMs < 70; afterMs += 0.5) {
      const pusher = ring.openSocket('n1', () => {});
      ring.sim('n1').clock.setTimer(50, () => pusher.receive(encodeCommands(['RPUSH a x'])));
      const received = await halfClose(ring, id, ['BLPOP a 0'], afterMs);
      await ring.world.pass(100);
      const [left] = await other('LPOP a');
      assert.equal(received, left === 'x' ? '' : '*2\r\n$1\r\na\r\n$1\r\nx\r\n');
      outcomes.add(left === 'x');
    }
  }
  assert.equal(outcomes.size, 2);
});
