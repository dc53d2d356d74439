/**
 * Tests the conditional commands on a simulated ring: in failovers, without a leader, and in a rolling upgrade. The
 * other commands from Redis 8 are tested in an upgrade, too.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestLog } from '@torc/cluster/replication/request-log';
import { LWW_DB, nodesInDc, SIBLINGS_DB, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { CallLog, type ClientRequest } from '@torc/sim/cluster/call-log';
import { type RequestResult, WRITE_CONDITION_FAILED_CODE, type RespCommand } from '@torc/sim/cluster/requests';
import { checkKeyCallsAreLinearizable } from '@torc/sim/cluster/strong-keys';

const READ: ClientRequest = {
  client: 'c',
  kind: 'read',
  db: LWW_DB,
  key: 'k',
  level: 'strict',
  isPlain: false,
  use: 'register',
};

const SWAP = { kind: 'compare-and-set', isPlain: false, expected: 'old' } as const;

const CRASHES = 4;

/**
 * Two clients on each node read a key and replace it with SET IFEQ. The leader is killed several times, each time just
 * after a follower has received a write, so that the reply is lost. Returns the verdict on the history.
 */
async function swapThroughFailovers(): Promise<string> {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'swaps', members: nodesInDc('a', 3) });
  const { world } = cluster;
  const log = new CallLog(world);
  await world.settle(log.ask(cluster.sim('a1'), { ...READ, kind: 'write', value: 'first' }));
  let isRunning = true;
  const clients = [...world.members, ...world.members].map(async (at, n) => {
    for (let round = 0; isRunning; round += 1) {
      await world.sleep(cluster.random.fraction() * 200);
      if (at.member === undefined) continue;
      const [expected] = (await log.ask(at, { ...READ, client: `c${n}` })).answer.values;
      if (expected !== undefined)
        await log.ask(at, { ...READ, ...SWAP, client: `c${n}`, expected, value: `${n}.${round}` });
    }
  });
  for (let crash = 0; crash < CRASHES; crash += 1) {
    await world.pass(500);
    const leader = cluster.sim(cluster.leader('k') as string);
    const copies = (): string =>
      world.members.map(({ id }) => (id === leader.id ? '' : cluster.storedValues(id, 'k'))).join();
    const before = copies();
    assert.ok(await world.scheduler.runUntil(() => copies() !== before, 5000));
    leader.crash('process');
    await world.pass(2000);
    await world.settle(leader.start());
  }
  isRunning = false;
  await world.settle(Promise.all(clients));
  const swaps = log.calls.filter(({ kind }) => kind === 'compare-and-set').map(({ answer }) => answer);
  assert.ok(swaps.filter(({ outcome }) => outcome === 'applied').length >= 50, 'many swaps succeed');
  assert.ok(swaps.filter(({ code }) => code === WRITE_CONDITION_FAILED_CODE).length >= 5, 'the clients contend');
  return checkKeyCallsAreLinearizable(log.calls).verdict;
}

test('SET IFEQ stays linearizable while leaders are killed, because a resent command runs once', async (t) => {
  assert.equal(await swapThroughFailovers(), 'legal');
  t.mock.method(RequestLog.prototype, 'find', () => ({ was: 'new' }));
  assert.equal(await swapThroughFailovers(), 'illegal');
});

test('an isolated node rejects SET IFEQ at every consistency level, even if its local value matches', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'cut', members: nodesInDc('a', 3) });
  await cluster.write('a1', 'k', 'old', 'all');
  const cut = cluster.cutOff('a3');
  await cluster.world.pass(3000);
  for (const level of ['one', 'sloppy', 'local_quorum', 'strict'] as const) {
    assert.equal((await cluster.write('a3', 'k', 'new', level, SWAP)).code, 'UNAVAILABLE', level);
  }
  cut.heal();
  await cluster.world.pass(5000);
  assert.deepEqual(valuesOf(await cluster.read('a3', 'k', 'strict')), ['old']);
});

test('SET IFEQ compares with the newest sibling, and its write replaces all siblings', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'siblings', members: nodesInDc('a', 3) });
  const db = SIBLINGS_DB;
  for (const value of ['older', 'old']) await cluster.write('a1', 'k', value, 'strict', { db, context: [] });
  const failed = await cluster.write('a2', 'k', 'new', 'strict', { ...SWAP, db, expected: 'older' });
  assert.equal(failed.code, WRITE_CONDITION_FAILED_CODE);
  assert.deepEqual(valuesOf(await cluster.read('a2', 'k', 'strict', { db })), ['old', 'older']);
  await cluster.write('a2', 'k', 'new', 'strict', { ...SWAP, db });
  assert.deepEqual(valuesOf(await cluster.read('a2', 'k', 'strict', { db })), ['new']);
});

/** Sends commands to a node in one pipeline, and returns their replies as text. An error is replaced by its message. */
async function repliesAt(cluster: SimRing, id: string, ...commands: readonly string[]): Promise<string[]> {
  const connection = cluster.sim(id).connect();
  const steps = commands.map(
    (command): RespCommand => ({ args: command.split(' '), parse: anyReply, takesErrors: true }),
  );
  const answers = await cluster.world.settle(connection.send({ db: LWW_DB, level: 'sloppy' }, steps));
  connection.close();
  return answers.map(({ values }) => values.join());
}

function anyReply(reply: Reply): RequestResult {
  return { outcome: 'applied', values: [reply instanceof ErrorReply ? reply.text : JSON.stringify(reply)] };
}

test('an isolated node accepts MSETEX and DELEX for hinted handoff only if they are unconditional', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'hints', members: nodesInDc('a', 3) });
  await cluster.write('a1', 'k', 'old', 'all');
  const cut = cluster.cutOff('a3');
  await cluster.world.pass(3000);
  for (const command of ['DELIFEQ k old', 'DELEX k IFEQ old', 'MSETEX 1 k new XX']) {
    assert.match((await repliesAt(cluster, 'a3', command)).join(), /^UNAVAILABLE /, command);
  }
  for (const command of ['DELEX k', 'MSETEX 2 {t}a 1 {t}b 2 PXAT 5000000000000']) {
    assert.deepEqual(await repliesAt(cluster, 'a3', command), ['1'], command);
  }
  cut.heal();
  await cluster.world.until(() => cluster.node('a3').leaders.hintCount === 0);
  const replies = await repliesAt(cluster, 'a1', 'EXISTS k', 'PEXPIRETIME {t}a', 'PEXPIRETIME {t}b');
  assert.deepEqual(replies, ['0', '5000000000000', '5000000000000']);
});
