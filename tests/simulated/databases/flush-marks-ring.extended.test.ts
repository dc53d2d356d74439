/** FLUSHDB of a large database on a ring, while its records are still hidden. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { checkCollections } from '@torc/node/collector/check-collections';
import { FlushedRecordCollector } from '@torc/node/collector/flushed-record-collector';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { ABSENT_RECORD_VERSION_DOT } from '@torc/storage/absent-record';
import { FORMAT_VERSION_OF_RELEASE_0_4 } from '@torc/storage/commit-log/frame';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import { readLocalRecord } from '@torc/sim/cluster/buckets';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { isolateDuringFlush } from '@torc/sim/workloads/flush-scenarios';
import { generateListElements } from '@torc/sim/workloads/list-client';
import { BOTH_LAYOUTS, runPipeline, send, SHARDED, textOf, UNSHARDED } from './two-layouts.ts';

const KEYS: readonly string[] = Array.from({ length: 100 }, (_, n) => `k${n}`);
const OPTIONS: SimRingOptions = {
  ...BOTH_LAYOUTS,
  engineScale: 512,
  limits: { ...DEFAULT_NODE_OPTIONS.limits, flushKeys: 20 },
};

async function fill(world: ClusterWorld, db: number): Promise<void> {
  const commands = [...KEYS.map((key) => `SET ${key} old`), `RPUSH list ${generateListElements('e', 100)}`];
  await runPipeline(world, world.members[0] as SimMember, db, ...commands);
}

/** Keeps the records hidden until the returned function is called. */
function pauseCollectors(t: TestContext, world: ClusterWorld): () => Promise<void> {
  const wake = t.mock.method(FlushedRecordCollector.prototype, 'wake', () => {});
  return async () => {
    wake.mock.restore();
    const engines = world.members.map(({ running }) => running.node.engine);
    for (const { flushMarks } of engines) flushMarks.onMark();
    await world.until(() => engines.every(({ flushMarks }) => !flushMarks.any), { stepMs: 100 });
  };
}

/** Expects the database to have only `k1`, through every member, at every level. */
async function expectOneKey(world: ClusterWorld, db: number): Promise<void> {
  await world.until(
    () =>
      convergenceProblems(
        world,
        KEYS.map((key) => ({ db, key })),
      ).length === 0,
    { stepMs: 200 },
  );
  for (const member of world.members) {
    for (const level of ['quorum', 'one']) {
      const replies = await runPipeline(
        world,
        member,
        db,
        `TORC.LEVEL READ ${level}`,
        'DBSIZE',
        'KEYS *',
        'GET k1',
        'GET k2',
        'LLEN list',
      );
      assert.deepEqual(replies.slice(1), ['1', '[k1]', 'new', 'null', '0'], `${member.id} at ${level}`);
    }
    assert.deepEqual(checkCollections(member.running.node.engine).broken, []);
  }
}

function storedValues(world: ClusterWorld, db: number): number {
  return world.members.reduce((sum, { running }) => sum + running.node.engine.valueCount(db), 0);
}

