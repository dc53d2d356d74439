/**
 * Tests write timestamps across restarts: a node never issues the same timestamp twice, and no version vector covers a
 * write that was lost.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { vectorCoversDot } from '@torc/base/record/version-vector';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { SimClock } from '@torc/sim/clock';
import { SimCompressor } from '@torc/sim/compressor';
import { SimDisk } from '@torc/sim/disk/disk';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { SimExecutor } from '@torc/sim/executor';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { Engine } from '@torc/storage/engine';
import { createStorageJobs } from '@torc/storage/jobs';
import { STATE_HLC_STAMP_CEILING } from '@torc/storage/state-variable-ids';
import { NodeWorld, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { HybridTimestampSource } from '../../src/time/hybrid-timestamp-source.ts';

const HOUR_MS = 3_600_000;

test('timestamps increase strictly across crashes and wall clock jumps in both directions', async () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const world = new NodeWorld(seed);
    const random = new SimRandom(seed);
    await world.open();
    let last = 0;
    for (let restartIndex = 0; restartIndex < 15; restartIndex += 1) {
      for (let n = random.below(8); n > 0; n -= 1) {
        if (random.chance(0.2)) world.clock.jumpWall(random.pick([-HOUR_MS, -1, 1, HOUR_MS]));
        if (random.chance(0.3)) await world.pass(random.pick([1, 100, 30_000]));
        world.node.keyspace.prepare();
        const stamp = world.write(`k${random.below(3)}`, 'v');
        assert.ok(stamp > last, `seed ${seed}: ${stamp} after ${last}`);
        last = stamp;
      }
      await world.restart(random.pick(UNSYNCED_DATA_LOSS_MODES), random.pick([-HOUR_MS, 0, 0, HOUR_MS]));
    }
  }
});

test('no timestamp is issued above the high-water mark that is persisted on disk', async () => {
  const world = new NodeWorld();
  await world.open();
  for (let n = 0; n < 40; n += 1) {
    const stamp = world.write('a', String(n));
    assert.ok((await durableCeiling(world)) >= stamp, `write ${n}`);
    await world.pass(n % 5 === 0 ? 11_000 : 700);
  }
});

test('under continuous writes, the persisted timestamp high-water mark is raised without extra log syncs', async () => {
  const world = new NodeWorld();
  await world.open();
  world.node.keyspace.prepare();
  world.write('a', 'first');
  await world.turn();
  const ceiling = await durableCeiling(world);
  const log = world.node.engine.log;
  const before = log.batches;
  for (let n = 0; n < 60; n += 1) {
    await world.pass(500);
    world.node.keyspace.prepare();
    const stamp = world.write('a', String(n));
    await world.turn();
    assert.ok((await durableCeiling(world)) >= stamp);
  }
  assert.equal(log.batches - before, 60);
  assert.ok((await durableCeiling(world)) > ceiling);
});

test('after a long idle period, the timestamp high-water mark is persisted before a write, not during it', async () => {
  const world = new NodeWorld();
  await world.open();
  // The first command raises the persisted timestamp ceiling. The second finds the ceiling far enough ahead.
  world.node.keyspace.prepare();
  world.node.keyspace.prepare();
  world.write('a', 'first');
  await world.pass(11_000);
  world.node.keyspace.prepare();
  const { log } = world.node.engine;
  const before = log.batches;
  world.write('a', 'second');
  assert.equal(log.batches, before);
});

test('a timestamp above the persisted high-water mark is issued only after a higher mark is synced', async () => {
  const world = new NodeWorld();
  await world.open();
  world.node.keyspace.prepare();
  world.write('a', 'first');
  await world.pass(6000);
  const durable = await durableCeiling(world);
  // This raises the timestamp ceiling in the open batch, so the new ceiling is not durable yet.
  world.node.keyspace.prepare();
  assert.equal(await durableCeiling(world), durable);
  assert.ok(world.write('a', 'below it') <= durable);
  assert.equal(await durableCeiling(world), durable);
  // This timestamp is between the durable ceiling and the pending one, so the pending ceiling must be synced first.
  const above = world.write('a', 'above it', { context: [{ actor: 9, since: durable + 1, upto: durable + 1 }] });
  assert.ok((await durableCeiling(world)) >= above);
});

/** The ceiling that the next start would read if all unsynced data were lost. */
async function durableCeiling(world: NodeWorld): Promise<number> {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const random = new SimRandom(1);
  const disk = new SimDisk({ clock, random }, { image: world.disk.snapshot('dropped') });
  const files = { clock, disk, probe: NO_OP_PROBE, compressor: new SimCompressor() };
  const ports = { ...files, random, executor: new SimExecutor({ clock, random, jobs: createStorageJobs(files) }) };
  const listener = { durable(): void {}, refused(): void {}, stopped(): void {} };
  return (await scheduler.settle(Engine.open(ports, TEST_NODE_OPTIONS.engine, listener))).state(
    STATE_HLC_STAMP_CEILING,
  );
}

