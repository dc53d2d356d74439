/** Tests each fault of the simulated network: which end sees which event, and when. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '@torc/base/ports/transport';
import type { NetworkPartitionKind } from '../../src/network/path.ts';
import { SimClock } from '../../src/clock.ts';
import { RELIABLE_NETWORK } from '../../src/network/settings.ts';
import { identityOf, recordingHandler } from './fixtures.ts';
import { sendText, TestNetwork } from './test-network.ts';

const { silenceMs, connectMs } = RELIABLE_NETWORK.limits;

/** Returns a network in which `a` has connected to `b`, and both ends of the connection are open. */
async function talking(world: TestNetwork = new TestNetwork(['a', 'b'])): Promise<TestNetwork> {
  sendText(world.dial('a', 'b'), 'hello');
  await world.until('b< got hello');
  world.takeEvents();
  return world;
}

test('a silent network partition loses no message if it heals before the idle timeout', async () => {
  const world = await talking();
  const near = world.dial('a', 'b', 'bulk');
  await world.until('a opened');
  world.takeEvents();
  const cut = world.network.cut(['a'], ['b']);
  sendText(near, 'one');
  await world.scheduler.runFor(silenceMs / 2);
  sendText(near, 'two');
  assert.deepEqual(world.takeEvents(), []);
  cut.heal();
  await world.until('b< got two');
  assert.deepEqual(world.takeEvents(), ['b< got one', 'b< got two']);
  await world.scheduler.runFor(silenceMs * 2);
  assert.deepEqual(world.takeEvents(), []);
});

test('a long silent network partition times out both ends of a connection, and new connections', async () => {
  const world = await talking();
  world.network.cut(['a'], ['b']);
  const startMs = world.scheduler.nowMs();
  world.dial('b', 'a');
  await world.until('b closed timed-out');
  assert.equal(Math.round(world.timeOf('b closed timed-out') - startMs), connectMs);
  await world.until('a closed timed-out');
  await world.until('b< closed timed-out');
  for (const row of ['a closed timed-out', 'b< closed timed-out']) {
    const afterMs = world.timeOf(row) - startMs;
    assert.ok(afterMs >= silenceMs && afterMs <= silenceMs * 1.25, `${row} after ${afterMs} ms`);
  }
});

test('in a one-way partition the receiving end times out, and its reset reaches the other end', async () => {
  const world = await talking();
  world.network.cutOneWay(['a'], ['b']);
  sendText(world.taken[0] as Connection, 'still here');
  await world.until('a got still here');
  await world.until('a closed reset');
  assert.deepEqual(world.log, ['a got still here', 'b< closed timed-out', 'a closed reset']);
  assert.ok(world.timeOf('a closed reset') - world.timeOf('b< closed timed-out') < 10);
  world.takeEvents();
  world.dial('a', 'b');
  world.dial('b', 'a');
  await world.scheduler.runFor(connectMs + 1);
  assert.deepEqual(world.takeEvents().sort(), ['a closed timed-out', 'b closed timed-out']);
});

test('a partition that rejects packets resets open connections and refuses new ones', async () => {
  const world = await talking();
  const startMs = world.scheduler.nowMs();
  const cut = world.network.cut(['a'], ['b'], 'refuse');
  world.dial('a', 'b');
  await world.until('a closed refused');
  assert.ok(world.timeOf('a closed refused') - startMs < 5, 'a refusal is quick');
  await world.until('a closed reset');
  await world.until('b< closed reset');
  assert.ok(world.scheduler.nowMs() - startMs <= RELIABLE_NETWORK.probeMs, 'noticed by the first probe');
  cut.heal();
  world.takeEvents();
  await talking(world);
});

