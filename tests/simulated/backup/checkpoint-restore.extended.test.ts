/**
 * Tests restores as described in `docs/operating/checkpoints.md`. Each member's backup is taken at a different
 * time.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { compareTerms, type Term } from '@torc/cluster/replication/term';
import { FlushedRecordCollector } from '@torc/node/collector/flushed-record-collector';
import { readSmallFile } from '@torc/node/documents/small-file';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { FlushMarks } from '@torc/storage/maintenance/flush-marks';
import type { SimRing } from '@torc/testkit/sim-ring';
import { assertStored, assertAllKeysRead, isCaughtUp, KEYS, start, startRing, writeAll } from '../recovery/ring.ts';

const ALL = ['a1', 'a2', 'a3'];
const PARTITIONS = [0, 1, 2, 3];

/** The content of each file, by path. */
type Backup = ReadonlyMap<string, Uint8Array>;

function filesOf(cluster: SimRing, id: string, from: string, to: string): [string, Uint8Array][] {
  const { disk } = cluster.sim(id);
  return disk.list(from).map((name) => [to + name, readSmallFile(disk, `${from}/${name}`, Infinity) as Uint8Array]);
}

async function backUp(cluster: SimRing, id: string): Promise<Backup> {
  const { path } = await cluster.world.settle(cluster.node(id).node.engine.checkpoint('backup'));
  return new Map([...filesOf(cluster, id, path, ''), ...filesOf(cluster, id, 'cluster', 'cluster/')]);
}

/** Stops the node and replaces its disk. */
function restore(cluster: SimRing, id: string, backup: Backup): void {
  cluster.sim(id).loseDisk();
  const { disk } = cluster.sim(id);
  disk.makeDirectory('cluster');
  for (const [path, bytes] of backup) {
    const file = disk.create(path);
    if (bytes.length > 0) file.writeNow(bytes, 0, bytes.length, 0);
    file.syncNow();
    file.close();
  }
  for (const directory of ['cluster', '']) disk.syncDirectory(directory);
}

/** Backs up a1 and a2 while the keys have the value `a`, runs `between`, and backs up a3. Then restores all three. */
async function restoredRing(seed: string, between: (cluster: SimRing) => Promise<void>): Promise<SimRing> {
  const cluster = await startRing(seed);
  const backups = [await backUp(cluster, 'a1'), await backUp(cluster, 'a2')];
  await between(cluster);
  await cluster.world.pass(500);
  backups.push(await backUp(cluster, 'a3'));
  await writeAll(cluster, 'a1', 'after the backups');
  for (const [at, id] of ALL.entries()) restore(cluster, id, backups[at] as Backup);
  return cluster;
}

async function assertEqualReplicas(cluster: SimRing): Promise<void> {
  await cluster.world.until(() => isCaughtUp(cluster));
  await cluster.world.pass(500);
  for (const partition of PARTITIONS) {
    const checks = ALL.map((id) => cluster.node(id).leaders.antiEntropy.check(partition, 'verify', 'urgent'));
    const verdicts = (await cluster.world.settle(Promise.all(checks))).flatMap((found) => found ?? []);
    assert.deepEqual(
      verdicts.map(({ verdict }) => verdict),
      ['equal', 'equal'],
    );
  }
}

function termsAt(cluster: SimRing, id: string): Term[] {
  return PARTITIONS.map((partition) => cluster.node(id).leaders.leadership?.termOf(partition) as Term);
}

for (const seed of [1, 2, 3]) {
  for (const lateMs of [0, 8000]) {
    test(`replicas converge if the member with the newest backup starts ${lateMs} ms late, seed ${seed}`, async () => {
      const cluster = await restoredRing(`restore ${seed}`, (ring) => writeAll(ring, 'a1', 'b'));
      await start(cluster, 'a1', 'a2');
      await cluster.world.pass(lateMs);
      await start(cluster, 'a3');
      await assertEqualReplicas(cluster);
      for (const id of ALL) assertStored(cluster, id, 'b');
    });
  }
}

