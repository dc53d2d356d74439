/**
 * Tests scripted races that random faults rarely produce. Each must pass its checker, and must fail with a planted bug.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { RequestLog } from '@torc/cluster/replication/request-log';
import { Transaction } from '@torc/commands/transaction';
import { HintMaker } from '@torc/node/hints/hint-maker';
import { RunningCommand } from '@torc/node/store/running-command';
import { Routes } from '@torc/node/routing/routes';
import { CallLog, type Call, type Intent } from '../../src/cluster/calls.ts';
import { judgeMixed } from '../../src/cluster/mixed-keys.ts';
import { ABORTED } from '../../src/cluster/requests.ts';
import type { SimConnection } from '../../src/cluster/sim-connection.ts';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { judgeCounter, judgeRegister } from '../../src/cluster/strong-keys.ts';
import { LATEST, nodesOf, SIBLINGS, Story, valuesOf } from './story.ts';

const READ: Intent = { client: 'c', kind: 'read', db: LATEST, key: 'k', level: 'strict', isPlain: false, use: 'mixed' };

interface Stage {
  readonly story: Story;
  readonly leader: string;
  readonly follower: string;
  readonly log: CallLog;
  readonly ask: (id: string, more?: Partial<Intent>, connection?: SimConnection) => Promise<Call>;
  /** Sends a write through the follower. Resolves once the leader has run the write, before the reply arrives. */
  readonly forward: (more: Partial<Intent>) => Promise<{ readonly call: Promise<Call> }>;
}

/** Runs a script on a three-node cluster, followed by one final read. Returns all recorded client calls. */
async function play(script: (stage: Stage) => Promise<void>): Promise<readonly Call[]> {
  const story = await Story.start({ seed: 'once', members: nodesOf('a', 3), copies: 3 });
  const { world } = story;
  const log = new CallLog(world);
  await world.pass(1000);
  const leader = story.leader('k') as string;
  const follower = story.replicas('k').find((id) => id !== leader) as string;
  const ask: Stage['ask'] = (id, more, connection) =>
    world.settle(log.ask(story.sim(id), { ...READ, ...more }, undefined, connection));
  const forward: Stage['forward'] = async (more) => {
    const call = log.ask(story.sim(follower), { ...READ, ...more });
    assert.ok(await world.scheduler.runUntil(() => story.held(leader, 'k').length > 0, 1000));
    return { call };
  };
  await script({ story, leader, follower, log, ask, forward });
  await world.pass(3000);
  assert.equal((await ask(story.leader('k') as string)).answer.outcome, 'applied');
  return log.calls;
}

function forgetNames({ mock }: TestContext): void {
  mock.method(RequestLog.prototype, 'find', () => ({ was: 'new' }));
}

function sentTwice(write: Partial<Intent>): Promise<readonly Call[]> {
  return play(async ({ story, follower, forward }) => {
    const { call } = await forward(write);
    story.world.network.reset([story.sim(follower).host]);
    assert.equal((await story.world.settle(call)).answer.outcome, 'applied');
  });
}

test('an INCR or SET GET whose reply was lost is retried, and runs only once', async (t) => {
  assert.deepEqual(judgeCounter(await sentTwice({ kind: 'increment' })), []);
  assert.equal(judgeRegister(await sentTwice({ kind: 'swap', value: 'v' })).verdict, 'legal');
  forgetNames(t);
  assert.match(judgeCounter(await sentTwice({ kind: 'increment' })).join(), /counts more than/);
  assert.equal(judgeRegister(await sentTwice({ kind: 'swap', value: 'v' })).verdict, 'illegal');
});