test('overlapping partitions are healed independently, and `heal` removes all of them', async () => {
  const world = await talking();
  const kinds: NetworkPartitionKind[] = ['stall', 'stall'];
  const [first, second] = kinds.map((kind) => world.network.cut(['b'], ['a'], kind));
  first?.heal();
  first?.heal();
  world.dial('a', 'b');
  await world.until('a closed timed-out');
  second?.heal();
  await world.scheduler.runFor(silenceMs * 2);
  world.takeEvents();
  await talking(world);
  world.network.cut(['a'], ['b']);
  world.network.isolate(['b'], 'refuse');
  world.network.heal();
  await talking(world);
});

test('the hosts of an isolated rack or data centre can reach each other, but no other host', async () => {
  const world = new TestNetwork([
    { name: 'a', rack: 'r1', dc: 'east' },
    { name: 'b', rack: 'r1', dc: 'east' },
    { name: 'c', rack: 'r2', dc: 'east' },
    { name: 'd', rack: 'r1', dc: 'west' },
  ]);
  const reaches = async (from: string, to: string): Promise<boolean> => {
    world.takeEvents();
    world.dial(from, to).send(new Uint8Array(1), 0, 1);
    await world.scheduler.runFor(connectMs + 1);
    return world.takeEvents().includes(`${from} opened`);
  };
  const rack = world.network.isolate(['a', 'b']);
  const seen = [await reaches('a', 'b'), await reaches('a', 'c'), await reaches('d', 'b'), await reaches('c', 'd')];
  assert.deepEqual(seen, [true, false, false, true]);
  rack.heal();
  world.network.isolate(['a', 'b', 'c'], 'refuse');
  const after = [await reaches('a', 'c'), await reaches('c', 'b'), await reaches('b', 'd'), await reaches('d', 'a')];
  assert.deepEqual(after, [true, true, false, false]);
});

test('killing a process resets its peers, refuses new connections, and calls none of its handlers', async () => {
  const world = await talking();
  const startMs = world.scheduler.nowMs();
  world.kill('b');
  await world.until('a closed reset');
  assert.ok(world.scheduler.nowMs() - startMs < 3, 'within the delay');
  world.dial('a', 'b');
  await world.until('a closed refused');
  await world.scheduler.runFor(silenceMs * 2);
  assert.deepEqual(world.takeEvents(), ['a closed reset', 'a closed refused']);
});

test('peers of a powered-off host time out, or get a reset if it restarts before the timeout', async () => {
  for (const isBackSoon of [false, true]) {
    const world = await talking();
    const startMs = world.scheduler.nowMs();
    world.clocks.get('b')?.kill();
    world.network.powerOff('b');
    world.dial('a', 'b');
    await world.scheduler.runFor(silenceMs / 2);
    assert.deepEqual(world.takeEvents(), ['a closed timed-out']);
    if (isBackSoon) world.start('b', 2);
    const row = `a closed ${isBackSoon ? 'reset' : 'timed-out'}`;
    await world.until(row);
    assert.equal(world.timeOf(row) - startMs < silenceMs, isBackSoon);
  }
});

test('after a process restarts, its old connections are reset and new ones carry its new boot counter', async () => {
  const world = await talking();
  world.kill('b');
  world.start('b', 2);
  const connection = world.dial('a', 'b');
  sendText(connection, 'new');
  await world.until('b< got new');
  assert.equal(connection.peer?.boot, 2);
  await world.scheduler.runFor(silenceMs * 2);
  assert.deepEqual(world.log, ['a closed reset', 'b< opened', 'a opened', 'b< got new']);
});