test('writes and deletes made after a restore win over the backup of a member that starts later', async () => {
  const cluster = await restoredRing('written meanwhile', (ring) => writeAll(ring, 'a1', 'b'));
  const [deleted, written] = [KEYS.slice(0, 20), KEYS.slice(20)];
  await start(cluster, 'a1', 'a2');
  await cluster.world.pass(3000);
  await writeAll(cluster, 'a1', undefined, deleted);
  await writeAll(cluster, 'a2', 'c', written);
  await start(cluster, 'a3');
  await assertEqualReplicas(cluster);
  for (const key of KEYS) assert.deepEqual(cluster.storedValues('a3', key), deleted.includes(key) ? [] : ['c'], key);
});

test('after a restore, a key that is deleted only in the newest backup is deleted on all replicas', async () => {
  const cluster = await restoredRing('deleted between', (ring) => writeAll(ring, 'a1', undefined));
  await start(cluster, 'a1', 'a2');
  await cluster.world.pass(8000);
  await start(cluster, 'a3');
  await assertEqualReplicas(cluster);
  for (const key of KEYS) assert.deepEqual(cluster.storedValues('a1', key), [], key);
});

const FLUSHES_WITH_MARKS = {
  engineScale: 512,
  limits: { ...DEFAULT_NODE_OPTIONS.limits, flushKeys: 10 },
};

/** Flushes the database, and keeps its records hidden until the returned function is called. */
async function flushWithoutFreeing(t: TestContext, cluster: SimRing): Promise<() => void> {
  const wake = t.mock.method(FlushedRecordCollector.prototype, 'wake', () => {});
  assert.deepEqual(await cluster.pipeline('a1')('FLUSHDB'), ['OK']);
  await cluster.world.pass(100);
  return () => {
    wake.mock.restore();
    for (const id of ALL) cluster.node(id).node.engine.flushMarks.onMark();
  };
}

test('after a restore, flushed keys stay deleted on a replica that had freed fewer of them', async (t) => {
  const cluster = await startRing('freed between', FLUSHES_WITH_MARKS);
  const resume = await flushWithoutFreeing(t, cluster);
  const earlier = await backUp(cluster, 'a3');
  const finish = t.mock.method(FlushMarks.prototype, 'finish', () => {});
  resume();
  await cluster.world.until(() => ALL.every((id) => cluster.node(id).node.engine.valueCount(0) === 0));
  const backups = [await backUp(cluster, 'a1'), await backUp(cluster, 'a2'), earlier];
  finish.mock.restore();
  for (const [at, id] of ALL.entries()) restore(cluster, id, backups[at] as Backup);
  // The marks stay pending until the last member has caught up.
  const wake = t.mock.method(FlushedRecordCollector.prototype, 'wake', () => {});
  await start(cluster, 'a1', 'a2');
  await cluster.world.pass(8000);
  await start(cluster, 'a3');
  await cluster.world.until(() => isCaughtUp(cluster));
  wake.mock.restore();
  for (const id of ALL) cluster.node(id).node.engine.flushMarks.onMark();
  await cluster.world.until(() => !ALL.some((id) => cluster.node(id).node.engine.flushMarks.any));
  for (const id of ALL) assert.equal(KEYS.filter((key) => cluster.storedValues(id, key).length > 0).length, 0, id);
});

test('after a restore, a flush that is pending only in the newest backup applies to all replicas', async (t) => {
  const cluster = await startRing('flushed between', FLUSHES_WITH_MARKS);
  const backups = [await backUp(cluster, 'a1'), await backUp(cluster, 'a2')];
  const resume = await flushWithoutFreeing(t, cluster);
  backups.push(await backUp(cluster, 'a3'));
  resume();
  for (const [at, id] of ALL.entries()) restore(cluster, id, backups[at] as Backup);
  await start(cluster, 'a1', 'a2');
  await cluster.world.pass(8000);
  await writeAll(cluster, 'a1', 'c', KEYS.slice(0, 1));
  await start(cluster, 'a3');
  await assertEqualReplicas(cluster);
  assert.deepEqual(await cluster.pipeline('a3')('KEYS *'), [KEYS.slice(0, 1)]);
});

