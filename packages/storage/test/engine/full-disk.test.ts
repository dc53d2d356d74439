/**
 * Tests an engine with SSTables on a full disk: writes are refused, reads and deletes work, and recovery is automatic.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import type { Engine } from '../../src/engine.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const OPTIONS = {
  reserveBytes: 64 * 1024,
  segmentBytes: 16 * 1024,
  memtableBytes: 8 * 1024,
  tableBytes: 8 * 1024,
  tierRuns: 2,
} as const;

const LAST_PART_BYTES = OPTIONS.reserveBytes / 2;

/** Writes until the disk is full. Returns how many values were acknowledged. */
async function fill(world: World, engine: Engine): Promise<number> {
  const random = new SimRandom('values');
  for (let n = 0; n < 2000; n += 1) {
    const value = `${n}:${Array.from({ length: 300 }, () => String.fromCharCode(33 + random.below(90))).join('')}`;
    try {
      const batch = engine.openBatch;
      put(engine, keyOf(`key ${n}`), recordOf(n + 1, value));
      await world.scheduler.runFor(5);
      if (engine.durableBatch < batch || engine.isFull) return n;
    } catch (error) {
      assert.ok(error instanceof Refusal && error.code === 'disk-full', String(error));
      return n;
    }
  }
  return assert.fail('the disk does not get full');
}

async function filled(): Promise<{ world: World; engine: Engine; written: number }> {
  const world = new World();
  const engine = await world.open(OPTIONS);
  engine.setPurgeRule(() => ({ horizon: Number.MAX_SAFE_INTEGER, wallMs: 0 }));
  world.disk.capacityBytes = world.disk.usedBytes() + 200 * 1024;
  const written = await fill(world, engine);
  assert.ok(written > 100, `${written} written`);
  return { world, engine, written };
}

test('a full disk refuses writes but serves reads, and writes resume when space is freed', async () => {
  const { world, engine, written } = await filled();
  assert.throws(() => put(engine, keyOf('new'), recordOf(5000, 'x')), { name: 'Refusal', code: 'disk-full' });
  for (let n = 0; n < written; n += 1) assert.equal(readValue(engine, `key ${n}`)?.split(':')[0], String(n));
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.scheduler.runFor(3000);
  put(engine, keyOf('new'), recordOf(5001, 'x'));
  engine.commitNow();
  world.restart('dropped');
  const again = await world.open(OPTIONS);
  assert.equal(readValue(again, 'new'), 'x');
  for (let n = 0; n < written; n += 1) assert.equal(readValue(again, `key ${n}`)?.split(':')[0], String(n));
});

test('on a full disk, reserved space lets deletes and compactions run until writes are accepted again', async () => {
  const { world, engine, written } = await filled();
  const kept = (n: number): boolean => n % 10 === 3;
  for (let n = 0; n < written; n += 1) {
    if (kept(n)) continue;
    put(engine, keyOf(`key ${n}`), recordOf(10_000 + n));
    if (n % 20 === 0) await world.scheduler.runFor(5);
  }
  await world.scheduler.runFor(30_000);
  assert.ok(!engine.isFull, 'it has room again');
  put(engine, keyOf('new'), recordOf(50_000, 'x'));
  engine.commitNow();
  world.restart('dropped');
  const again = await world.open(OPTIONS);
  assert.equal(readValue(again, 'new'), 'x');
  // The last write may have been acknowledged in the same event-loop turn in which the disk became full.
  let values = readValue(again, `key ${written}`) === undefined ? 1 : 2;
  for (let n = 0; n < written; n += 1) {
    assert.equal(readValue(again, `key ${n}`)?.split(':')[0], kept(n) ? String(n) : undefined);
    if (kept(n)) values += 1;
  }
  assert.equal(again.valueCount(0), values);
});

test('the emergency space reserve is not reallocated while free disk space is only 1.5 times its size', async () => {
  const { world, engine } = await filled();
  const reserve = (): number => world.disk.inspect().find(({ path }) => path === 'reserve')?.sizeBytes ?? 0;
  // With free space for only 1.5 times the reserve file, the engine must not try to recreate that file.
  world.disk.capacityBytes = world.disk.usedBytes() + OPTIONS.reserveBytes * 1.5;
  for (let ms = 0; ms < 5000; ms += 10) {
    await world.scheduler.runFor(10);
    assert.equal(reserve(), LAST_PART_BYTES);
  }
  assert.ok(engine.isFull);
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.scheduler.runFor(2500);
  assert.equal(reserve(), OPTIONS.reserveBytes + LAST_PART_BYTES);
  assert.ok(!engine.isFull);
});

test('if the disk fills up while the reserve file is being recreated, its space is released at once', async () => {
  const { world, engine } = await filled();
  const reserve = (): number => world.disk.inspect().find(({ path }) => path === 'reserve')?.sizeBytes ?? 0;
  world.disk.faults.set({ laterMs: [50, 50] });
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  for (let ms = 0; reserve() === LAST_PART_BYTES && ms < 3000; ms += 1) await world.scheduler.runFor(1);
  assert.ok(reserve() > LAST_PART_BYTES && engine.isFull);
  world.disk.capacityBytes = world.disk.usedBytes();
  put(engine, keyOf('key 1'), recordOf(50_000));
  engine.commitNow();
  assert.equal(readValue(engine, 'key 1'), undefined);
  assert.equal(engine.durableBatch, engine.openBatch - 1);
  assert.equal(reserve(), LAST_PART_BYTES);
});

test('an engine whose reserve has been used up opens again and again', async () => {
  const { world } = await filled();
  for (let round = 0; round < 10; round += 1) {
    await world.scheduler.runFor(1500);
    world.disk.capacityBytes = world.disk.usedBytes();
    world.restart('dropped', String(round));
    assert.equal(readValue(await world.open(OPTIONS), 'key 1')?.split(':')[0], '1');
  }
});
