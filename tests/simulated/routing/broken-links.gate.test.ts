/** Other members relay a connection whose link fails (`docs/internals/broken-links.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RingApi } from '@torc/control/ring-api';
import { relayedLinks, unreachableLeaders } from '@torc/control/status/link-status';
import { ringStatus } from '@torc/control/status/ring-status';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import type { MemberChangeRequest } from '@torc/ring/membership/change-results';
import { LinkDetour } from '@torc/ring/peers/link-detour';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { RELIABLE_NETWORK } from '@torc/sim/network/settings';
import { runBrokenLinkScenario } from '@torc/sim/workloads/broken-link';
import { type PlainReply, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const SERVES_WITHIN_MS = 3000;

/** Starts a ring, and names the leader of the key `k`, its followers, and the members without a replica. */
async function start(options: SimRingOptions = {}): Promise<[SimRing, string, string, string, ...string[]]> {
  const ring = await SimRing.start({ partitionBits: 4, partitionsPerMember: 1, ...options });
  const names = new Set([ring.leader('k'), ...ring.replicas('k'), ...ring.world.members.map(({ id }) => id)]);
  return [ring, ...([...names] as [string, string, string])];
}

function relays(ring: SimRing): string[] {
  return ring.world.members
    .flatMap(({ id, member }) =>
      (member ? relayedLinks(member) : []).map(({ peer, via }) => [id, ...via, peer].join('>')),
    )
    .sort();
}

function electionCount(ring: SimRing): number {
  return ring.world.members.reduce((sum, { running }) => sum + running.leaders.counts.terms, 0);
}

/** Increments keys of many partitions through every member, and asserts exact replies without delay. */
async function assertServes(ring: SimRing): Promise<void> {
  const increments = ['k', 'a', 'b', 'c', 'd', 'e', 'f', 'g'].map((key) => `INCR ${key}`);
  let before: PlainReply[] | undefined;
  for (const { id } of ring.world.members) {
    const beganMs = ring.world.scheduler.nowMs();
    const replies = await ring.pipeline(id)(...increments);
    assert.deepEqual(replies, before?.map((count) => Number(count) + 1) ?? replies.map(Number), id);
    assert.ok(ring.world.scheduler.nowMs() - beganMs < 200, `${id} answers at once`);
    before = replies;
  }
}

test('the checker passes with relays, and fails without', async () => {
  assert.deepEqual(await runBrokenLinkScenario(2, []), []);
  assert.notDeepEqual(await runBrokenLinkScenario(2, ['broken-link-not-relayed']), []);
});

for (const kind of ['stall', 'refuse'] as const) {
  for (const way of ['both directions', 'from the leader', 'to the leader']) {
    test(`every member serves within 3 s after a link fails: ${kind}, ${way}`, async () => {
      const [ring, leader, cut, third] = await start();
      const { network } = ring.world;
      const beganMs = ring.world.scheduler.nowMs();
      if (way !== 'to the leader') network.cutOneWay([leader], [cut], kind);
      if (way !== 'from the leader') network.cutOneWay([cut], [leader], kind);
      const ask = ring.pipeline(cut);
      while (typeof (await ask('INCR k'))[0] !== 'number') assert.ok(ring.world.scheduler.nowMs() - beganMs < 2000);
      await ring.world.pass(Math.max(beganMs + 2000 - ring.world.scheduler.nowMs(), 0));
      await assertServes(ring);
      assert.deepEqual(relays(ring), [`${leader}>${third}>${cut}`, `${cut}>${third}>${leader}`].sort());
    });
  }
}

/** Makes a member warn of a long turn, and withdraw the warning, twice a second. */
function warnRepeatedly(ring: SimRing, id: string): void {
  ring.node(id).peers.stallWarnings.announce(8 * 1024 * 1024);
  ring.sim(id).clock.setTimer(500, () => warnRepeatedly(ring, id));
}

/** Starts a write of 2 MB to the partition of the key `k`. */
function sendLargeValue(ring: SimRing, id: string): void {
  const bytes = 2_000_000;
  const command = `*3\r\n$3\r\nSET\r\n$4\r\n{k}v\r\n$${bytes}\r\n${'x'.repeat(bytes)}\r\n`;
  ring.openSocket(id, () => {}).receive(Buffer.from(command));
}

