/**
 * Tests scripted races that random faults rarely produce. Each must pass its checker, and must fail with a planted bug.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { RequestLog } from '@torc/cluster/replication/request-log';
import { Transaction } from '@torc/commands/transaction';
import { HintRecordBuilder } from '@torc/ring/hints/hint-record-builder';
import { RunningCommand } from '@torc/node/store/running-command';
import { PartitionRoutingTable } from '@torc/ring/routing/partition-routing-table';
import { LWW_DB, nodesInDc, SIBLINGS_DB, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { CallLog, type CompletedCall, type ClientRequest } from '@torc/sim/cluster/call-log';
import { checkMixedConsistencyLevels } from '@torc/sim/cluster/mixed-keys';
import { EXEC_ABORTED } from '@torc/sim/cluster/requests';
import type { SimConnection } from '@torc/sim/cluster/sim-connection';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { checkCounterIncrementHistory, checkKeyCallsAreLinearizable } from '@torc/sim/cluster/strong-keys';

const READ: ClientRequest = {
  client: 'c',
  kind: 'read',
  db: LWW_DB,
  key: 'k',
  level: 'strict',
  isPlain: false,
  use: 'mixed',
};

interface Stage {
  readonly cluster: SimRing;
  readonly leader: string;
  readonly follower: string;
  readonly log: CallLog;
  readonly ask: (id: string, more?: Partial<ClientRequest>, connection?: SimConnection) => Promise<CompletedCall>;
  /** Sends a write through the follower. Resolves once the leader has run the write, before the reply arrives. */
  readonly forward: (more: Partial<ClientRequest>) => Promise<{ readonly call: Promise<CompletedCall> }>;
}

/** Runs a script on a three-node cluster, followed by one final read. Returns all recorded client calls. */
async function play(script: (stage: Stage) => Promise<void>): Promise<readonly CompletedCall[]> {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'once', members: nodesInDc('a', 3) });
  const { world } = cluster;
  const log = new CallLog(world);
  await world.pass(1000);
  const leader = cluster.leader('k') as string;
  const follower = cluster.replicas('k').find((id) => id !== leader) as string;
  const ask: Stage['ask'] = (id, more, connection) =>
    world.settle(log.ask(cluster.sim(id), { ...READ, ...more }, undefined, connection));
  const forward: Stage['forward'] = async (more) => {
    const call = log.ask(cluster.sim(follower), { ...READ, ...more });
    assert.ok(await world.scheduler.runUntil(() => cluster.storedValues(leader, 'k').length > 0, 1000));
    return { call };
  };
  await script({ cluster, leader, follower, log, ask, forward });
  await world.pass(3000);
  assert.equal((await ask(cluster.leader('k') as string)).answer.outcome, 'applied');
  return log.calls;
}

function forgetNames({ mock }: TestContext): void {
  mock.method(RequestLog.prototype, 'find', () => ({ was: 'new' }));
}

function sentTwice(write: Partial<ClientRequest>): Promise<readonly CompletedCall[]> {
  return play(async ({ cluster, follower, forward }) => {
    const { call } = await forward(write);
    cluster.world.network.reset([cluster.sim(follower).host]);
    assert.equal((await cluster.world.settle(call)).answer.outcome, 'applied');
  });
}

test('an INCR or SET GET whose reply was lost is retried, and runs only once', async (t) => {
  assert.deepEqual(checkCounterIncrementHistory(await sentTwice({ kind: 'increment' })), []);
  assert.equal(checkKeyCallsAreLinearizable(await sentTwice({ kind: 'swap', value: 'v' })).verdict, 'legal');
  forgetNames(t);
  assert.match(checkCounterIncrementHistory(await sentTwice({ kind: 'increment' })).join(), /counts more than/);
  assert.equal(checkKeyCallsAreLinearizable(await sentTwice({ kind: 'swap', value: 'v' })).verdict, 'illegal');
});

