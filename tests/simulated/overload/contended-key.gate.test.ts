/** Tests the commands across slots that wait for one key. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { crossSlotStatus } from '@torc/control/status/cross-slot-status';
import { MOMENT_MS, TransactionRing } from '@torc/sim/workloads/transaction-ring';

const transfer = (from: string, to: string) => ['MULTI', `DECR ${from}`, `INCR ${to}`, 'EXEC'];

it('the excess waits without locks and without delaying other keys, and then succeeds', async (t) => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y, z } = ring.keys;
  ring.hold('prepare', y);
  const pending = Array.from({ length: 300 }, (_, at) =>
    ring.send(ring.bystander, ...transfer(`${x}${Math.min(at, 19)}`, y)),
  );
  await ring.world.pass(200);
  const { running, waiting, locks } = crossSlotStatus(ring.leaderOf(x).running);
  assert.deepEqual([running, waiting, locks], [4, 296, 4]);
  assert.match((await ring.begin(ring.bystander, ...transfer(`${x}19`, z))).text ?? 'no reply', /-1/);
  const pipeline = Array.from({ length: 200 }, (_, at) => `SET ${z}${at} v`);
  assert.equal((await ring.begin(ring.bystander, ...pipeline)).text, 'OK');
  const { table } = ring.leaderOf(y).running.transactions.state.node.recordStore.slotLocks;
  const wait = t.mock.method(table, 'wait');
  await ring.release();
  for (const reply of pending) await ring.replyOf(reply);
  assert.equal(await ring.read(y), '300');
  assert.ok(wait.mock.callCount() <= 300, `requests were woken in vain: they waited ${wait.mock.callCount()} times`);
});

it('a waiting request whose lock has ended, as by an abort, does not lock its key again', async (t) => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y, z } = ring.keys;
  // The first command keeps its intent on y, for which the second waits.
  ring.hold('resolve', y, (request) => request.type === 'resolve' && request.isCommitted);
  await ring.begin(ring.bystander, ...transfer(x, y));
  await ring.begin(ring.bystander, ...transfer(z, y));
  const { table } = ring.leaderOf(y).running.transactions.state.node.recordStore.slotLocks;
  const waiter = [...table.all].find(({ written }) => written === undefined) ?? assert.fail('no request waits');
  const open = t.mock.method(table, 'open');
  assert.equal(ring.leaderOf(y).running.transactions.countWaiting().locks, 1);
  table.end(waiter);
  await ring.world.pass(MOMENT_MS);
  assert.equal(ring.leaderOf(z).running.transactions.counts.conflicts, 1, 'the request ends with its lock');
  await ring.release();
  assert.ok(open.mock.calls.every(({ arguments: [lock] }) => lock.transaction.id !== waiter.transaction.id));
  await ring.world.pass(200);
  assert.equal(await ring.read(y), '2');
});

it('scripts also take turns on a key that they do not declare', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const script = "redis.call('INCR', KEYS[1]) return redis.call('INCR', ARGV[1])";
  ring.hold('prepare', y);
  const pending = Array.from({ length: 20 }, (_, at) => ring.send(ring.bystander, ['EVAL', script, '1', x + at, y]));
  await ring.world.pass(200);
  const { running, waiting, locks } = crossSlotStatus(ring.leaderOf(x).running);
  assert.deepEqual([running, waiting, locks], [4, 16, 4]);
  await ring.release();
  for (const reply of pending) await ring.replyOf(reply);
  assert.equal(await ring.read(y), '20');
});

it("one node's backlog delays neither the commands of other nodes, nor those within the key's slot", async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y, z } = ring.keys;
  const backlog = Array.from({ length: 100 }, (_, at) => ring.send(ring.bystander, ...transfer(x + at, y)));
  await ring.world.pass(MOMENT_MS);
  const countAnswered = () => backlog.filter(({ text }) => text !== undefined).length;
  for (const commands of [transfer(z, y), [`INCR ${y}`], [`SET ${y} 0`]]) {
    const before = countAnswered();
    assert.doesNotMatch(await ring.ask(ring.bystander, ...commands), /UN|no reply/);
    assert.ok(countAnswered() - before < 10, `${countAnswered() - before} commands went before ${commands[0]}`);
  }
  assert.ok(countAnswered() < backlog.length, 'the backlog has lasted');
});

for (const fault of ['has crashed', 'is cut off']) {
  it(`waiting commands are withdrawn when their sender ${fault}`, async () => {
    const ring = await new TransactionRing(1, []).start();
    const { bystander, keys, world } = ring;
    const primary = ring.leaderOf(keys.x);
    const others = world.members.filter((member) => member !== bystander).map(({ host }) => host);
    ring.hold('prepare', keys.y);
    for (let at = 0; at < 20; at += 1) ring.send(bystander, ...transfer(keys.x + at, keys.y));
    await world.pass(MOMENT_MS);
    if (fault === 'has crashed') bystander.crash('process');
    else world.network.cut([bystander.host], others);
    await world.pass(fault === 'has crashed' ? MOMENT_MS : 1500);
    await ring.release();
    await world.pass(400);
    assert.equal(await ring.ask(primary, `GET ${keys.y}`), '4');
  });
}

it('the excess keeps waiting for admission while the key has no leader, and then succeeds', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const { counts } = ring.leaderOf(x).running.transactions;
  ring.hold('acquire', y);
  const pending = Array.from({ length: 50 }, (_, at) => ring.send(ring.bystander, ...transfer(x + at, y)));
  await ring.world.pass(MOMENT_MS);
  const follower = ring.followerOf(y);
  ring.world.disableRelays();
  ring.world.network.cut([follower.host], [ring.replicasOf(y)[2]?.host ?? '']);
  ring.leaderOf(y).crash('process');
  await ring.release();
  await ring.world.pass(500);
  assert.equal(ring.leaderOf(x).running.transactions.countWaiting().admission, 46);
  ring.world.network.heal();
  for (const reply of pending) await ring.replyOf(reply);
  assert.deepEqual([await ring.read(y), counts.failed], ['50', 0]);
});
