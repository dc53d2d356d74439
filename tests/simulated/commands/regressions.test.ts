/** Regression tests for the server and node in a simulated world: scenarios that once failed, or easily could. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command, CheckingClient } from '../../support/simulated-server/checking-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const MIB = 1024 * 1024;
const SLOW_POOL = { cruelty: 1, disk: { faults: { laterMs: [50, 50] as const } } };

let sets = 0;

function set(key: string, bytes = 10): Command & { kind: 'set' } {
  sets += 1;
  return { kind: 'set', key, value: `${sets}:${'x'.repeat(bytes)}` };
}

const get = (key: string): Command => ({ kind: 'get', key });
const del = (key: string): Command => ({ kind: 'del', key });
const PING: Command = { kind: 'ping' };

function codes({ replies }: CheckingClient): string[] {
  return replies.map((reply) => reply.split(' ')[0] as string);
}

/** Asserts that every command was answered correctly, and that acknowledged writes would survive a crash. */
async function assertSound(world: RespWorld, limitMs = 10_000): Promise<void> {
  const answered = await world.answered(limitMs);
  const left = world.clients.map(({ name, unanswered }) => `${name}: ${unanswered}`);
  assert.ok(answered, `unanswered: ${left.join(', ')}`);
  await world.judge(world.disk.snapshot('dropped'), world.ledger.known(), 'the end');
  assert.deepEqual(world.ledger.violations, []);
  assert.equal(world.stopped, undefined);
}

for (const cruelty of [0, 1]) {
  test(`a SET on an idle connection is answered after its ${cruelty === 0 ? 'inline' : 'thread-pool'} sync`, async () => {
    const world = await RespWorld.open({ cruelty });
    const client = world.connect();
    for (let n = 1; n <= 5; n += 1) {
      client.send(set('a'));
      assert.deepEqual(codes(client).length, n - 1, 'not before its sync');
      await assertSound(world);
      assert.deepEqual(codes(client), Array(n).fill('OK'));
      await world.scheduler.runFor(3000);
    }
  });
}

test("a SET on a full disk gets DISKFULL even if another client's DEL commits in the same loop turn", async () => {
  for (const cruelty of [0, 1]) {
    const world = await RespWorld.open({ cruelty });
    const [one, other] = [world.connect(), world.connect()];
    other.send(set('b'), set('c'));
    await assertSound(world);
    world.fill(200);
    // The DEL arrives after the SET has been refused, but before the SET's reply has been sent.
    one.send(set('a', 5000));
    world.clock.onTurnEnd(() => other.send(del('b'), get('b')));
    await world.scheduler.runFor(1);
    await assertSound(world);
    assert.deepEqual(codes(one), ['DISKFULL']);
    assert.deepEqual(codes(other), ['OK', 'OK', '1', 'nothing']);
  }
});

test('on a full disk, a pending SET fails but a DEL succeeds, even after the clock jumps forward', async () => {
  const world = await RespWorld.open(SLOW_POOL);
  const [one, other] = [world.connect(), world.connect()];
  other.send(set('b'));
  await assertSound(world);
  world.fill(500);
  one.send(PING, set('small'));
  await world.scheduler.runFor(1);
  // The sync of `small` is still running on the thread pool, so this SET stays in the open batch after its event-loop
  // turn.
  one.send(set('a', 5000), PING);
  await world.scheduler.runFor(1);
  assert.deepEqual(codes(one), ['PONG']);
  world.clock.jumpWall(60_000);
  other.send(del('b'), get('b'));
  await assertSound(world);
  assert.deepEqual(codes(one).slice(0, 3), ['PONG', 'OK', 'DISKFULL']);
  assert.deepEqual(codes(other), ['OK', '1', 'nothing']);
});

test('a pipelined SET, no-op DEL and GET are answered correctly after the clock jumps forward', async () => {
  for (const cruelty of [0, 1]) {
    const world = await RespWorld.open({ cruelty });
    const client = world.connect();
    client.send(set('x'));
    await assertSound(world);
    for (let n = 0; n < 5; n += 1) {
      const { logBytes } = world.node.figures().engine;
      world.clock.jumpWall(20_000);
      const first = set('s');
      client.send(first, del('nokey'), get('x'), get('s'));
      await assertSound(world);
      assert.ok(world.node.figures().engine.logBytes > logBytes);
      assert.deepEqual(codes(client).slice(-4, -2), ['OK', '0']);
      assert.equal(client.replies.at(-1), first.value);
    }
  }
});