test("a write's timestamp exceeds all timestamps in its causal context and in the stored record", async () => {
  const world = new NodeWorld();
  await world.open();
  const first = world.write('a', '1');
  const ahead = first + 1e9;
  const second = world.write('a', '2', { context: [{ actor: 9, since: ahead, upto: ahead }] });
  assert.ok(second > ahead);
  assert.ok(world.write('a', '3') > second);
  assert.ok(world.write('b', '4') > second, 'what was given once is never given again, under any key');
});

test('successive writes within one boot extend one interval of the version vector', async () => {
  const world = new NodeWorld();
  await world.open();
  const stamps = ['1', '2', '3'].map((value) => world.write('a', value));
  assert.deepEqual(world.record('a')?.vector, [{ actor: 1, since: stamps[0], upto: stamps[2] }]);
});

test('after a restart, a write starts a new version vector interval that excludes a lost write', async () => {
  const world = new NodeWorld();
  await world.open();
  const first = world.write('a', 'kept');
  await world.turn();
  // This write is issued and observed, then lost. After the restart, no version vector may cover it.
  const lost = world.write('a', 'lost');
  await world.restart('dropped');
  assert.equal(world.value('a'), 'kept');
  const third = world.write('a', 'after');
  assert.deepEqual(world.record('a')?.vector, [
    { actor: 1, since: first, upto: first },
    { actor: 1, since: third, upto: third },
  ]);
  assert.ok(!vectorCoversDot(world.record('a')?.vector ?? [], { actor: 1, stamp: lost }));
  assert.deepEqual(
    world.record('a')?.siblings.map(({ dot }) => dot.stamp),
    [third],
  );
});

test('after a log rollback, the version vector of the next write excludes the rolled-back write', async () => {
  const world = new NodeWorld();
  await world.open();
  const first = world.write('a', 'kept');
  await world.turn();
  world.disk.capacityBytes = world.disk.usedBytes() + 50;
  const refused = world.write('a', 'refused');
  await world.turn();
  assert.equal(world.value('a'), 'kept');
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.pass(1100);
  const third = world.write('a', 'after');
  const clock = world.record('a')?.vector ?? [];
  assert.ok(vectorCoversDot(clock, { actor: 1, stamp: first }) && vectorCoversDot(clock, { actor: 1, stamp: third }));
  assert.ok(!vectorCoversDot(clock, { actor: 1, stamp: refused }));
});

test('a node keeps its numeric id across restarts, and its boot number increases by one each time', async () => {
  const world = new NodeWorld();
  const identities = [(await world.open()).identity];
  for (const mode of UNSYNCED_DATA_LOSS_MODES) identities.push((await world.restart(mode)).identity);
  assert.deepEqual(
    identities,
    identities.map((_, at) => ({ actor: 1, boot: at + 1 })),
  );
});

test('saving the high-water mark of timestamps from peers is retried after it fails on a full disk', () => {
  const clock = new SimClock(new Scheduler(), { wallStartMs: 1_800_000_000_000 });
  const saved: number[] = [];
  let isDurable = false;
  const store = {
    now: () => true,
    later: () => {},
    peerCeiling: 0,
    savePeerCeiling: (stamp: number, settled: (isDurable: boolean) => void) => {
      saved.push(stamp);
      settled(isDurable);
    },
  };
  const stamps = new HybridTimestampSource(clock, 0, store, false);
  const ahead = stamps.last + HOUR_MS * 4096;
  stamps.adopt(ahead, 0);
  isDurable = true;
  stamps.adopt(ahead + 1, 0);
  stamps.adopt(ahead + 2, 0);
  assert.equal(saved.length, 2, 'not a third time: what the disk has is somewhat more than was heard');
  assert.ok((saved[1] as number) > ahead + 2);
});