const LARGE_WORK: Record<string, (ring: SimRing, leader: string, cut: string) => void> = {
  'the leader sends stall warnings': (ring, leader) => warnRepeatedly(ring, leader),
  'the follower sends stall warnings': (ring, _, cut) => warnRepeatedly(ring, cut),
  'both send stall warnings and large values': (ring, ...ends) => {
    for (const id of ends) for (const begin of [warnRepeatedly, sendLargeValue]) begin(ring, id);
  },
};

const BREAKS: Record<string, (ring: SimRing, leader: string, cut: string) => void> = {
  'in both directions': ({ world }, leader, cut) => void world.network.cut([leader], [cut]),
  'from the leader': ({ world }, leader, cut) => void world.network.cutOneWay([leader], [cut]),
  'to the leader': ({ world }, leader, cut) => void world.network.cutOneWay([cut], [leader]),
  'with long bursts of loss': function loseBurst(ring, leader, cut) {
    const [fault, { clock }] = [ring.world.network.cut([leader], [cut]), ring.sim(cut)];
    clock.setTimer(1700, () => fault.heal());
    clock.setTimer(1750, () => loseBurst(ring, leader, cut));
  },
};

for (const [work, beginWork] of Object.entries(LARGE_WORK)) {
  for (const [way, breakLink] of Object.entries(BREAKS)) {
    test(`every member serves within 3 s after a link fails ${way}, while ${work}`, async () => {
      const [ring, leader, cut] = await start();
      const { scheduler } = ring.world;
      // The second failure finds a connection for each end, because links that were relayed share none.
      for (const connections of ['shared', 'separate']) {
        assert.equal(ring.node(cut).peers.sharesConnection(ring.sim(leader).actor), connections === 'shared');
        const beganMs = scheduler.nowMs();
        breakLink(ring, leader, cut);
        beginWork(ring, leader, cut);
        const [reply] = await ring.pipeline(cut)('INCR k');
        await ring.world.until(() => relays(ring).length === 2, { stepMs: 50, withinMs: 15_000 });
        const tookMs = scheduler.nowMs() - beganMs;
        assert.equal(typeof reply, 'number');
        assert.ok(tookMs < SERVES_WITHIN_MS, `${connections}: ${tookMs} ms`);
        await ring.world.pass(beganMs + SERVES_WITHIN_MS - scheduler.nowMs());
        await assertServes(ring);
        if (way.includes('loss')) break;
        ring.world.network.heal();
        await ring.world.until(() => relays(ring).length === 0, { stepMs: 250, withinMs: 15_000 });
        await ring.world.pass(500);
      }
    });
  }
}

/** Writes to the partition of the key `k` every 10 ms, without waiting for replies. */
function writeSteadily(ring: SimRing, id: string): void {
  const socket = ring.openSocket(id, () => {});
  const write = (count: number): void => {
    socket.receive(Buffer.from(`SET {k}${id}:${count} 1\r\n`));
    ring.sim(id).clock.setTimer(10, () => write(count + 1));
  };
  write(0);
}

for (const [lossPercent, withinMs] of [
  [20, 2 * SERVES_WITHIN_MS],
  [35, SERVES_WITHIN_MS],
] as const) {
  test(`a busy link that loses ${lossPercent} % of its packets is relayed, although it is rarely silent`, async () => {
    const [ring, leader, cut] = await start({ seed: 3 });
    for (const id of [leader, cut]) for (const begin of [warnRepeatedly, writeSteadily]) begin(ring, id);
    await ring.world.pass(500);
    ring.world.network.slow([leader], [cut], { lossShare: lossPercent / 100 });
    await ring.world.until(() => relays(ring).length === 2, { stepMs: 50, withinMs });
    await assertServes(ring);
  });
}

test('long turns during a slow transfer do not end its connection', async () => {
  const [ring, leader, near, far] = await start();
  ring.world.network.slow([leader, near], [far], { bandwidthFactor: 1000 / RELIABLE_NETWORK.bytesPerMs });
  let lostCount = 0;
  for (const id of [leader, far]) ring.node(id).peers.handlers.on('lost', () => (lostCount += 1));
  for (let turn = 0; turn < 24; turn += 1) {
    const id = turn % 4 === 3 ? leader : far;
    if (turn % 4 === 0) sendLargeValue(ring, leader);
    ring.node(id).peers.stallWarnings.announce(2 * 1024 * 1024);
    ring.sim(id).clock.block(700);
    await ring.world.pass(720 + 13 * turn);
  }
  assert.deepEqual([lostCount, relays(ring)], [0, []]);
});