test('clients that are paused because too many writes await a disk sync resume after the sync', async () => {
  const world = await RespWorld.open({ ...SLOW_POOL, workMemory: { largeBytes: 4 * MIB } });
  const [writer, reader, idle] = [world.connect(), world.connect(), world.connect()];
  reader.send(get('nokey'));
  writer.send(set('a'));
  await world.scheduler.runFor(1);
  assert.equal(codes(reader).length, 1);
  // The sync of `a` is still running on the thread pool, so all these writes must wait for it.
  for (let n = 0; n < 5; n += 1) writer.send(set(`big ${n}`, 2 * MIB));
  // With these options, every command runs in its own event-loop turn.
  await world.scheduler.runFor(1);
  assert.ok(world.node.engine.openBytes >= 8 * MIB);
  assert.ok(world.node.engine.openBytes < 11 * MIB);
  reader.send(get('nokey'), get('nokey'));
  idle.send(PING, get('nokey'));
  await world.scheduler.runFor(1);
  assert.deepEqual([codes(reader).length, codes(idle).length], [1, 0], 'they are stopped');
  await assertSound(world);
});

test('a client is paused above 256 KiB of unsent replies, and resumes once they are sent', async () => {
  const world = await RespWorld.open(SLOW_POOL);
  const [writer, reader] = [world.connect(), world.connect()];
  writer.send(set('first'));
  await world.scheduler.runFor(1);
  // The sync of `first` is still running on the thread pool. The write of `big` and the reads of it must wait, whatever
  // their size.
  writer.send(set('big', 200 * 1024));
  reader.send(...Array.from({ length: 20 }, () => get('big')), PING);
  await world.scheduler.runFor(1);
  assert.equal(codes(reader).length, 0);
  await assertSound(world);
});

test('a client that does not read its replies is paused, and gets them all once it reads', async () => {
  const world = await RespWorld.open();
  const client = world.connect(1000);
  client.send(set('big', 100 * 1024));
  await assertSound(world);
  client.socket.stall();
  client.send(...Array.from({ length: 50 }, () => get('big')));
  await world.scheduler.runFor(100);
  assert.ok(client.unanswered > 40, 'it is not answered into memory');
  for (let n = 0; n < 10; n += 1) {
    client.socket.sip();
    await world.scheduler.runFor(1);
  }
  client.socket.drain();
  await assertSound(world);
  assert.ok(client.socket.takenBytes > 50 * 100 * 1024);
});

test('a pipeline paused by its reply backlog is fully answered after its first write gets DISKFULL', async () => {
  for (const tail of [0, 3, 400]) {
    const world = await RespWorld.open(SLOW_POOL);
    const client = world.connect();
    client.send(set('big', 100 * 1024));
    await assertSound(world);
    world.fill(500);
    const reads = Array.from({ length: 5 }, () => get('big'));
    const rest = Array.from({ length: tail }, () => PING);
    client.send(set('refused', 5000), ...reads, get('refused'), del('big'), get('big'), ...rest);
    await assertSound(world);
    assert.equal(codes(client)[1], 'DISKFULL');
    const after = client.replies.slice(7, 10);
    assert.ok(['nothing', 'DISKFULL'].includes(after[0]?.split(' ')[0] as string), after[0]);
    assert.equal(client.replies.length, 10 + tail);
  }
});

test('shutdown answers running commands, makes their writes durable, and closes every connection', async () => {
  for (const cruelty of [0, 1]) {
    const world = await RespWorld.open({ cruelty, disk: { faults: { laterMs: [50, 50] } } });
    const [held, idle, late] = [world.connect(), world.connect(), world.connect()];
    held.send(set('a'));
    await world.scheduler.runFor(cruelty === 0 ? 0 : 1);
    held.send(set('b'), get('b'));
    // With `cruelty` 1, every command runs in its own event-loop turn.
    if (cruelty === 1) await world.scheduler.runFor(1);
    world.server.finish();
    const closing = world.node.close();
    idle.socket.push(late.encode([]));
    await world.scheduler.settle(closing);
    await world.scheduler.settle(world.server.close());
    await assertSound(world);
    assert.deepEqual(codes(held).slice(0, 2), ['OK', 'OK']);
    assert.ok(world.clients.every(({ socket }) => socket.ended));
  }
});

test('a client that half-closes right after sending is answered before the connection ends', async () => {
  for (const cruelty of [0, 1]) {
    const world = await RespWorld.open({ cruelty });
    const client = world.connect();
    client.send(set('a'), get('a'), PING);
    client.socket.push(null);
    await assertSound(world);
    await world.scheduler.runUntilIdle();
    assert.ok(client.socket.ended);
  }
});

test('after a failed sync, no unsynced write is acknowledged, and every connection is closed', async () => {
  for (const cruelty of [0, 1]) {
    const world = await RespWorld.open({ cruelty });
    const [client, idle] = [world.connect(), world.connect()];
    client.send(set('a'));
    await assertSound(world);
    world.disk.faults.failSync(1, 'dropped');
    client.send(set('b'), get('b'));
    await world.scheduler.runFor(100);
    assert.deepEqual(codes(client), ['OK']);
    assert.ok(client.socket.destroyed && idle.socket.destroyed);
    assert.notEqual(world.stopped, undefined);
    assert.deepEqual(world.ledger.violations, []);
  }
});
