/** A reserve that grows with the data keeps a small directory small, and still lets a full disk recover by deletes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { SimulatedCrash } from '@torc/sim/crash';
import type { Engine } from '../../src/engine.ts';
import { DEFAULT_ENGINE_OPTIONS } from '../../src/options.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

const KIB = 1024;

/** The options of an embedded store. */
const EMBEDDED = { ...DEFAULT_ENGINE_OPTIONS, reserveStepBytes: 256 * KIB, scrubBytesPerSecond: 0 };

const TINY = { reserveBytes: 16 * KIB, reserveStepBytes: KIB };

function reserveBytesIn(world: World): number {
  return world.disk.inspect().find(({ path }) => path === 'reserve')?.sizeBytes ?? 0;
}

function write(engine: Engine, count: number, value: string): void {
  for (let n = 0; n < count; n += 1) put(engine, keyOf(`key ${n}`), recordOf(n + 1, value));
}

async function deleteAllAndRecover(world: World, engine: Engine, count: number): Promise<void> {
  engine.setPurgeRule(() => ({ horizon: Number.MAX_SAFE_INTEGER, wallMs: 0 }));
  for (let n = 0; n < count; n += 1) put(engine, keyOf(`key ${n}`), recordOf(1_000_000 + n));
  await world.scheduler.runFor(10_000);
  assert.deepEqual([engine.refusedBatches, engine.valueCount(0), engine.isFull], [0, 0, false]);
}

test('the reserve grows with the data up to its maximum, and a start shrinks it to what the data needs', async () => {
  const world = new World();
  await world.scheduler.settle((await world.open({ reserveBytes: TINY.reserveBytes })).close());
  assert.equal(reserveBytesIn(world), TINY.reserveBytes);

  const engine = await world.open(TINY);
  assert.equal(reserveBytesIn(world), KIB);
  write(engine, 1, 'v'.repeat(1000));
  engine.commitNow();
  assert.equal(reserveBytesIn(world), 9 * KIB);
  write(engine, 10, 'v'.repeat(1000));
  assert.equal(reserveBytesIn(world), TINY.reserveBytes);
});

test('writes of one turn cannot outrun the reserve, so all of them can be deleted on the full disk', async () => {
  const world = new World();
  const engine = await world.open(EMBEDDED);
  world.disk.capacityBytes = world.disk.usedBytes() + 4096 * KIB;
  let count = 0;
  assert.throws(() => {
    for (; count < 100_000; count += 1) put(engine, keyOf(`key ${count}`), recordOf(count + 1, 'v'));
  }, Refusal);
  engine.commitNow();
  assert.ok(count > 1000 && engine.isFull);
  assert.equal(readValue(engine, `key ${count - 1}`), 'v');
  await deleteAllAndRecover(world, engine, count);
});

for (const isFlushed of [false, true]) {
  test(`if another program fills the disk, all keys of a ${isFlushed ? 'table' : 'memtable'} can be deleted`, async () => {
    const world = new World();
    const first = await world.open(EMBEDDED);
    write(first, 10_000, 'v');
    if (isFlushed) await world.scheduler.settle(first.flush());
    await world.scheduler.settle(first.close());
    const engine = await world.open(EMBEDDED);
    world.disk.capacityBytes = world.disk.usedBytes();
    await deleteAllAndRecover(world, engine, 10_000);
  });
}

test('long keys that take little space in a compressed table can all be deleted on a full disk', async () => {
  const world = new World();
  const keys = Array.from({ length: 1000 }, (_, n) => keyOf(`${'prefix'.repeat(150)} ${n}`));
  const first = await world.open(EMBEDDED);
  for (const [n, key] of keys.entries()) put(first, key, recordOf(n + 1, 'v'));
  await world.scheduler.settle(first.flush());
  await world.scheduler.settle(first.close());
  const engine = await world.open(EMBEDDED);
  world.disk.capacityBytes = world.disk.usedBytes();
  engine.setPurgeRule(() => ({ horizon: Number.MAX_SAFE_INTEGER, wallMs: 0 }));
  for (const [n, key] of keys.entries()) engine.withLoaded(() => put(engine, key, recordOf(1_000_000 + n)));
  await world.scheduler.runFor(10_000);
  assert.deepEqual([engine.refusedBatches, engine.valueCount(0), engine.isFull], [0, 0, false]);
});

test('after a crash at any point of its growth, a start restores the reserve and the acknowledged writes', async () => {
  for (let operation = 1, hasCrashed = true; hasCrashed; operation += 1) {
    const world = new World({ seed: operation });
    const engine = await world.open(TINY);
    world.disk.armCrash({ operation, moment: 'during' });
    let acknowledged = 0;
    try {
      for (; acknowledged < 4; acknowledged += 1) {
        put(engine, keyOf(`key ${acknowledged}`), recordOf(acknowledged + 1, 'v'.repeat(200)));
        engine.commitNow();
      }
      hasCrashed = false;
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) throw error;
    }
    world.restart('dropped');
    const again = await world.open(TINY);
    assert.ok(again.valueCount(0) >= acknowledged && !again.isFull, `a crash during operation ${operation}`);
    assert.ok(reserveBytesIn(world) > 8 * 200 * acknowledged, `a crash during operation ${operation}`);
  }
});