test('a restored ring reuses no term, even if the leaders changed between the backups', async () => {
  let before: Term[] = [];
  const cluster = await restoredRing('elections between', async (ring) => {
    for (const id of ALL) {
      await ring.world.settle(ring.sim(id).stop());
      await start(ring, id);
      await ring.world.until(() => isCaughtUp(ring));
    }
    await writeAll(ring, 'a1', 'b');
    before = termsAt(ring, 'a3');
  });
  await start(cluster, 'a1', 'a2');
  await cluster.world.pass(8000);
  for (const [at, term] of termsAt(cluster, 'a1').entries()) assert.ok(compareTerms(term, before[at] as Term) > 0);
  await start(cluster, 'a3');
  await assertEqualReplicas(cluster);
  await assertAllKeysRead(cluster, 'a1', 'b');
});

test('a member without a backup is rebuilt from the restored members', async () => {
  const cluster = await restoredRing('one backup missing', (ring) => writeAll(ring, 'a1', 'b'));
  cluster.sim('a2').loseDisk();
  await start(cluster, 'a1', 'a2');
  await cluster.world.pass(8000);
  await start(cluster, 'a3');
  await assertEqualReplicas(cluster);
  assertStored(cluster, 'a2', 'b');
});

test('a single member that is restored into a running ring does not vote before it is rebuilt', async () => {
  const cluster = await startRing('single member');
  const backup = await backUp(cluster, 'a1');
  cluster.sim('a3').crash('process');
  await cluster.world.pass(2000);
  await writeAll(cluster, 'a1', 'b');
  cluster.sim('a2').crash('process');
  restore(cluster, 'a1', backup);
  await start(cluster, 'a1', 'a3');
  await cluster.world.pass(5000);
  assert.notEqual((await cluster.read('a3', 'key-0', 'strict')).outcome, 'applied');
  await start(cluster, 'a2');
  await assertEqualReplicas(cluster);
  assertStored(cluster, 'a1', 'b');
});

test('a restore is still detected after a power failure at any disk operation of the first start', async () => {
  const cluster = await startRing('interrupted start');
  const backups = [await backUp(cluster, 'a1'), await backUp(cluster, 'a2')];
  await writeAll(cluster, 'a1', 'b');
  await cluster.world.pass(500);
  const newest = await backUp(cluster, 'a3');
  const sim = cluster.sim('a3');
  for (let operation = 1, hasCrashed = true; hasCrashed; operation += 1) {
    for (const [at, backup] of [...backups, newest].entries()) restore(cluster, ALL[at] as string, backup);
    sim.disk.armCrash({ operation: sim.disk.operations + operation, moment: 'after' });
    await start(cluster, 'a3');
    hasCrashed = sim.disk.crashed !== undefined;
    sim.crash('dropped');
    await start(cluster, 'a1', 'a2');
    await cluster.world.until(() => cluster.leader('key-0') !== undefined);
    await cluster.world.pass(500);
    await start(cluster, 'a3');
    await cluster.world.until(() => isCaughtUp(cluster));
    assertStored(cluster, 'a1', 'b');
  }
});

test('a disk snapshot is treated as a restored backup if it has the cluster/restored marker file', async () => {
  const cluster = await startRing('snapshots');
  const images = ['a1', 'a2'].map((id) => cluster.sim(id).copyDisk());
  await writeAll(cluster, 'a1', 'b');
  await cluster.world.pass(500);
  images.push(cluster.sim('a3').copyDisk());
  for (const [at, image] of images.entries()) {
    const sim = cluster.sim(ALL[at] as string);
    sim.restoreDisk(image);
    sim.disk.create('cluster/restored').close();
  }
  await start(cluster, 'a1', 'a2');
  await cluster.world.pass(8000);
  await start(cluster, 'a3');
  await assertEqualReplicas(cluster);
  assertStored(cluster, 'a1', 'b');
});