for (const [layout, db] of Object.entries({ sharded: SHARDED, unsharded: UNSHARDED })) {
  test(`${layout}: replicas that missed a flush, or lost their disk, get its marks`, async (t) => {
    const ring = await SimRing.start({ ...OPTIONS, always: ['small-ranges-go-as-tables'] });
    const { world } = ring;
    const [n1, n2, n3] = world.members as [SimMember, SimMember, SimMember];
    const resume = pauseCollectors(t, world);
    await fill(world, db);
    await ring.stopNode(n3.id);
    assert.deepEqual(await runPipeline(world, n1, db, 'FLUSHDB', 'SET k1 new'), ['OK', 'OK']);
    await ring.startNode(n3.id);
    await expectOneKey(world, db);
    for (const { running } of world.members) await world.settle(running.node.flush());
    n2.loseDisk();
    await world.settle(n2.start());
    await world.pass(3000);
    await expectOneKey(world, db);
    assert.ok(ring.probe.counts.has('range-imported'));
    for (const member of world.members)
      assert.match((await runPipeline(world, member, db, 'INFO keyspace')).join(), /keys=1,/);
    assert.equal(storedValues(world, db), 3 * (KEYS.length + 1));
    await resume();
    await expectOneKey(world, db);
    assert.equal(storedValues(world, db), 3);
  });

  // Otherwise the returning replica would have to delete all its keys in one turn, for a page that has no records.
  test(`${layout}: freed keys leave tombstones only while a replica is down`, async () => {
    const ring = await SimRing.start(OPTIONS);
    const { world } = ring;
    const [n1, n2, n3] = world.members as [SimMember, SimMember, SimMember];
    const flushAndFree = async (): Promise<void> => {
      assert.deepEqual(await runPipeline(world, n1, db, 'FLUSHDB', 'SET k1 new'), ['OK', 'OK']);
      await world.until(() => [n1, n2].every(({ running }) => !running.node.engine.flushMarks.any), { stepMs: 100 });
    };
    const tombstonesOn = ({ running }: SimMember): number =>
      KEYS.map((key) => readLocalRecord(running.node, { db, key })?.siblings[0]).filter(
        (winner) => winner?.tombstone === true && winner.dot.stamp > ABSENT_RECORD_VERSION_DOT.stamp,
      ).length;
    await fill(world, db);
    await flushAndFree();
    assert.equal(tombstonesOn(n1), 0);
    await fill(world, db);
    await ring.stopNode(n3.id);
    await flushAndFree();
    await ring.startNode(n3.id);
    await expectOneKey(world, db);
    assert.deepEqual(world.members.map(tombstonesOn), [99, 99, 99]);
    assert.deepEqual(await runPipeline(world, n3, db, 'INCR k2', 'DBSIZE'), ['1', '2']);
  });

  test(`${layout}: a flush resets the tracking clients of every member`, async () => {
    const ring = await SimRing.start(OPTIONS);
    const { world } = ring;
    await fill(world, db);
    const pushes = world.members.map((): unknown[] => []);
    for (const [at, { id }] of world.members.entries())
      await ring.pipeline(id, (push) => pushes[at]?.push(push))('HELLO 3', `SELECT ${db}`, 'CLIENT TRACKING on');
    await world.pass(1000);
    assert.deepEqual(pushes, [[], [], []]);
    assert.deepEqual(await runPipeline(world, world.members[0] as SimMember, db, 'FLUSHDB'), ['OK']);
    await world.pass(100);
    assert.ok(ring.probe.counts.has('flush: marks written'));
    assert.deepEqual(
      pushes.map(([first]) => first),
      pushes.map(() => ['invalidate', null]),
    );
  });

  test(`${layout}: marks stay with their keys through a join, a split and a change of layout`, async (t) => {
    const { world } = await SimRing.start({ ...OPTIONS, partitionsPerMember: 1, partitionBits: 2, nodes: 4 });
    const [n1] = world.members as [SimMember];
    const resume = pauseCollectors(t, world);
    await fill(world, db);
    assert.deepEqual(await runPipeline(world, n1, db, 'FLUSHDB', 'SET k1 new'), ['OK', 'OK']);
    const node = { id: 'n5', host: 'n5', rack: 'r', dc: 'a', weight: 100, address: 'n5' };
    await world.settle(callMembershipApi(n1, (growth) => growth.apply({ kind: 'add', node })));
    await world.until(() => world.topology.partitionBits === 3, { stepMs: 200 });
    await expectOneKey(world, db);
    const other = layout === 'sharded' ? 'unsharded' : 'sharded';
    await world.settle(
      callMembershipApi(n1, (growth) => new DatabaseApi(n1.running, growth, n1.clock).changeLayout([db], other, 0)),
    );
    await world.until(() => shardingLayoutOf(world.topology, db) === other, { stepMs: 200 });
    await expectOneKey(world, db);
    assert.ok(storedValues(world, db) >= 3 * KEYS.length);
    await resume();
    await expectOneKey(world, db);
  });

  test(`${layout}: marks are written with 1,024 partitions, and tombstones with more`, async (t) => {
    t.mock.method(FlushedRecordCollector.prototype, 'wake', () => {});
    for (const partitionBits of [10, 11]) {
      const { world } = await SimRing.start({ ...OPTIONS, partitionBits, nodes: 1 });
      const [n1] = world.members as [SimMember];
      await fill(world, db);
      assert.deepEqual(await runPipeline(world, n1, db, 'FLUSHDB', 'SET k1 new', 'DBSIZE'), ['OK', 'OK', '1']);
      assert.equal(n1.running.node.engine.flushMarks.any, partitionBits === 10);
    }
  });

  test(`${layout}: marks are written for many keys, and not for few`, async () => {
    const { world } = await SimRing.start(OPTIONS);
    const [n1] = world.members as [SimMember];
    const hasMarks = (): boolean[] =>
      world.members.map(({ running }) => running.node.engine.formatVersion === FORMAT_VERSION_OF_RELEASE_0_4);
    assert.deepEqual(await runPipeline(world, n1, db, 'SET k1 v', 'FLUSHALL', 'DBSIZE'), ['OK', 'OK', '0']);
    assert.deepEqual(hasMarks(), [false, false, false]);
    await fill(world, db);
    const replies = await runPipeline(world, n1, db, 'TORC.LEVEL WRITE all', 'FLUSHDB', 'DBSIZE');
    assert.deepEqual(replies.slice(1), ['OK', '0']);
    assert.deepEqual(hasMarks(), [true, true, true]);
  });
}