test('a pause during a transfer that saturates one link does not end its connection', async () => {
  const [ring, leader, , far] = await start();
  ring.world.network.slow([leader], [far], { bandwidthFactor: 150 / RELIABLE_NETWORK.bytesPerMs });
  let lostCount = 0;
  for (const id of [leader, far]) ring.node(id).peers.handlers.on('lost', () => (lostCount += 1));
  sendLargeValue(ring, leader);
  await ring.world.pass(1500);
  ring.sim(far).clock.block(1000);
  await ring.world.pass(8000);
  assert.deepEqual([lostCount, relays(ring)], [0, []]);
});

test('after a stall warning, a connection is kept if it answers one round after the tunnel', async () => {
  const [ring, leader, other] = await start();
  const { peers } = ring.node(other);
  let lostCount = 0;
  peers.handlers.on('lost', () => (lostCount += 1));
  for (const id of [leader, other]) warnRepeatedly(ring, id);
  await ring.world.pass(100);
  const fault = ring.world.network.cut([leader], [other]);
  await ring.world.until(() => peers.unansweredMs(ring.sim(leader).actor) > 800 || lostCount > 0, { stepMs: 10 });
  fault.heal();
  await ring.world.pass(1000);
  assert.deepEqual([lostCount, relays(ring)], [0, []]);
});

test('a healed link is used again without an election, a failed write or a lost message', async () => {
  const [ring, leader, cut] = await start();
  const fault = ring.world.network.cut([leader], [cut]);
  await ring.world.pass(SERVES_WITHIN_MS);
  const pushes: PlainReply[] = [];
  await ring.pipeline(leader, (push) => pushes.push(push))('SUBSCRIBE news');
  await ring.world.pass(100);
  let closedCount = 0;
  for (const id of [leader, cut])
    for (const event of ['lost', 'left', 'publisher-left'] as const)
      ring.node(id).peers.handlers.on(event, () => (closedCount += 1));
  const elections = electionCount(ring);
  fault.heal();
  const ask = ring.pipeline(cut);
  let count = 0;
  for (let directCount = 0; directCount < 20; directCount += Number(relays(ring).length === 0)) {
    count += 1;
    assert.deepEqual(await ask('INCR k', `PUBLISH news ${count}`), [count, 1]);
    await ring.world.pass(20);
    assert.ok(count < 500, 'the relay ends');
  }
  assert.deepEqual(
    pushes,
    Array.from({ length: count }, (_, n) => ['message', 'news', String(n + 1)]),
  );
  assert.deepEqual([closedCount, electionCount(ring)], [0, elections]);
});

test('messages keep their order when the direct link overtakes a slow relay', async () => {
  const [ring, leader, cut, third] = await start();
  const fault = ring.world.network.cut([leader], [cut]);
  ring.world.network.slow([leader], [third], { latencyFactor: 200 });
  await ring.world.pass(SERVES_WITHIN_MS);
  const received: number[] = [];
  await ring.pipeline(leader, (push) => received.push(Number((push as string[])[2])))('SUBSCRIBE news');
  await ring.world.pass(500);
  const ask = ring.pipeline(cut);
  await ask('PUBLISH news 0');
  fault.heal();
  await ring.world.pass(4500);
  let count = 1;
  for (let directCount = 0; directCount < 20; directCount += Number(relays(ring).length === 0)) {
    await ask(`PUBLISH news ${count++}`);
    await ring.world.pass(5);
    assert.ok(count < 1000, 'the relay ends');
  }
  await ring.world.pass(500);
  assert.deepEqual(received, [...Array(count).keys()]);
});

test('blocked clients, tracking and hints work through a relay', async () => {
  const [ring, leader, cut, third] = await start({ levels: SLOPPY_LEVELS });
  const isolation = ring.cutOff(cut);
  ring.world.network.cut([leader], [cut]);
  await ring.world.pass(1500);
  assert.deepEqual(await ring.pipeline(cut)('SET hinted 1'), ['OK']);
  isolation.heal();
  await ring.world.pass(SERVES_WITHIN_MS);
  assert.deepEqual(await ring.pipeline(third)('GET hinted'), ['1']);
  const pushes: PlainReply[] = [];
  await ring.pipeline(cut, (push) => pushes.push(push))('HELLO 3', 'CLIENT TRACKING on', 'GET k');
  let popped = '';
  ring.openSocket(cut, (bytes) => (popped += Buffer.from(bytes).toString())).receive(Buffer.from('BLPOP jobs 0\r\n'));
  await ring.world.pass(100);
  pushes.length = 0;
  await ring.pipeline(leader)('SET k 1', 'RPUSH jobs first');
  await ring.world.pass(100);
  assert.deepEqual(pushes, [['invalidate', ['k']]]);
  assert.match(popped, /first/);
});

