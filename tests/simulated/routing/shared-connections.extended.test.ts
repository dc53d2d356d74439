/** Two members use one connection for both their links (`docs/internals/connections.md`). */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import { SimConnection } from '@torc/sim/network/connection';
import { RELIABLE_NETWORK } from '@torc/sim/network/settings';
import { SimTransport } from '@torc/sim/network/transport';
import { nodesInDc, SimRing } from '@torc/testkit/sim-ring';

const OPTIONS = { partitionBits: 4, partitionsPerMember: 1 };
const ALL_PAIRS = ['n1 n2', 'n1 n3', 'n2 n3'];

/** Returns a function that lists the two members of each open connection. */
function watchConnections(t: TestContext): () => string[] {
  const adopt = t.mock.method(SimTransport.prototype, 'adopt');
  return () =>
    adopt.mock.calls
      .map((call): SimConnection => call.arguments[0])
      .filter((end) => end.isDialer && !end.hasEnded)
      .map((end) => [end.nearHost.name, end.farHost.name].sort().join(' '))
      .sort();
}

function countLosses(ring: SimRing, ids: readonly string[]): () => number {
  let count = 0;
  for (const id of ids) ring.node(id).peers.handlers.on('lost', () => (count += 1));
  return () => count;
}

test('members that dial each other at once keep one connection, whatever the delay between them', async (t) => {
  const connections = watchConnections(t);
  const ring = await SimRing.start(OPTIONS);
  assert.deepEqual(connections(), ALL_PAIRS);
  for (const latencyFactor of [1, 20, 50, 100, 200]) {
    const delay = ring.world.network.slow(['n1', 'n2'], ['n3'], { latencyFactor });
    ring.world.network.reset(['n1', 'n2'], ['n3']);
    await ring.world.pass(2500);
    assert.deepEqual(connections(), ALL_PAIRS, `at ${latencyFactor} times the latency`);
    delay.heal();
  }
});

test('the members join the connections of a restarted one, also of the previous release', async (t) => {
  const connections = watchConnections(t);
  const ring = await SimRing.start({ ...OPTIONS, older: ['n2'] });
  for (const protocol of [MIN_PROTOCOL, PROTOCOL]) {
    await ring.stopNode('n2');
    await ring.world.pass(1000);
    await ring.startNode('n2', protocol);
    await ring.world.pass(1000);
    assert.deepEqual(connections(), ALL_PAIRS);
    for (const id of ['n1', 'n2', 'n3']) assert.deepEqual(await ring.pipeline(id)('SET k 1', 'INCR k'), ['OK', 2]);
    const sentBefore = ring.world.network.sentMessages;
    await ring.world.pass(1000);
    assert.ok(ring.world.network.sentMessages - sentBefore < 200, 'an answer to a heartbeat is not answered');
  }
});

test('both members learn that results were lost, and repeat their commands without a second effect', async () => {
  const ring = await SimRing.start({ ...OPTIONS, unsharded: [] });
  const keys = Array.from({ length: 30 }, (_, n) => `k${n}`);
  const keyOf = (leader: string): string => keys.find((key) => ring.leader(key) === leader) as string;
  const losses = countLosses(ring, ['n1', 'n2']);
  const replies = { n1: '', n2: '' };
  const clients = (['n1', 'n2'] as const).map((id) => ({
    socket: ring.openSocket(id, (bytes) => (replies[id] += Buffer.from(bytes).toString())),
    command: Buffer.from(`INCR ${keyOf(id === 'n1' ? 'n2' : 'n1')}\r\n`),
  }));
  for (let sent = 0; sent < 40; sent += 1) {
    for (const { socket, command } of clients) socket.receive(command);
    await ring.world.pass(0.25);
    if (sent === 30) ring.world.network.reset(['n1'], ['n2']);
  }
  await ring.world.pass(1000);
  const expected = Array.from({ length: 40 }, (_, n) => `:${n + 1}\r\n`).join('');
  assert.deepEqual(replies, { n1: expected, n2: expected });
  assert.ok(losses() >= 2);
});

test('a member whose large message occupies a slow connection does not count as down', async () => {
  const ring = await SimRing.start(OPTIONS);
  const leader = ring.leader('k') as string;
  const far = leader === 'n1' ? 'n2' : 'n1';
  ring.world.network.slow([leader], [far], { bandwidthFactor: 100 / RELIABLE_NETWORK.bytesPerMs });
  const losses = countLosses(ring, [leader, far]);
  assert.equal((await ring.write(leader, 'k', 'x'.repeat(300_000), 'quorum')).outcome, 'applied');
  for (let passedMs = 0; passedMs < 4000; passedMs += 100) {
    await ring.world.pass(100);
    assert.equal(ring.node(far).peers.isDown(ring.sim(leader).actor), false);
    assert.equal(ring.node(leader).peers.isDown(ring.sim(far).actor), false);
  }
  assert.equal(losses(), 0);
});

test('a follower in another data centre gets its results while a backlog of appends waits for it', async () => {
  const ring = await SimRing.start({ ...OPTIONS, members: [...nodesInDc('a', 2), ...nodesInDc('b', 1)] });
  const leader = ring.leader('k') as string;
  const far = leader === 'b1' ? 'a1' : 'b1';
  ring.world.network.slow([`h-${leader}`], [`h-${far}`], { bandwidthFactor: 100 / RELIABLE_NETWORK.bytesPerMs });
  assert.equal((await ring.write(leader, 'k', 'x'.repeat(500_000), 'quorum')).outcome, 'applied');
  const beganMs = ring.world.scheduler.nowMs();
  assert.deepEqual(await ring.pipeline(far)('INCR count'), [1]);
  assert.ok(ring.world.scheduler.nowMs() - beganMs < 1500);
});

