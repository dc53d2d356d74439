/**
 * Compares the engine with a map that applies the same record merge rules. Random programs mix writes, merges, flushes,
 * compactions, snapshots, full disks and restarts, with small random settings. `TORC_ROUNDS` multiplies the number of
 * runs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '@torc/testkit/seed';
import { EngineModelRun } from '../support/engine-model-run.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const SEEDS = 16 * Number(process.env['TORC_ROUNDS'] ?? 1);

test('under random operations and restarts, reads, scans, key counts and snapshots match a model', async () => {
  const reached = new Map<string, number>();
  for (let seed = SEED; seed < SEED + SEEDS; seed += 1) {
    const run = new EngineModelRun(seed);
    try {
      await run.go(6);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    for (const [branch, count] of run.world.probe.counts) reached.set(branch, (reached.get(branch) ?? 0) + count);
  }
  for (const branch of [
    'memtable-flushed',
    'compacted-a-tier',
    'compacted-into-the-bottom',
    'key-filter-loaded',
    'read-on-the-pool',
    'read-in-a-later-turn',
    'batch-refused-by-full-disk',
    'replaced-records-read-from-log',
    'disk-has-room-again',
  ]) {
    assert.ok((reached.get(branch) ?? 0) > 0, `${branch} was reached`);
  }
});

test('ranges of names and counts of slots match a model, although name files are deleted and corrupted', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + SEEDS; seed += 1) {
    const run = new EngineModelRun(seed, [], true);
    try {
      await run.go(6);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    for (const branch of run.world.probe.counts.keys()) reached.add(branch);
  }
  for (const branch of ['name-file-built', 'name-file-replaced', 'compacted-into-the-bottom', 'disk-has-room-again'])
    assert.ok(reached.has(branch), branch);
});

test('many quick restarts do not accumulate log segments without bound', async () => {
  const world = new World();
  for (let incarnation = 0; incarnation < 100; incarnation += 1) {
    const engine = await world.open();
    put(engine, keyOf('a'), recordOf(incarnation + 1, String(incarnation)));
    await world.scheduler.runFor(50);
    world.restart('dropped', String(incarnation));
  }
  assert.ok(world.names().length < 75, world.names().join(' '));
  assert.equal(readValue(await world.open(), 'a'), '99');
});

test('taking a snapshot during a thread-pool sync makes the pending batch durable', async () => {
  const world = new World({ cruelty: 1, faults: { laterMs: [10, 10] } });
  const engine = await world.open();
  put(engine, keyOf('a'), recordOf(1, 'old'));
  await world.scheduler.runFor(100);
  put(engine, keyOf('a'), recordOf(2, 'new'));
  await world.turn();
  assert.equal(engine.durableBatch, 1);
  const snapshot = engine.snapshots.take();
  assert.equal(engine.durableBatch, 2);
  const cursor = snapshot.cursor();
  assert.equal(cursor.seek(new Uint8Array(0), 0, 0), 1);
  world.restart('dropped');
  assert.equal(readValue(await world.open(), 'a'), 'new');
});

test('expired values that are too recent to purge do not trigger repeated compactions', async () => {
  const world = new World();
  const engine = await world.open({ tierRuns: 2 });
  engine.setPurgeRule(() => ({ horizon: 5, wallMs: world.clock.wallMs() }));
  const soon = world.clock.wallMs() + 10;
  for (let round = 0; round < 2; round += 1) {
    for (let n = 0; n < 10; n += 1) put(engine, keyOf(`key ${n}`), recordOf(10 * round + n + 1, 'v', soon));
    await world.scheduler.settle(engine.flush());
  }
  await world.scheduler.runFor(1000);
  await world.scheduler.settle(engine.compact());
  const { steps } = engine.parts.compactor;
  for (let n = 0; n < 20; n += 1) await world.scheduler.settle(engine.compact());
  assert.ok(engine.parts.compactor.steps <= steps && steps < 5, `${engine.parts.compactor.steps} steps`);
});

test('when unflushed data exceeds 8 times the memtable size, puts are refused but deletes succeed', async () => {
  const world = new World({ jobMs: [1e6, 1e6] });
  const engine = await world.open({ memtableBytes: 1000, logBytes: 1 << 30 });
  put(engine, keyOf('a'), recordOf(1, 'x'.repeat(9000)));
  const { operations } = world.disk;
  assert.throws(() => put(engine, keyOf('b'), recordOf(2, 'y')), { name: 'Refusal', code: 'memory-full' });
  assert.equal(world.disk.operations, operations);
  assert.equal(readValue(engine, 'b'), undefined);
  put(engine, keyOf('a'), recordOf(3));
  assert.equal(readValue(engine, 'a'), undefined);
});
