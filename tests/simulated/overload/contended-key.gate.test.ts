/** Tests the commands across slots that wait for one key. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { crossSlotStatus } from '@torc/node/status/cross-slot-status';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';

const transfer = (from: string, to: string) => ['MULTI', `DECR ${from}`, `INCR ${to}`, 'EXEC'];

it('the excess waits without locks and without delaying other keys, and then succeeds', async () => {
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
  await ring.release();
  for (const reply of pending) await ring.replyOf(reply);
  assert.equal(await ring.read(y), '300');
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
  table.end(waiter);
  await ring.release();
  assert.ok(open.mock.calls.every(({ arguments: [lock] }) => lock.transaction.id !== waiter.transaction.id));
  await ring.world.pass(200);
  assert.equal(await ring.read(y), '2');
});