/** Starts a ring whose unsharded database is large. `leader` leads that database. */
async function startFilled(): Promise<{ ring: SimRing; leader: SimMember }> {
  const ring = await SimRing.start(OPTIONS);
  await fill(ring.world, UNSHARDED);
  return { ring, leader: ring.sim(ring.leader('k1', UNSHARDED) ?? '') };
}

test('no record is freed while the reply waits for the commit of the marks', async () => {
  const { ring, leader } = await startFilled();
  const { world } = ring;
  const { engine } = leader.running.node;
  const client = send(leader, UNSHARDED, ['FLUSHDB']);
  const cut = await isolateDuringFlush(world, leader);
  await world.pass(240);
  assert.deepEqual([client.received.length, engine.keyCount(UNSHARDED), engine.valueCount(UNSHARDED)], [1, 0, 101]);
  cut.heal();
  await world.until(() => storedValues(world, UNSHARDED) === 0, { stepMs: 100 });
  assert.deepEqual(client.received.map(textOf), ['OK', 'OK']);
});

test('flushes of few keys write no marks on a sharded ring with the default partitions', async () => {
  const ring = await SimRing.start({ nodes: 5, unsharded: [], buckets: DEFAULT_BUCKETS.slice(0, 2) });
  const ask = ring.pipeline('n1');
  for (let round = 0; round < 3; round += 1) {
    await ask(...KEYS.map((key) => `SET ${round}${key} v`));
    assert.deepEqual(await ask('FLUSHALL', 'DBSIZE'), ['OK', 0]);
  }
  assert.ok(!ring.probe.counts.has('flush: marks written'));
});

for (const always of [[], ['script-runs-long', 'command-runs-long']]) {
  test(`a client cannot ask for marks, ${always.length > 0 ? 'in a long run' : 'alone or inline'}`, async () => {
    const { world } = await SimRing.start({ ...OPTIONS, always });
    for (const member of world.members) {
      const script = ['EVAL', "return redis.call('FLUSHDB', 'marks')", '0'];
      const replies = await runPipeline(
        world,
        member,
        UNSHARDED,
        'FLUSHDB marks',
        script,
        'MULTI',
        'FLUSHDB marks',
        'EXEC',
      );
      assert.equal(replies.filter((reply) => reply.includes('syntax error')).length, 3, replies.join());
    }
  });
}
