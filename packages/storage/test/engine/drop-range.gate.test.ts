/**
 * Tests dropping a key range. Its keys are permanently removed from memtables, SSTables and counts, and later writes
 * are kept.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import type { Engine } from '../../src/engine.ts';
import type { KeyRange } from '../../src/key.ts';
import type { DropPacing } from '../../src/maintenance/drop-range.ts';
import { NEEDS_DISK_ERROR } from '../../src/read/needs-disk.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const TINY = { memtableBytes: 8 * 1024, tableBytes: 8 * 1024, blockBytes: 256, tierRuns: 2, upperShare: 0.5 };
const BUCKET_1: KeyRange = { from: Uint8Array.of(0, 1), to: Uint8Array.of(0, 2) };

class Run {
  readonly world: World;
  readonly random: SimRandom;
  readonly model = new Map<string, string>();
  stamp = 0;

  constructor(seed: number) {
    this.world = new World({ seed });
    this.random = new SimRandom(seed);
  }

  async write(engine: Engine, count: number): Promise<void> {
    for (let n = 0; n < count; n += 1) {
      this.one(engine, this.random.below(3), this.random.below(150));
      if (n % 15 === 0) await this.world.turn();
    }
    await this.world.turn();
  }

  one(engine: Engine, bucket: number, n: number): void {
    this.stamp += 1;
    const name = `${bucket} ${n}`;
    const value = this.random.chance(0.2) ? undefined : `${this.stamp} ${'y'.repeat(this.random.below(80))}`;
    put(engine, keyOf(`key ${n}`, bucket), recordOf(this.stamp, value));
    if (value === undefined) this.model.delete(name);
    else this.model.set(name, value);
  }

  drop(bucket: number): void {
    for (const name of this.model.keys()) if (name.startsWith(`${bucket} `)) this.model.delete(name);
  }

  check(engine: Engine, when: string): void {
    const counts = [0, 0, 0];
    for (let bucket = 0; bucket < 3; bucket += 1) {
      for (let n = 0; n < 150; n += 1) {
        const expected = this.model.get(`${bucket} ${n}`);
        if (expected !== undefined) counts[bucket] = (counts[bucket] as number) + 1;
        const found = engine.withLoaded(() => readValue(engine, keyOf(`key ${n}`, bucket)));
        assert.equal(found, expected, `${when}: bucket ${bucket}, key ${n}`);
      }
    }
    assert.deepEqual(
      counts,
      [0, 1, 2].map((bucket) => engine.valueCount(bucket)),
      when,
    );
  }
}

for (let seed = 1; seed <= 12; seed += 1) {
  test(`dropping a range removes exactly its keys, also after compaction and restart (seed ${seed})`, async () => {
    const run = new Run(seed);
    const { world } = run;
    let engine = await world.open(TINY);
    for (let round = 0; round < 3; round += 1) {
      await run.write(engine, 200 + run.random.below(200));
      if (run.random.chance(0.5)) await world.scheduler.settle(engine.flush());
      const dropped = engine.dropRanges([{ range: BUCKET_1, isDue: () => true }]);
      await world.scheduler.settle(dropped);
      run.drop(1);
      run.check(engine, `round ${round}, dropped`);
      await run.write(engine, 100);
      run.check(engine, `round ${round}, written again`);
      await world.scheduler.settle(engine.compact());
      world.restart('dropped', String(round));
      engine = await world.open(TINY);
      run.check(engine, `round ${round}, after a start`);
    }
  });
}

for (let seed = 1; seed <= 6; seed += 1) {
  test(`a range is dropped even if the memtable does not fit on the disk (seed ${seed})`, async () => {
    const run = new Run(seed);
    const { world } = run;
    const options = { ...TINY, memtableBytes: 1024 * 1024, logBytes: 1024 * 1024, reserveBytes: 0, codec: 0 } as const;
    const engine = await world.open(options);
    await run.write(engine, 300);
    await world.scheduler.settle(engine.flush());
    await run.write(engine, 10);
    for (let n = 0; n < 300; n += 1) run.one(engine, 1, run.random.below(150));
    engine.commitNow();
    world.disk.capacityBytes = world.disk.usedBytes() + 5000;
    await world.scheduler.settle(engine.flush());
    assert.ok(engine.isFull && engine.parts.memtables.frozen.length > 0);
    assert.equal(await world.scheduler.settle(engine.dropRanges([{ range: BUCKET_1, isDue: () => true }])), 1);
    run.drop(1);
    run.check(engine, 'dropped');
    world.restart('dropped');
    run.check(await world.open(options), 'after a start');
  });
}

test('a write that arrives while its range is being dropped is kept', async () => {
  const run = new Run(98);
  const { world } = run;
  const engine = await world.open(TINY);
  await run.write(engine, 400);
  let [hasBegun, isDone] = [false, false];
  const dropped = engine.dropRanges([{ range: BUCKET_1, isDue: () => (hasBegun = true) }]).then(() => {
    isDone = true;
  });
  // The drop waits for a running merge, and begins with its first call of `isDue`. Later writes must survive it.
  while (!hasBegun) await world.turn();
  run.drop(1);
  let written = 0;
  while (!isDone) {
    try {
      run.one(engine, 1, written % 150);
      written += 1;
    } catch (error) {
      if (error !== NEEDS_DISK_ERROR) throw error;
    }
    await world.turn();
  }
  await dropped;
  assert.ok(written > 0);
  run.check(engine, 'after the drop');
});

test('an open snapshot still sees a range that was dropped after it was taken', async () => {
  const run = new Run(7);
  const { world } = run;
  const engine = await world.open(TINY);
  await run.write(engine, 300);
  const before = [...run.model.keys()].filter((name) => name.startsWith('1 ')).length;
  const snapshot = engine.snapshots.take();
  await world.scheduler.settle(engine.dropRanges([{ range: BUCKET_1, isDue: () => true }]));
  const cursor = snapshot.cursor(BUCKET_1);
  let seen = 0;
  for (let code = cursor.seek(BUCKET_1.from, 0, 2); code !== 0;) {
    if (code === 2) {
      await world.scheduler.settle(engine.provide(cursor));
      code = seen === 0 ? cursor.seek(BUCKET_1.from, 0, 2) : cursor.next();
      continue;
    }
    seen += 1;
    code = cursor.next();
  }
  assert.ok(seen >= before, `${seen} records of ${before} values`);
  snapshot.close();
});

test('several key ranges are deleted with a single flush, and a range whose deletion was cancelled is kept', async () => {
  const run = new Run(5);
  const engine = await run.world.open(TINY);
  await run.write(engine, 400);
  await run.world.scheduler.settle(engine.compact());
  const drops = [0, 1, 2].map((bucket) => ({
    range: { from: Uint8Array.of(0, bucket), to: Uint8Array.of(0, bucket + 1) },
    isDue: (): boolean => bucket !== 1 || engine.valueCount(0) > 0,
  }));
  const { number } = engine.log.end;
  assert.equal(await run.world.scheduler.settle(engine.dropRanges(drops)), 3);
  assert.equal(engine.log.end.number, number + 1, 'each flush ends a segment of the log');
  run.drop(0);
  run.drop(2);
  run.check(engine, 'after the drop');
});

/** Returns one of 32 equal hash ranges of database 0. */
function partOf(number: number): KeyRange {
  return { from: Uint8Array.of(0, 0, 8 * number), to: Uint8Array.of(0, 0, 8 * number + 8) };
}

