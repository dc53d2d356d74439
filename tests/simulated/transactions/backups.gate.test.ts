/** Joint snapshots and restored directories in a ring that runs commands across slots. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { BACKUP_IDLE_TIMEOUT_MS, MAX_JOINT_SNAPSHOTS } from '@torc/ring/backup/held-snapshots';
import { mayHaveRunTransactions } from '@torc/ring/backup/transaction-traces';
import { Partitions } from '@torc/ring/replication/partitions';
import { transactionBucketOf } from '@torc/storage/key';
import { replyText } from '@torc/sim/workloads/list-client';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll, runTransactionScenario } from '@torc/sim/workloads/transaction-scenarios';
import { SimRing } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';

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

test('a single partition gets no snapshot, even if its leader does not know the new format yet', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  assert.match(await ring.ask(ring.bystander, 'TORC.BACKUP OPEN 0 0'), /ERR .* use release 0\.4 or later/);
  const outdated = new Partitions({ ...ring.world.topology, formatNumber: 7 });
  const { engine } = ring.leaderOf(y).running.node;
  const hasTraces = (): boolean =>
    [...outdated.all()].some(({ partition }) => mayHaveRunTransactions(engine, outdated, partition));
  assert.equal(hasTraces(), false);
  assert.equal(await ring.ask(ring.bystander, ...incrementAll(x, y)), '1 1');
  assert.equal(hasTraces(), true);
});

/** Begins a backup as releases 0.2 and 0.3 do. `copy` returns the entries of a key's partition, or the error. */
async function beginLegacyBackup(
  ring: TransactionRing,
): Promise<{ copy(key: string): Promise<string>; close(): void }> {
  let pending: { text: string | undefined } = { text: undefined };
  const connection = ring.bystander.connectRaw((reply) => (pending.text = replyText(reply)));
  const ask = (line: string): Promise<string> => {
    pending = { text: undefined };
    connection.send(encodeRespCommand(['TORC.BACKUP', ...line.split(' ')]));
    return ring.replyOf(pending);
  };
  await ask('MARK 1');
  return {
    async copy(key) {
      const place = `0 ${ringPositionOf(asciiBytes(key), 0, key.length)}`;
      const reply = await ask(`OPEN ${place}`);
      const [snapshot] = /^[\da-f-]{36}/.exec(reply) ?? [];
      return snapshot === undefined ? reply : ask(`ENTRIES ${place} ${snapshot} 0`);
    },
    close: () => connection.close(),
  };
}

test('a slow backup of an older release reads all shares from one joint snapshot, which ends with it', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const setBoth = (value: string): Promise<string> =>
    ring.ask(ring.bystander, 'MULTI', ['SET', x, value], ['SET', y, value], 'EXEC');
  await setBoth('before');
  const backup = await beginLegacyBackup(ring);
  assert.match(await backup.copy(x), /before/);
  assert.equal(await setBoth('after'), 'OK OK');
  await ring.world.pass(BACKUP_IDLE_TIMEOUT_MS + 1000);
  assert.match(await backup.copy(y), /before/);
  backup.close();
  await ring.world.pass(1000);
  for (const { running } of ring.world.members) assert.equal(running.transactions.heldSnapshots.count, 0);
});

test('a backup of an older release gets no second snapshot after a failover', async () => {
  const ring = await new TransactionRing(1, []).start();
  const backup = await beginLegacyBackup(ring);
  await backup.copy(ring.keys.x);
  ring.leaderOf(ring.keys.y).crash('process');
  await ring.world.pass(3000);
  assert.match(await backup.copy(ring.keys.y), /ERR the backup lost its connection or its snapshot.*run it again/);
});

test('a backup that began before the format number rose gets the error on which release 0.4 starts again', async () => {
  const ring = await SimRing.start({ startupMs: 10_000, upgradesUnasked: false });
  const client = ring.pipeline('n2');
  assert.match(String(await client('TORC.BACKUP MARK 1', 'TORC.BACKUP OPEN 0 0')), /^OK,[\da-f-]{36}/);
  await client('SETBIT bits 400000 1');
  await ring.world.pass(1000);
  assert.deepEqual(await client('TORC.BACKUP OPEN 0 0'), [
    '-ERR this ring runs commands across slots, which an older torc backup could split: use release 0.4 or later',
  ]);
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