test('a write that was both forwarded to the leader and stored for hinted handoff takes effect once', async (t) => {
  const script = async ({ cluster, leader, follower, ask, forward }: Stage): Promise<void> => {
    const { call } = await forward({ kind: 'write', value: 'first', level: 'sloppy', isPlain: true, form: 'torc' });
    const cut = cluster.cutOff(follower);
    await ask(leader);
    await ask(leader, { kind: 'write', value: 'second' });
    await ask(leader);
    assert.equal((await cluster.world.settle(call)).answer.isLeaderless, true);
    cut.heal();
  };
  assert.deepEqual(checkMixedConsistencyLevels(await play(script)), []);
  forgetNames(t);
  assert.deepEqual(
    checkMixedConsistencyLevels(await play(script)),
    [],
    'its stamp is enough where its name is forgotten',
  );
  const make = Reflect.get(HintRecordBuilder.prototype, 'make');
  t.mock.method(
    HintRecordBuilder.prototype,
    'make',
    function (this: HintRecordBuilder, write: Parameters<typeof make>[0]) {
      return make.call(this, { ...write, sentStamp: 0 });
    },
  );
  assert.match(checkMixedConsistencyLevels(await play(script)).join(), /returns first again/);
});

test('a write at consistency level STRICT never uses hinted handoff, and so stays linearizable', async (t) => {
  const script = async ({ cluster, leader, follower, ask }: Stage): Promise<void> => {
    const cut = cluster.cutOff(follower);
    await ask(follower, { kind: 'write', value: 'v', isPlain: true });
    await ask(leader);
    cut.heal();
  };
  assert.equal(checkKeyCallsAreLinearizable(await play(script)).verdict, 'legal');
  const demandOf = Reflect.get(PartitionRoutingTable.prototype, 'demandOf');
  t.mock.method(PartitionRoutingTable.prototype, 'demandOf', function (this: PartitionRoutingTable, partition: number) {
    return demandOf.call(this, partition, 'sloppy');
  });
  assert.equal(checkKeyCallsAreLinearizable(await play(script)).verdict, 'illegal');
});

test('a value that was read as expired stays absent under a new leader whose clock is behind', async (t) => {
  const script = async ({ cluster, leader, ask }: Stage): Promise<void> => {
    const { clock } = cluster.sim(leader);
    await ask(leader, { kind: 'write', value: 'v', expiresAtMs: clock.wallMs() + 20_000 });
    clock.jumpWall(30_000);
    assert.deepEqual((await ask(leader)).answer.values, []);
    cluster.sim(leader).crash('process');
  };
  assert.equal(checkKeyCallsAreLinearizable(await play(script)).verdict, 'legal');
  t.mock.method(RunningCommand.prototype, 'foundExpired', () => {});
  assert.equal(checkKeyCallsAreLinearizable(await play(script)).verdict, 'illegal');
});

test('a node that shuts down after forwarding a write never tells the client that the write was rejected', async () => {
  const calls = await play(async ({ cluster, follower, forward }) => {
    const { call } = await forward({ kind: 'write', value: 'v' });
    cluster.cutOff(follower);
    void cluster.sim(follower).stop();
    assert.match((await cluster.world.settle(call)).answer.outcome, /unknown|silent/);
  });
  assert.deepEqual(calls.at(-1)?.answer.values, ['v']);
});

test('hinted handoff from an isolated leader does not resurrect its uncommitted write as a sibling', async () => {
  await play(async ({ cluster, leader, follower }) => {
    const more = { db: SIBLINGS_DB, context: [] };
    const cut = cluster.cutOff(leader);
    assert.equal((await cluster.write(leader, 's', 'undone', 'strict', more)).outcome, 'unknown');
    assert.deepEqual(cluster.storedValues(leader, 's', SIBLINGS_DB), ['undone']);
    await cluster.write(leader, 's', 'hinted', 'one', more);
    assert.deepEqual(valuesOf(await cluster.read(follower, 's', 'strict', more)), []);
    cut.heal();
    await cluster.world.until(() => cluster.node(leader).leaders.hintCount === 0);
    assert.deepEqual(valuesOf(await cluster.read(follower, 's', 'strict', more)), ['hinted']);
  });
});

test('a crashed leader rolls back its uncommitted write on rejoining, even if its disk was once full', async () => {
  await play(async ({ cluster, leader, follower, ask }) => {
    const sim = cluster.sim(leader);
    sim.disk.capacityBytes = 0;
    for (let n = 0; (cluster.probe.counts.get('batch-refused-by-full-disk') ?? 0) < 5; n += 1) {
      assert.ok(n < 200, 'the disk refuses batches');
      await cluster.write(follower, 'filler', 'x'.repeat(2000), 'strict');
      await cluster.world.pass(200);
    }
    sim.disk.capacityBytes = Number.POSITIVE_INFINITY;
    await cluster.world.until(() => cluster.leader('k') === leader);
    await ask(leader);
    const cut = cluster.cutOff(leader);
    await ask(leader, { kind: 'write', value: 'undone' });
    assert.deepEqual(cluster.storedValues(leader, 'k'), ['undone']);
    sim.crash('process');
    await ask(follower);
    cut.heal();
    await cluster.world.settle(sim.start());
    await cluster.world.until(() => cluster.storedValues(leader, 'k').length === 0, { withinMs: 5000 });
  });
});