for (const writesMeanwhile of [false, true]) {
  test(`one compaction reclaims the space of a series of range drops (concurrent writes: ${writesMeanwhile})`, async () => {
    const world = new World({ seed: 7 });
    const engine = await world.open({ ...TINY, tableBytes: 64 * 1024, tierRuns: 4, codec: 0, bottomCodec: 0 });
    const { compactor, versionSet } = engine.parts;
    let stamp = 0;
    const write = async (count: number): Promise<void> => {
      for (const end = stamp + count; stamp < end; stamp += 1) {
        put(engine, keyOf(`key ${stamp}`, 0), recordOf(stamp + 1, 'v'.repeat(100)));
        if (stamp % 15 === 0) await world.turn();
      }
      await world.turn();
    };
    const drop = async (number: number): Promise<void> => {
      await world.scheduler.settle(engine.dropRanges([{ range: partOf(number), isDue: () => true }]));
      await world.scheduler.settle(engine.compact());
    };
    await write(2000);
    await drop(0);
    assert.ok(
      (versionSet.current.runs.at(-1)?.bytes ?? 0) > 0.85 * versionSet.liveBytes,
      'a drop by itself begins a sweep',
    );
    const [heldBytes, writtenBytes] = [versionSet.liveBytes, compactor.bytesOut];
    for (let number = 2; number < 30; number += 2) {
      if (writesMeanwhile) await write(20);
      compactor.expectDrops();
      await drop(number);
      await world.scheduler.runFor(3000);
    }
    assert.ok(compactor.bytesOut - writtenBytes < heldBytes / 2, 'the bottom is not rewritten meanwhile');
    await world.scheduler.runFor(10_000);
    assert.ok(versionSet.liveBytes < 0.75 * heldBytes, `${versionSet.liveBytes} of ${heldBytes} bytes are left`);
    assert.ok(compactor.bytesOut - writtenBytes < 1.2 * heldBytes);
  });
}

