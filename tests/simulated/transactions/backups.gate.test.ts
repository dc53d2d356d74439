/** Joint snapshots and restored directories in a ring that runs commands across slots. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BACKUP_IDLE_TIMEOUT_MS, MAX_JOINT_SNAPSHOTS } from '@torc/ring/backup/held-snapshots';
import { transactionBucketOf } from '@torc/storage/key';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll, runTransactionScenario } from '@torc/sim/workloads/transaction-scenarios';

const SNAPSHOT = 'TORC.BACKUP SNAPSHOT';

for (const name of ['a backup meets an intent', 'the pause of a backup expires'] as const) {
  test(`no joint snapshot has half a command when ${name}`, async () => {
    assert.deepEqual(await runTransactionScenario(name, 0, []), []);
  });
}

test('a key in doubt fails a joint snapshot with its cause, and leaves no partition paused', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y, z } = ring.keys;
  ring.hold('resolve', y);
  await ring.begin(ring.bystander, ...incrementAll(x, y));
  await ring.world.pass(1300);
  assert.match(await ring.ask(ring.bystander, SNAPSHOT), /TRYAGAIN cannot take a snapshot of database 0 .* in doubt/);
  assert.equal((await ring.begin(ring.bystander, ...incrementAll(x, z))).text, '2 1');
});

test('a single partition gets no snapshot, but the error on which a client of release 0.6 starts again', async () => {
  const ring = await new TransactionRing(1, []).start();
  assert.match(await ring.ask(ring.bystander, 'TORC.BACKUP OPEN 0 0'), /ERR this ring runs commands across slots/);
});

test('the snapshots of backups that have died are limited in number, and expire', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { heldSnapshots } = ring.leaderOf(ring.keys.x).running.transactions;
  for (let count = 0; count < MAX_JOINT_SNAPSHOTS + 2; count += 1) await ring.ask(ring.bystander, SNAPSHOT);
  assert.equal(heldSnapshots.count, MAX_JOINT_SNAPSHOTS);
  await ring.world.pass(BACKUP_IDLE_TIMEOUT_MS);
  assert.equal(heldSnapshots.count, 0);
});

test('restored directories resolve their intents and commit records', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { world, keys } = ring;
  const recordCounts = (): number[] =>
    world.members.map(({ running }) => running.node.engine.valueCount(transactionBucketOf(0)));
  ring.hold('resolve', keys.y);
  await ring.begin(ring.bystander, ...incrementAll(keys.x, keys.y));
  assert.ok(recordCounts().every((count) => count > 0));
  ring.markRestored();
  await world.start();
  await world.pass(5000);
  assert.deepEqual(recordCounts(), [0, 0, 0, 0, 0]);
  assert.equal(await ring.read(keys.x, keys.y), '1 1');
  assert.equal(await ring.ask(ring.bystander, ...incrementAll(keys.x, keys.y)), '2 2');
});
