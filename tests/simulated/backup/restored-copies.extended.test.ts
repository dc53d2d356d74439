/** Restores a ring from copies that do not fit together. The result must be right, or `torc status` must report it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ringStatus } from '@torc/control/status/ring-status';
import type { ClusterView } from '@torc/server/health/cluster-view';
import {
  restoreLossProblems,
  restoreLossTexts,
  restoreWarnings,
  unfinishedRestoreProblems,
} from '@torc/server/health/restore-findings';
import { finishedRestoreOf, noteRestore, unfinishedRestoreOf } from '@torc/server/backup/unfinished-restore';
import type { NodeStatus } from '@torc/server/status';
import { FLUSH_WORLD_OPTIONS } from '@torc/sim/cluster/flush-workload';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { copyAllBut, runRestoreScenario } from '@torc/sim/workloads/restore-scenarios';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';

for (const [name, bug] of [
  ['only one copy has a flush, whose keys are freed', 'merge-ignores-flush'],
  ['the copies have a committed command that is not applied everywhere', 'restore-drops-intents'],
  ['the member with the newest copy starts after the delay for spares', 'spare-replaces-unmerged-copy'],
] as const) {
  test(`a restore is right if ${name}`, async () => {
    assert.deepEqual(await runRestoreScenario(name, 0, []), []);
    assert.notDeepEqual(await runRestoreScenario(name, 0, [bug]), []);
  });
}

function findings({ world }: TransactionRing, textsOf = restoreLossTexts): string {
  const answers = new Map(world.members.map(({ id, running }) => [id, { ring: ringStatus(running) }]));
  return textsOf({ answers } as unknown as ClusterView).join('\n');
}

async function restart({ world }: TransactionRing, late?: SimMember): Promise<void> {
  await world.start(late && [late.id]);
  await world.pass(4000);
}

async function startLate({ world }: TransactionRing, late: SimMember): Promise<void> {
  await world.settle(late.start());
  await world.pass(4000);
}

test('a late flush deletes thousands of keys of one slot, but no collection that was changed since', async () => {
  const ring = await new TransactionRing(1, [], [], FLUSH_WORLD_OPTIONS).start();
  const { world, keys, bystander } = ring;
  const [list, late] = [`${keys.x}list`, ring.followerOf(keys.x)];
  await ring.ask(bystander, ['MSET', ...Array.from({ length: 2500 }, (_, n) => [keys.x + n, 'v']).flat()]);
  await ring.ask(bystander, ['RPUSH', list, ...Array.from({ length: 300 }, () => 'e'.repeat(100))]);
  const restore = await copyAllBut(ring, late);
  await ring.ask(bystander, 'FLUSHDB');
  await world.until(() => !late.running.node.engine.flushMarks.any);
  restore();
  await restart(ring, late);
  assert.equal(await ring.ask(ring.leaderOf(keys.x), `RPUSH ${list} last`), '301');
  await startLate(ring, late);
  assert.equal(await ring.ask(bystander, 'KEYS *'), list);
  assert.equal(await ring.ask(bystander, 'DBSIZE'), '1');
  assert.equal((await ring.ask(bystander, `LRANGE ${list} 0 -1`)).split(' ').length, 301);
  assert.equal(findings(ring), '');
});

test('a second flush in the newest copy also finishes one that is pending in the others', async () => {
  const ring = await new TransactionRing(1, [], [], FLUSH_WORLD_OPTIONS).start();
  const { world, keys, bystander } = ring;
  const { x } = keys;
  await ring.ask(bystander, `SET ${x}first 1`, 'FLUSHDB', `SET ${x}second 1`);
  const older = world.members.filter((one) => one !== ring.followerOf(x));
  assert.ok(ring.leaderOf(x).running.node.engine.flushMarks.any);
  const images = older.map((one) => [one, one.copyDisk()] as const);
  await ring.ask(bystander, 'FLUSHDB', `SET ${x}third 1`);
  await world.until(() => world.members.every(({ running }) => !running.node.engine.flushMarks.any));
  for (const [member, image] of images) member.restoreDisk(image);
  ring.markRestored();
  await restart(ring);
  assert.equal(await ring.ask(bystander, 'KEYS *'), `${x}third`);
  assert.equal(await ring.ask(bystander, 'DBSIZE'), '1');
});

for (const place of [0, 1]) {
  test(`a command is completed if replica ${place} of a participant lacks its intent`, async () => {
    const ring = await new TransactionRing(1, []).start();
    const { x, y } = ring.keys;
    const lagging = ring.replicasOf(y)[place] as SimMember;
    const image = lagging.copyDisk();
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, ...incrementAll(x, y));
    lagging.restoreDisk(image);
    ring.markRestored();
    await restart(ring);
    assert.equal(await ring.read(x, y), '1 1');
    assert.equal(findings(ring), '');
  });

  test(`an intent is not applied again if replica ${place} has later writes to its list`, async () => {
    const ring = await new TransactionRing(1, []).start();
    const { x, y } = ring.keys;
    await ring.ask(ring.bystander, `RPUSH ${x} moved`, [
      'RPUSH',
      y,
      ...Array.from({ length: 200 }, () => 'e'.repeat(100)),
    ]);
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, `LMOVE ${x} ${y} LEFT RIGHT`);
    const restore = await copyAllBut(ring, ring.replicasOf(y)[place] as SimMember);
    await ring.release();
    await ring.ask(ring.bystander, 'TORC.LEVEL WRITE all', `RPUSH ${y} later`);
    restore();
    await restart(ring);
    assert.equal(await ring.ask(ring.bystander, `LRANGE ${y} 200 -1`), 'moved later');
    assert.equal(await ring.ask(ring.bystander, `EXISTS ${x}`), '0');
  });
}

test('an intent is completed on a list that the merge has copied under a new id', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const image = ring.leaderOf(y).copyDisk();
  await ring.ask(ring.bystander, `RPUSH ${x} moved`, [
    'RPUSH',
    y,
    ...Array.from({ length: 200 }, () => 'e'.repeat(100)),
  ]);
  ring.hold('resolve', y);
  await ring.begin(ring.bystander, `LMOVE ${x} ${y} LEFT RIGHT`);
  ring.leaderOf(y).restoreDisk(image);
  ring.markRestored();
  await restart(ring);
  assert.equal(await ring.ask(ring.bystander, `LRANGE ${y} 200 -1`), 'moved');
  assert.equal(findings(ring), '');
});

test('an intent whose commit record is only in a copy that starts late is reported, until the operator accepts that', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  ring.hold('resolve', y);
  await ring.begin(ring.bystander, ...incrementAll(x, y));
  const late = ring.replicasOf(x).find((one) => ring.replicasOf(y).includes(one)) as SimMember;
  const images = ring.replicasOf(y).map((one) => [one, one.copyDisk()] as const);
  await ring.release();
  await ring.world.pass(500);
  for (const [member, image] of images) member.restoreDisk(image);
  ring.markRestored();
  await restart(ring, late);
  await startLate(ring, late);
  assert.equal(await ring.read(x, y), '1 null');
  assert.match(findings(ring), /could not complete 1 part of commands across slots/);
  for (const member of ring.world.members) assert.equal(await ring.ask(member, 'TORC.RECOVER ACCEPT-LOSS'), 'OK');
  assert.equal(findings(ring), '');
});

test('a late member reports the replicas that the ring has moved away before their merge', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { world } = ring;
  const [first, late] = [world.members[0], world.members[4]] as [SimMember, SimMember];
  ring.markRestored();
  await restart(ring, late);
  await world.settle(callMembershipApi(first, (api) => api.apply({ kind: 'weight', node: late.id, weight: 0 })));
  await world.until(() => world.topology.changes?.[0]?.state === 'done');
  await startLate(ring, late);
  assert.match(findings(ring), /^a5 had \d+ restored replicas that the ring had moved away/);
});

test('copies from different epochs are reported', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { world } = ring;
  const [first, last] = [world.members[0], world.members[4]] as [SimMember, SimMember];
  const image = last.copyDisk();
  await world.settle(callMembershipApi(first, (api) => api.apply({ kind: 'weight', node: last.id, weight: 0 })));
  await world.until(() => world.topology.changes?.[0]?.state === 'done');
  await world.pass(500);
  last.restoreDisk(image);
  ring.markRestored();
  await restart(ring);
  assert.match(findings(ring), /restored from different epochs \(a1 from \d+, .* and a5 from \d+\)/);
});

test('a copy from before the tombstones that another has purged is reported', async () => {
  const ring = await new TransactionRing(1, [], [], { hintPolicy: { tombstoneGraceMs: 1000 } }).start();
  const { world, bystander } = ring;
  const image = bystander.copyDisk();
  for (let round = 0; round < 10; round += 1) {
    await ring.ask(bystander, ...Object.values(ring.keys).map((key) => `SET ${key} ${round}`));
    await world.pass(1000);
  }
  ring.markRestored();
  await restart(ring);
  assert.equal(findings(ring), '');
  bystander.restoreDisk(image);
  ring.markRestored();
  await restart(ring);
  assert.match(findings(ring), /^a\d was restored from a copy that is .* older than the newest, so deleted keys may/);
});

test('an intent of a command that never committed is aborted with a warning, and is no problem', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y, z } = ring.keys;
  ring.hold('prepare', z);
  await ring.begin(ring.bystander, ...incrementAll(x, y, z));
  ring.markRestored();
  await restart(ring);
  assert.equal(await ring.read(x, y, z), 'null null null');
  assert.equal(findings(ring, restoreLossProblems), '');
  assert.match(findings(ring, restoreWarnings), /could not complete 1 part/);
});

test('an intent survives the merge of an earlier tombstone that its replica has purged', async () => {
  const ring = await new TransactionRing(1, [], [], { hintPolicy: { tombstoneGraceMs: 1000 } }).start();
  const { x, y } = ring.keys;
  const { node } = ring.leaderOf(y).running;
  await ring.ask(ring.bystander, `SET ${y} 7`, `DEL ${y}`);
  await ring.world.pass(100);
  const images = ring
    .replicasOf(y)
    .slice(1)
    .map((one) => [one, one.copyDisk()] as const);
  await ring.world.pass(8000);
  await ring.world.settle(node.flush().then(() => node.engine.parts.compactor.compactFully({})));
  ring.hold('resolve', y);
  await ring.begin(ring.bystander, ...incrementAll(x, y));
  for (const [member, image] of images) member.restoreDisk(image);
  ring.markRestored();
  await restart(ring, ring.followerOf(y));
  assert.equal(await ring.read(x, y), '1 1');
});

test('a member that missed the end of the restore of a backup does not report it as unfinished', async () => {
  const { world } = await new TransactionRing(1, []).start();
  const engines = world.members.map(({ running }) => running.node.engine);
  const problemsAfter = (members: number, backupMs: number, sinceMs: number): number => {
    for (const engine of engines.slice(0, members)) noteRestore(engine, { backupMs, databases: [0], sinceMs });
    const statuses = engines.map((one) => ({
      unfinishedRestore: unfinishedRestoreOf(one),
      finishedRestore: finishedRestoreOf(one),
    }));
    return unfinishedRestoreProblems(statuses as NodeStatus[]).length;
  };
  assert.equal(problemsAfter(5, 1000, 2000), 1);
  assert.equal(problemsAfter(4, 0, 3000), 0);
  assert.equal(problemsAfter(1, 1000, 4000), 1);
});