test('resetting bulk-transfer connections loses some messages in flight, but leaves urgent connections open', async () => {
  const arrived = new Set<number>();
  for (let seed = 1; seed <= 12; seed++) {
    const world = new TestNetwork(['a', 'b'], { seed, settings: { packetBytes: 256 } });
    const [urgent, bulk] = [world.dial('a', 'b', 'urgent'), world.dial('a', 'b', 'bulk')];
    await world.scheduler.runUntil(() => world.log.length === 4);
    world.takeEvents();
    for (let i = 0; i < 200; i++) bulk.send(new Uint8Array(4000).fill(65), 0, 4000);
    await world.scheduler.runFor(0.2);
    world.network.reset(['a'], ['b'], 'bulk');
    await world.scheduler.runFor(5);
    const rows = world.takeEvents();
    assert.deepEqual(rows.filter((row) => row.endsWith('closed reset')).sort(), ['a closed reset', 'b< closed reset']);
    arrived.add(rows.length - 2);
    sendText(urgent, 'fine');
    await world.until('b< got fine');
  }
  assert.ok(arrived.size > 3, `${arrived.size} different numbers of messages`);
  assert.ok(Math.max(...arrived) < 200, 'some were lost');
});

test('after a half-open reset, one end notices at once, and the other only when it sends or times out', async () => {
  const cruelty = { ...RELIABLE_NETWORK.cruelty, halfOpen: 1 };
  const gaps: number[] = [];
  for (let seed = 1; seed <= 8; seed++) {
    for (const isSending of [false, true]) {
      const world = await talking(new TestNetwork(['a', 'b'], { seed, settings: { cruelty } }));
      world.network.reset(['a'], ['b']);
      const rows = ['a closed reset', 'b< closed reset'];
      await world.scheduler.runUntil(() => world.log.length === 1);
      const [first] = world.log;
      assert.ok(first !== undefined && rows.includes(first));
      const second = rows.find((row) => row !== first) ?? '';
      const [firstMs = 0] = world.times;
      if (isSending && second.startsWith('b<')) sendText(world.taken[0] as Connection, 'anybody?');
      await world.until(second);
      const gapMs = world.timeOf(second) - firstMs;
      if (isSending && second.startsWith('b<')) assert.ok(gapMs < 2, `heard ${gapMs} ms after its message`);
      else gaps.push(gapMs);
      assert.ok(gapMs <= silenceMs, `heard after ${gapMs} ms`);
    }
  }
  assert.ok(Math.max(...gaps) > silenceMs / 2, `the latest after ${Math.max(...gaps)} ms`);
});

test('an exception in a handler propagates, and later messages are still delivered', async () => {
  const world = new TestNetwork(['a', 'b']);
  const got: number[] = [];
  world.network.addHost({ name: 'c' });
  const clock = new SimClock(world.scheduler);
  world.network.open({ host: 'c', clock, identity: identityOf('c') }).listen(() => ({
    ...recordingHandler([], 'c'),
    received(bytes, start) {
      got.push(bytes[start] ?? 0);
      if (got.length === 2) throw new SyntaxError('a bug of the owner');
    },
  }));
  const connection = world.dial('a', 'c');
  for (const text of ['1', '2', '3']) sendText(connection, text);
  await assert.rejects(world.scheduler.runFor(50), SyntaxError);
  await world.scheduler.runFor(50);
  assert.deepEqual(got, [49, 50, 51]);
});

test('a killed process cannot send or connect during the rest of its event-loop turn', async () => {
  const world = await talking();
  const connection = world.taken[0] as Connection;
  world.network.kill('b');
  sendText(connection, 'from the grave');
  assert.equal(connection.send(new Uint8Array(1), 0, 1), 'refused');
  world.dial('b', 'a');
  await world.scheduler.runFor(silenceMs * 2);
  assert.deepEqual(world.takeEvents(), ['a closed reset']);
});

test('a blocked node receives its messages in order when the block ends', async () => {
  const world = await talking();
  const connection = world.taken[0] as Connection;
  const clock = world.clocks.get('a');
  for (const text of ['1', '2', '3']) sendText(connection, text);
  clock?.block(50);
  await world.scheduler.runFor(20);
  sendText(connection, '4');
  clock?.block(30);
  const startMs = world.scheduler.nowMs();
  await world.until('a got 4');
  assert.deepEqual(world.log, ['a got 1', 'a got 2', 'a got 3', 'a got 4']);
  assert.ok(world.timeOf('a got 1') - startMs >= 60 - 0.001, 'after both blocks');
});
