/** Tests that a command waits for a slow leader, and does not fail because other keys or partitions are stuck. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ringPositionOf } from '@torc/base/position';
import { SCARCE_WORK_MEMORY } from '@torc/node/memory/work-memory';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';
import { SimRing } from '@torc/testkit/sim-ring';

/** At `sloppy`, a command that waits for too long could become a hint. */
const SMALL = { levels: SLOPPY_LEVELS, partitionBits: 0, partitionsPerMember: 0, hasFixedLatency: true };

function send(ring: SimRing, id: string, ...commands: readonly string[]) {
  const client = { text: '', socket: ring.openSocket(id, (bytes) => void (client.text += Buffer.from(bytes))) };
  client.socket.receive(Buffer.from(`${commands.join('\r\n')}\r\n`));
  return client;
}

it('commands behind hints that drain slowly neither become hints nor time out', async (t) => {
  const ring = await SimRing.start(SMALL);
  const { store } = ring.node(ring.leader('k') ?? '').leaders;
  const follower = ring.replicas('k').find((id) => id !== ring.leader('k')) ?? '';
  const merge = store.merge.bind(store);
  let nextMergeMs = 0;
  t.mock.method(store, 'merge', (...args: Parameters<typeof merge>) => {
    if (ring.world.scheduler.nowMs() < nextMergeMs) return 'loading';
    nextMergeMs = ring.world.scheduler.nowMs() + 90;
    return merge(...args);
  });
  await ring.pipeline(follower)('TORC.LEVEL WRITE one', ...Array.from({ length: 50 }, (_, n) => `SET k ${n}`));
  const { leaders, router } = ring.node(follower);
  const suspect = t.mock.method(leaders.leadership ?? assert.fail(), 'suspect');
  const clients = ['INCR k', 'SET other v'].map((command) => send(ring, follower, command));
  await ring.world.pass(3500);
  assert.equal(router.countWaiting().hints, 2);
  await ring.world.pass(3000);
  assert.equal(clients.map(({ text }) => text).join(''), ':50\r\n+OK\r\n');
  assert.deepEqual([router.sloppyCommands, suspect.mock.callCount()], [0, 0]);
});

it('a hint for a key in doubt delays only the commands that may use that key', async (t) => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const client = ring.followerOf(y);
  const { leaders, router } = client.running;
  // The hint is older than the intent, but arrives after it.
  const deliver = t.mock.method(leaders.leadership?.hints ?? assert.fail(), 'deliver', () => {});
  await ring.writeHint(y, '10');
  await ring.world.pass(500);
  ring.hold('resolve', y);
  await ring.begin(ring.leaderOf(y), ...incrementAll(x, y));
  deliver.mock.restore();
  await ring.world.pass(1500);
  await ring.writeHint(`${y}hinted`, '5');
  const blocked = ring.send(client, `INCR ${y}`);
  assert.equal((await ring.begin(client, `INCR ${y}other`)).text, '1');
  assert.equal(await ring.ask(client, `INCR ${y}hinted`), '6');
  assert.equal(await ring.ask(client, ...incrementAll(`${y}other`, `${y}hinted`)), '2 7');
  const partitionOf = (key: string) => router.partitionAt(0, ringPositionOf(Buffer.from(key), 0, key.length));
  const near =
    Array.from({ length: 200 }, (_, n) => `near${n}`).find((key) => partitionOf(key) === partitionOf(y)) ?? '';
  assert.equal(await ring.ask(client, ['EVAL', 'return redis.call("INCR", KEYS[1])', '1', near]), '1');
  assert.equal(await ring.ask(client, ...incrementAll(`${x}other`, near)), '1 2');
  ring.send(client, ['EVAL', `return redis.call("GET", "${y}")`, '1', `${y}other`]);
  await ring.world.pass(50);
  assert.deepEqual([leaders.hintCount, router.countWaiting().hints, router.sloppyCommands], [1, 2, 0]);
  await ring.release();
  assert.equal(await ring.replyOf(blocked), '2');
});

it('a large command succeeds behind those of a partition without a leader, which share one timeout', async (t) => {
  const ring = await SimRing.start({ ...SMALL, workMemory: SCARCE_WORK_MEMORY });
  const follower = ring.replicas('k').find((id) => id !== ring.leader('k')) ?? '';
  const { router } = ring.node(follower);
  const to = router.routes.to.bind(router.routes);
  t.mock.method(router.routes, 'to', (one: number) => (one === router.partitionAt(1, 0) ? undefined : to(one)));
  const command = `APPEND k ${'v'.repeat(100)}`;
  const failing = Array.from({ length: 10 }, () => send(ring, follower, 'SELECT 1', command));
  const healthy = send(ring, follower, command);
  await ring.world.pass(3200);
  assert.equal(healthy.text, ':100\r\n');
  for (const { text } of failing) assert.match(text, /-UNAVAILABLE/);
});

it('if a client resets the connection at once, its unsent reads are withdrawn, and its writes still run', async (t) => {
  const ring = await SimRing.start(SMALL);
  const follower = ring.replicas('k').find((id) => id !== ring.leader('k')) ?? '';
  const { router } = ring.node(follower);
  const to = t.mock.method(router.routes, 'to', () => undefined);
  const clients = ['GET k', 'INCR k'].map((command) => send(ring, follower, command));
  await ring.world.pass(50);
  assert.equal(router.open, 2);
  for (const { socket } of clients) socket.destroy();
  await ring.world.pass(50);
  assert.equal(router.open, 1);
  to.mock.restore();
  assert.deepEqual(await ring.pipeline(follower)('GET k'), ['1']);
});

it('a leader spreads seconds of forwarded commands over turns, and causes no hint', async (t) => {
  const ring = await SimRing.start(SMALL);
  const leader = ring.sim(ring.leader('k') ?? '');
  const follower = ring.replicas('k').find((id) => id !== leader.id) ?? '';
  await ring.pipeline(follower)('SET k v');
  const { runner } = leader.server?.resp ?? assert.fail();
  const run = runner.run.bind(runner);
  t.mock.method(runner, 'run', (...args: Parameters<typeof run>) => {
    leader.clock.compute(10);
    return run(...args);
  });
  const clients = Array.from({ length: 400 }, (_, n) => send(ring, follower, n % 2 ? 'INCR n' : 'SET k v'));
  await ring.world.until(() => clients.every(({ text }) => text !== ''), { stepMs: 100 });
  const errors = clients.filter(({ text }) => text.startsWith('-'));
  assert.deepEqual([errors.length, ring.node(follower).router.sloppyCommands, ring.leader('k')], [0, 0, leader.id]);
  assert.deepEqual(await ring.pipeline(follower)('GET n'), ['200']);
});