for (const aheadMs of [30_000, 7_200_000]) {
  test(`a retried INCR runs once across replica restarts, with the sender's clock ${aheadMs} ms ahead`, async () => {
    const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'ahead', members: nodesInDc('a', 4) });
    const { world } = cluster;
    const replicas = cluster.replicas('k');
    const asked = world.members.find(({ id }) => !replicas.includes(id)) as SimMember;
    await cluster.write(asked.id, 'k', '0', 'all');
    const followers = replicas.filter((id) => id !== cluster.leader('k'));
    asked.clock.jumpWall(aheadMs);
    const answer = asked.ask({ ...READ, kind: 'increment' }, 30_000);
    assert.ok(
      await world.scheduler.runUntil(() => replicas.some((id) => cluster.storedValues(id, 'k')[0] === '1'), 1000),
    );
    const cut = cluster.cutOff(asked.id);
    await cluster.world.until(() => followers.every((id) => cluster.storedValues(id, 'k')[0] === '1'));
    await world.pass(50);
    for (const id of replicas) cluster.sim(id).crash('dropped');
    await world.settle(Promise.all(followers.map((id) => cluster.sim(id).start())));
    await cluster.world.until(() => cluster.leader('k') !== undefined);
    cut.heal();
    const { outcome } = await world.settle(answer);
    assert.deepEqual([valuesOf(await cluster.read(asked.id, 'k', 'strict')), outcome], [['1'], 'unknown']);
  });
}

test('a SET whose reply was lost in a crash of the leader is still answered with OK', async () => {
  await play(async ({ cluster, leader, follower, forward }) => {
    const { call } = await forward({ kind: 'write', value: 'v' });
    const other = cluster.replicas('k').find((id) => id !== leader && id !== follower) as string;
    cluster.world.network.cut([cluster.sim(leader).host], [cluster.sim(follower).host], 'stall');
    await cluster.world.until(() => cluster.storedValues(other, 'k').length > 0);
    await cluster.world.pass(50);
    cluster.sim(leader).crash('process');
    assert.equal((await cluster.world.settle(call)).answer.outcome, 'applied');
    assert.equal(cluster.probe.counts.get('reply reconstructed'), 1);
  });
});

test('EXEC does nothing after another client has written a watched key', async (t) => {
  const script = async ({ follower, leader, ask, cluster }: Stage): Promise<void> => {
    const connection = cluster.sim(follower).connect();
    await ask(follower, { form: 'watch' }, connection);
    await ask(leader, { kind: 'write', value: 'other' });
    await ask(follower, { kind: 'compare-and-set', form: 'multi', value: 'mine' }, connection);
  };
  const calls = await play(script);
  assert.deepEqual([calls[2]?.answer.code, checkKeyCallsAreLinearizable(calls).verdict], [EXEC_ABORTED, 'legal']);
  t.mock.method(Transaction.prototype, 'watch', () => true);
  assert.equal(checkKeyCallsAreLinearizable(await play(script)).verdict, 'illegal');
});

test('the counter checker requires a pipelined read to see the increment that was sent before it', async () => {
  const calls = await play(async ({ cluster, follower, log }) => {
    const connection = cluster.sim(follower).connect();
    const send = (more: Partial<ClientRequest>): Promise<CompletedCall> =>
      log.ask(cluster.sim(follower), { ...READ, pipeline: 'p', ...more }, undefined, connection);
    await cluster.world.settle(Promise.all([send({ kind: 'increment' }), send({})]));
  });
  assert.deepEqual(checkCounterIncrementHistory(calls), []);
  const stale = calls.map((call, at) => (at === 1 ? { ...call, answer: { ...call.answer, values: [] } } : call));
  assert.match(checkCounterIncrementHistory(stale).join(), /does not count/);
  assert.deepEqual(checkCounterIncrementHistory(stale.map((call) => ({ ...call, pipeline: undefined }))), []);
});