test('a link that is broken from the start is relayed, also after a restart of either end or of the relay', async () => {
  const ring = new SimRing({ partitionBits: 4, partitionsPerMember: 1, unsharded: [] });
  ring.world.network.cut(['n1'], ['n2']);
  await ring.start();
  await assertServes(ring);
  for (const id of ['n1', 'n2', 'n3']) {
    ring.sim(id).crash('process');
    await ring.world.pass(1500);
    assert.deepEqual(relays(ring), [], `no tunnel survives ${id}`);
    await ring.startNode(id);
    await ring.world.pass(SERVES_WITHIN_MS);
    await assertServes(ring);
  }
});

const SHAPES = {
  'two broken links': (a: number, b: number) => a !== 0 || b > 2,
  'a star': (a: number) => a === 0,
  'a chain': (a: number, b: number) => b === a + 1,
};

for (const [shape, isLinked] of Object.entries(SHAPES)) {
  test(`a sharded ring of five serves all commands as ${shape}`, async () => {
    const [ring] = await start({ nodes: 5 });
    for (let a = 0; a < 5; a += 1)
      for (let b = a + 1; b < 5; b += 1) if (!isLinked(a, b)) ring.world.network.cut([`n${a + 1}`], [`n${b + 1}`]);
    await ring.world.pass(SERVES_WITHIN_MS);
    await assertServes(ring);
    for (const { id } of ring.world.members) {
      const commands = ['WATCH a', 'MULTI', 'DEL x y', 'EXEC', 'MSETNX x 1 y 2', 'EVAL "return 1" 1 k', 'DBSIZE'];
      assert.deepEqual((await ring.pipeline(id)(...commands)).slice(4), [1, 1, 10], id);
      assert.equal(((await ring.pipeline(id)('KEYS *'))[0] as PlainReply[]).length, 10);
    }
  });
}

test('a value larger than the window passes a relay in both directions', async () => {
  const [ring, leader, cut] = await start();
  ring.world.network.cut([leader], [cut]);
  await ring.world.pass(SERVES_WITHIN_MS);
  const value = 'abcdefg'.repeat(800_000);
  assert.equal((await ring.write(cut, 'k', value, 'all')).outcome, 'applied');
  assert.ok((await ring.read(cut, 'k', 'strict')).values[0] === value);
});

test('a flapping link stays relayed', async () => {
  const [ring, leader, cut] = await start();
  for (let flap = 0; flap < 5; flap += 1) {
    const fault = ring.world.network.cut([leader], [cut]);
    await ring.world.pass(2500);
    fault.heal();
    if (flap > 0) await assertServes(ring);
    await ring.world.pass(2500);
    if (flap > 0) assert.equal(relays(ring).length, 2);
  }
});

test('a link that is reset again and again is relayed', async () => {
  const [ring, leader, cut] = await start();
  for (let resets = 0; resets < 10; resets += 1) {
    ring.world.network.reset([leader], [cut]);
    await ring.world.pass(300);
  }
  assert.equal(relays(ring).length, 2);
  await assertServes(ring);
});

test('a single stuck connection is reopened', async () => {
  const [ring, leader, cut] = await start();
  const [own] = ring.node(cut).peers.connectionsTo(ring.sim(leader).actor);
  assert.ok(own !== undefined);
  own.send = () => 'sent';
  const beganMs = ring.world.scheduler.nowMs();
  await ring.pipeline(cut)('INCR k');
  await ring.world.pass(Math.max(beganMs + 2000 - ring.world.scheduler.nowMs(), 0));
  await assertServes(ring);
  assert.deepEqual(relays(ring), []);
});