test('a write that was both forwarded and kept as a hint takes effect once', async (t) => {
  const script = async ({ story, leader, follower, ask, forward }: Stage): Promise<void> => {
    const { call } = await forward({ kind: 'write', value: 'first', level: 'quorum', isPlain: true, form: 'torc' });
    const cut = story.cutOff(follower);
    await ask(leader);
    await ask(leader, { kind: 'write', value: 'second' });
    await ask(leader);
    assert.equal((await story.world.settle(call)).answer.isWeak, true);
    cut.heal();
  };
  assert.deepEqual(judgeMixed(await play(script), -1), []);
  forgetNames(t);
  assert.deepEqual(judgeMixed(await play(script), -1), [], 'its stamp is enough where its name is forgotten');
  const make = Reflect.get(HintMaker.prototype, 'make');
  t.mock.method(HintMaker.prototype, 'make', function (this: HintMaker, write: Parameters<typeof make>[0]) {
    return make.call(this, { ...write, sentStamp: 0 });
  });
  assert.match(judgeMixed(await play(script), -1).join(), /returns first again/);
});

test('a write at strict is never acknowledged as a hint, and so stays linearizable', async (t) => {
  const script = async ({ story, leader, follower, ask }: Stage): Promise<void> => {
    const cut = story.cutOff(follower);
    await ask(follower, { kind: 'write', value: 'v', isPlain: true });
    await ask(leader);
    cut.heal();
  };
  assert.equal(judgeRegister(await play(script)).verdict, 'legal');
  const demandOf = Reflect.get(Routes.prototype, 'demandOf');
  t.mock.method(Routes.prototype, 'demandOf', function (this: Routes, partition: number) {
    return demandOf.call(this, partition, 'quorum');
  });
  assert.equal(judgeRegister(await play(script)).verdict, 'illegal');
});

test('a value that was read as expired stays absent under a new leader whose clock is behind', async (t) => {
  const script = async ({ story, leader, ask }: Stage): Promise<void> => {
    const { clock } = story.sim(leader);
    await ask(leader, { kind: 'write', value: 'v', expiresAtMs: clock.wallMs() + 20_000 });
    clock.jumpWall(30_000);
    assert.deepEqual((await ask(leader)).answer.values, []);
    story.sim(leader).crash('process');
  };
  assert.equal(judgeRegister(await play(script)).verdict, 'legal');
  t.mock.method(RunningCommand.prototype, 'foundExpired', () => {});
  assert.equal(judgeRegister(await play(script)).verdict, 'illegal');
});

test('a node that shuts down reports a forwarded write as unknown, never as rejected', async () => {
  const calls = await play(async ({ story, follower, forward }) => {
    const { call } = await forward({ kind: 'write', value: 'v' });
    story.cutOff(follower);
    void story.sim(follower).stop();
    assert.match((await story.world.settle(call)).answer.outcome, /unknown|silent/);
  });
  assert.deepEqual(calls.at(-1)?.answer.values, ['v']);
});

test('a hint does not bring back a sibling that was never committed', async () => {
  await play(async ({ story, leader, follower }) => {
    const more = { db: SIBLINGS, context: [] };
    const cut = story.cutOff(leader);
    assert.equal((await story.write(leader, 's', 'undone', 'strict', more)).outcome, 'unknown');
    assert.deepEqual(story.held(leader, 's', SIBLINGS), ['undone']);
    await story.write(leader, 's', 'hinted', 'one', more);
    assert.deepEqual(valuesOf(await story.read(follower, 's', 'strict', more)), []);
    cut.heal();
    await story.until(() => story.node(leader).leaders.hintCount === 0);
    assert.deepEqual(valuesOf(await story.read(follower, 's', 'strict', more)), ['hinted']);
  });
});

test('an uncommitted write is rolled back after a restart, even if the disk was full earlier', async () => {
  await play(async ({ story, leader, follower, ask }) => {
    const sim = story.sim(leader);
    sim.disk.capacityBytes = 0;
    for (let n = 0; (story.probe.counts.get('batch-refused-by-full-disk') ?? 0) < 5; n += 1) {
      assert.ok(n < 200, 'the disk refuses batches');
      await story.write(follower, 'filler', 'x'.repeat(2000), 'strict');
      await story.world.pass(200);
    }
    sim.disk.capacityBytes = Number.POSITIVE_INFINITY;
    await story.until(() => story.leader('k') === leader);
    await ask(leader);
    const cut = story.cutOff(leader);
    await ask(leader, { kind: 'write', value: 'undone' });
    assert.deepEqual(story.held(leader, 'k'), ['undone']);
    sim.crash('process');
    await ask(follower);
    cut.heal();
    await story.world.settle(sim.start());
    await story.until(() => story.held(leader, 'k').length === 0, 5000);
  });
});