const MERGE_RATE = 256 * 1024;

/** Opens an engine with one table, whose merges get the smallest share of their rate. */
async function openWithDelayedClients() {
  const world = new World({ seed: 7 });
  const engine = await world.open({ codec: 0, bottomCodec: 0, compactionBytesPerSecond: MERGE_RATE });
  for (let n = 1; n <= 2000; n += 1) put(engine, keyOf(`key ${n}`, 0), recordOf(n, 'v'.repeat(100)));
  await world.turn();
  await world.scheduler.runFor(3_600_000);
  engine.parts.control.rates.share = () => 1 / 16;
  const drop = (number: number, pacing?: DropPacing) =>
    engine.dropRanges([{ range: partOf(number), isDue: () => true }], pacing);
  return { world, engine, drop };
}

test('a paced drop lets the merge that it waits for yield to clients, until the drop becomes urgent', async (t) => {
  const { world, engine, drop } = await openWithDelayedClients();
  const { mock } = t.mock.method(engine.parts.control, 'setRate');
  const rateAfter = async (ms: number) => {
    await world.scheduler.runFor(ms);
    return mock.calls.at(-1)?.arguments[1] ?? Number.NaN;
  };
  await world.scheduler.settle(drop(0));
  assert.equal(await rateAfter(10_500), MERGE_RATE / 16);
  let isUrgent = false;
  const dropping = drop(2, { isUrgent: () => isUrgent, pause: () => engine.pause() });
  assert.equal(await rateAfter(500), MERGE_RATE / 16);
  isUrgent = true;
  assert.equal(await rateAfter(260), MERGE_RATE);
  assert.equal(await world.scheduler.settle(dropping), 1);
});

test('the merge after a long paced drop still waits for further drops', async () => {
  const { world, engine, drop } = await openWithDelayedClients();
  const { compactor } = engine.parts;
  const pause = () => new Promise<void>((resolve) => world.clock.setTimer(20_000, resolve));
  compactor.expectDrops();
  await world.scheduler.settle(drop(0, { isUrgent: () => false, pause }));
  await world.scheduler.runFor(9000);
  assert.equal(compactor.isCompactingFully, false);
  await world.scheduler.runFor(2000);
  assert.equal(compactor.isCompactingFully, true);
});