test('a member that is cut off, paused, starved or restarted is not relayed', async () => {
  const [ring, leader, other] = await start();
  const assertDirectFor = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      await ring.world.pass(100);
      assert.deepEqual(relays(ring), []);
    }
  };
  const fault = ring.cutOff(leader);
  await assertDirectFor(5000);
  assert.ok(ring.node(other).peers.isDown(ring.sim(leader).actor));
  assert.deepEqual(
    [leader, other].flatMap((id) => unreachableLeaders(ring.node(id))),
    [],
  );
  fault.heal();
  await assertDirectFor(2000);
  ring.sim(other).clock.block(2000);
  await assertDirectFor(3500);
  const quota = ring.sim(other).starve(900, 30);
  await assertDirectFor(4000);
  quota.heal();
  ring.sim(other).crash('dropped');
  await assertDirectFor(1000);
  await ring.startNode(other);
  await assertDirectFor(2000);
});

test('a large request or reply on a slow link does not end its connection', async () => {
  const [ring, leader, near, far] = await start();
  ring.world.network.slow([leader, near], [far], { bandwidthFactor: 150 / RELIABLE_NETWORK.bytesPerMs });
  let lostCount = 0;
  for (const id of [leader, far]) ring.node(id).peers.handlers.on('lost', () => (lostCount += 1));
  const value = 'x'.repeat(300_000);
  assert.equal((await ring.write(leader, 'k', value, 'all')).outcome, 'applied');
  assert.ok((await ring.read(far, 'k', 'strict')).values[0] === value);
  assert.deepEqual([lostCount, relays(ring)], [0, []]);
});

test('a leader that returns is not reported as unreachable while the connections to it reopen', async () => {
  const ring = await SimRing.start({ partitionBits: 4, partitionsPerMember: 1, nodes: 5 });
  const [isolation, link] = [ring.cutOff('n1'), ring.world.network.cut(['n1'], ['n2'])];
  await ring.world.pass(6000);
  isolation.heal();
  for (let passedMs = 0; passedMs < 2000; passedMs += 10) {
    await ring.world.pass(10);
    if (passedMs === 1000) link.heal();
    for (const id of ['n1', 'n2']) assert.deepEqual(unreachableLeaders(ring.node(id)), [], id);
  }
});

test('during a relay, the tombstone horizon advances, a member joins, and the relay is removed', async () => {
  const [ring] = await start({ unsharded: [], partitionBits: 2, hintPolicy: { tombstoneGraceMs: 0 } });
  const { world } = ring;
  const change = async (request: MemberChangeRequest): Promise<void> => {
    await world.settle(callMembershipApi(ring.sim('n1'), (growth) => growth.apply(request)));
    await world.until(() => convergenceProblems(world, []).length === 0, { stepMs: 200, withinMs: 30_000 });
  };
  world.network.cut(['n1'], ['n2']);
  await world.pass(SERVES_WITHIN_MS);
  await ring.pipeline('n1')('SET gone 1', 'DEL gone');
  const deletedMs = ring.node('n1').node.wallMs();
  await world.until(() => world.members.every(({ running }) => running.horizon.purgesBeforeMs > deletedMs));
  await change({ kind: 'add', node: { id: 'n4', host: 'n4', rack: 'r', dc: 'a', weight: 100, address: 'n4:6379' } });
  assert.deepEqual(relays(ring), ['n1>n3>n2', 'n2>n3>n1']);
  await change({ kind: 'remove', node: 'n3' });
  await world.pass(SERVES_WITHIN_MS);
  assert.deepEqual(relays(ring), ['n1>n4>n2', 'n2>n4>n1']);
  await assertServes(ring);
  assert.deepEqual(await ring.pipeline('n2')('GET gone'), [null]);
});

test('a member that finds no route reports its leader', async (t) => {
  const [ring, leader, cut, third] = await start();
  t.mock.method(LinkDetour.prototype, 'tryRoute', () => {});
  const api = new RingApi(ring.node(cut), ring.sim(cut).clock);
  assert.ok(api.isReady);
  const fault = ring.world.network.cut([leader], [cut]);
  await ring.world.pass(5000);
  assert.deepEqual(relays(ring), []);
  assert.deepEqual([api.isReady, ringStatus(ring.node(cut)).unreachableLeaders], [false, [leader]]);
  assert.deepEqual(unreachableLeaders(ring.node(third)), []);
  fault.heal();
  await ring.world.pass(1000);
  assert.deepEqual([api.isReady, unreachableLeaders(ring.node(cut))], [true, []]);
});