/** Slows the network from the leader of `k` to a follower. The leader also has the key `{k}count`. */
async function startWithSlowFollower(bytesPerMs: number) {
  const ring = await SimRing.start(OPTIONS);
  const leader = ring.leader('k') as string;
  const far = leader === 'n1' ? 'n2' : 'n1';
  assert.equal(ring.leader('{k}count'), leader);
  const slow = ring.world.network.slow([leader], [far], { bandwidthFactor: bytesPerMs / RELIABLE_NETWORK.bytesPerMs });
  const timed = async (command: string): Promise<[reply: unknown, tookMs: number]> => {
    const beganMs = ring.world.scheduler.nowMs();
    const [reply] = await ring.pipeline(far)(command);
    return [reply, ring.world.scheduler.nowMs() - beganMs];
  };
  const write = async (sizeBytes: number): Promise<void> =>
    assert.equal((await ring.write(leader, 'k', 'x'.repeat(sizeBytes), 'quorum')).outcome, 'applied');
  const isDiverted = (): boolean => ring.node(leader).peers.connectionsTo(ring.sim(far).actor).length === 2;
  return { ring, leader, far, slow, timed, write, isDiverted, losses: countLosses(ring, ['n1', 'n2', 'n3']) };
}

test('a follower in the same data centre gets its results while a backlog of appends waits for it', async () => {
  const { timed, write, losses } = await startWithSlowFollower(100);
  await write(500_000);
  const [reply, tookMs] = await timed('INCR {k}count');
  assert.deepEqual([reply, losses()], [1, 0]);
  assert.ok(tookMs < 1500, `${tookMs} ms`);
});

test('small and large results pass a growing backlog, and return to the shared connection after it', async () => {
  const { ring, leader, slow, timed, write, isDiverted, losses } = await startWithSlowFollower(2000);
  const large = 'y'.repeat(1_200_000);
  await ring.write(leader, '{k}large', large, 'quorum');
  await ring.world.pass(12_000);
  assert.equal(isDiverted(), false);
  for (let step = 0; step < 150; step += 1) {
    await write(100_000);
    await ring.world.pass(20);
    if (step % 10 !== 0) continue;
    const [reply, tookMs] = await timed('INCR {k}count');
    assert.equal(reply, step / 10 + 1);
    assert.ok(tookMs < 300, `${tookMs} ms`);
  }
  const [reply, tookMs] = await timed('GET {k}large');
  assert.ok(String(reply) === large && tookMs < 1500, `${tookMs} ms`);
  slow.heal();
  await ring.world.pass(12_000);
  assert.deepEqual([isDiverted(), (await timed('INCR {k}count'))[0]], [false, 16]);
  assert.deepEqual([ring.leader('k'), losses()], [leader, 0]);
});

test('a backlog that the send queue does not show diverts the answers too', async () => {
  const { ring, leader, far, write, isDiverted, losses } = await startWithSlowFollower(RELIABLE_NETWORK.bytesPerMs);
  await write(100_000);
  await ring.world.pass(1000);
  assert.equal(isDiverted(), false);
  ring.world.network.slow([leader], [far], { bandwidthFactor: 100 / RELIABLE_NETWORK.bytesPerMs });
  await write(100_000);
  await ring.world.pass(600);
  assert.deepEqual([isDiverted(), losses()], [true, 0]);
});

test('large values on every member end no link', async () => {
  const ring = await SimRing.start({ ...OPTIONS, unsharded: [] });
  const losses = countLosses(ring, ['n1', 'n2', 'n3']);
  for (const pauseMs of [0, 11_000, 0]) {
    let replies = '';
    for (let n = 0; n < 9; n += 1) {
      const socket = ring.openSocket(`n${1 + (n % 3)}`, (bytes) => (replies += Buffer.from(bytes).toString()));
      socket.receive(Buffer.from(`*3\r\n$3\r\nSET\r\n$2\r\nk${n}\r\n$2000000\r\n${'x'.repeat(2e6)}\r\n`));
    }
    await ring.world.pass(1000);
    assert.equal(replies, '+OK\r\n'.repeat(9));
    await ring.world.pass(pauseMs);
  }
  assert.equal(losses(), 0);
});

test('a command whose result is lost with the side connection is repeated without a second effect', async (t) => {
  const connections = watchConnections(t);
  const { ring, leader, far, timed, write } = await startWithSlowFollower(RELIABLE_NETWORK.bytesPerMs);
  await write(300_000);
  await ring.world.pass(100);
  const side = ring.node(leader).peers.answerConnectionTo(ring.sim(far).actor) as SimConnection;
  t.mock.method(side, 'send', () => {
    side.break('reset');
    return 'sent';
  });
  assert.equal((await timed('INCR {k}count'))[0], 1);
  assert.equal((await timed('INCR {k}count'))[0], 2);
  await ring.world.pass(1000);
  const pair = [leader, far].sort().join(' ');
  assert.equal(connections().filter((one) => one === pair).length, 2, 'the shared one, and one for stall warnings');
});

test('if the side connection fails to open, its answers take the shared one, and no link ends', async (t) => {
  const { ring, timed, write, isDiverted, losses } = await startWithSlowFollower(RELIABLE_NETWORK.bytesPerMs);
  const open = t.mock.method(SimConnection.prototype, 'open', () => {});
  await write(300_000);
  await ring.world.pass(RELIABLE_NETWORK.limits.connectMs - 200);
  assert.deepEqual([(await timed('INCR {k}count'))[0], isDiverted()], [1, false]);
  open.mock.restore();
  await ring.world.pass(10_500);
  await write(300_000);
  assert.deepEqual([(await timed('INCR {k}count'))[0], isDiverted(), losses()], [2, true, 0]);
});