for (const aheadMs of [30_000, 7_200_000]) {
  test(`restarted replicas do not rerun a command from a node whose clock is ${aheadMs} ms ahead`, async () => {
    const story = await Story.start({ seed: 'ahead', members: nodesOf('a', 4), copies: 3 });
    const { world } = story;
    const replicas = story.replicas('k');
    const asked = world.members.find(({ id }) => !replicas.includes(id)) as SimMember;
    await story.write(asked.id, 'k', '0', 'all');
    const followers = replicas.filter((id) => id !== story.leader('k'));
    asked.clock.jumpWall(aheadMs);
    const answer = asked.ask({ ...READ, kind: 'increment' }, 30_000);
    assert.ok(await world.scheduler.runUntil(() => replicas.some((id) => story.held(id, 'k')[0] === '1'), 1000));
    const cut = story.cutOff(asked.id);
    await story.until(() => followers.every((id) => story.held(id, 'k')[0] === '1'));
    await world.pass(50);
    for (const id of replicas) story.sim(id).crash('dropped');
    await world.settle(Promise.all(followers.map((id) => story.sim(id).start())));
    await story.until(() => story.leader('k') !== undefined);
    cut.heal();
    const { outcome } = await world.settle(answer);
    assert.deepEqual([valuesOf(await story.read(asked.id, 'k', 'strict')), outcome], [['1'], 'unknown']);
  });
}

test('a SET whose reply was lost in a crash of the leader is still answered with OK', async () => {
  await play(async ({ story, leader, follower, forward }) => {
    const { call } = await forward({ kind: 'write', value: 'v' });
    const other = story.replicas('k').find((id) => id !== leader && id !== follower) as string;
    story.world.network.cut([story.sim(leader).host], [story.sim(follower).host], 'stall');
    await story.until(() => story.held(other, 'k').length > 0);
    await story.world.pass(50);
    story.sim(leader).crash('process');
    assert.equal((await story.world.settle(call)).answer.outcome, 'applied');
    assert.equal(story.probe.counts.get('reply reconstructed'), 1);
  });
});

test('EXEC does nothing after another client has written a watched key', async (t) => {
  const script = async ({ follower, leader, ask, story }: Stage): Promise<void> => {
    const connection = story.sim(follower).connect();
    await ask(follower, { form: 'watch' }, connection);
    await ask(leader, { kind: 'write', value: 'other' });
    await ask(follower, { kind: 'compare-and-set', form: 'multi', value: 'mine' }, connection);
  };
  const calls = await play(script);
  assert.deepEqual([calls[2]?.answer.code, judgeRegister(calls).verdict], [ABORTED, 'legal']);
  t.mock.method(Transaction.prototype, 'watch', () => true);
  assert.equal(judgeRegister(await play(script)).verdict, 'illegal');
});

test('the counter checker requires a pipelined read to see the increment that was sent before it', async () => {
  const calls = await play(async ({ story, follower, log }) => {
    const connection = story.sim(follower).connect();
    const send = (more: Partial<Intent>): Promise<Call> =>
      log.ask(story.sim(follower), { ...READ, pipeline: 'p', ...more }, undefined, connection);
    await story.world.settle(Promise.all([send({ kind: 'increment' }), send({})]));
  });
  assert.deepEqual(judgeCounter(calls), []);
  const stale = calls.map((call, at) => (at === 1 ? { ...call, answer: { ...call.answer, values: [] } } : call));
  assert.match(judgeCounter(stale).join(), /does not count/);
  assert.deepEqual(judgeCounter(stale.map((call) => ({ ...call, pipeline: undefined }))), []);
});
