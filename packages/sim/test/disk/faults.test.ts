/** Tests each fault of the simulated disk other than a crash, and the state that it leaves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError, type DiskErrorCode } from '@torc/base/errors';
import type { OperationKind } from '../../src/disk/faults.ts';
import { contents, durableFile, filledBytes, makeDisk, writeFully, distinctBytes } from './fixtures.ts';

function coded(code: DiskErrorCode, path: string): (error: unknown) => boolean {
  return (error) => error instanceof DiskError && error.code === code && error.path === path;
}

test('failNth makes one call of any kind fail with the given code and path, and without effect', () => {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(10, 1));
  const buffer = filledBytes(4, 2);
  const calls: [OperationKind, string, () => unknown][] = [
    ['open', 'a', () => disk.open('a')],
    ['create', 'b', () => disk.create('b')],
    ['list', '', () => disk.list('')],
    ['rename', 'b', () => disk.rename('b', 'c')],
    ['link', 'a', () => disk.link('a', 'l')],
    ['remove', 'c', () => disk.remove('c')],
    ['makeDirectory', 'd', () => disk.makeDirectory('d')],
    ['syncDirectory', '', () => disk.syncDirectory('')],
    ['size', 'a', () => file.sizeBytes()],
    ['read', 'a', () => file.readNow(new Uint8Array(4), 0, 4, 0)],
    ['write', 'a', () => file.writeNow(buffer, 0, 4, 0)],
    ['sync', 'a', () => file.syncNow()],
    ['truncate', 'a', () => file.truncate(10)],
  ];
  for (const [kind, path, call] of calls) {
    disk.faults.failNth(kind, 1, 'io');
    const before = disk.digest();
    assert.throws(call, coded('io', path), kind);
    if (kind !== 'sync') assert.equal(disk.digest(), before, kind);
    call();
  }
});

test('a fault that is armed for the third call does not affect the first two', () => {
  const disk = makeDisk();
  disk.faults.failNth('create', 3, 'busy');
  disk.create('a');
  disk.create('b');
  assert.throws(() => disk.create('c'), coded('busy', 'c'));
  disk.create('c');
});

test('failAlways makes every call of its kind fail until the faults are healed', () => {
  const disk = makeDisk();
  disk.faults.failAlways('create');
  for (let i = 0; i < 3; i++) assert.throws(() => disk.create('a'), coded('io', 'a'));
  disk.faults.heal();
  disk.create('a');
});

test('injected faults also apply to asynchronous reads, writes and syncs', async () => {
  const disk = makeDisk();
  const { scheduler } = disk.clock;
  const file = durableFile(disk, 'a', filledBytes(10, 1));
  disk.faults.failNth('write');
  disk.faults.failNth('read');
  disk.faults.failSync(1, 'dirty');
  await assert.rejects(scheduler.settle(file.writeLater(filledBytes(1, 2), 0, 1, 0)), coded('io', 'a'));
  await assert.rejects(scheduler.settle(file.readLater(filledBytes(1, 2), 0, 1, 0)), coded('io', 'a'));
  await assert.rejects(scheduler.settle(file.syncLater()), coded('io', 'a'));
});

test('random I/O errors occur at the configured rate', () => {
  const disk = makeDisk(1, { faults: { ioErrors: 0.3 } });
  let failed = 0;
  for (let i = 0; i < 1000; i++) {
    try {
      disk.create(`f${i}`);
    } catch (error: unknown) {
      if (!(error instanceof DiskError)) throw error;
      failed++;
    }
  }
  assert.ok(failed > 230 && failed < 370, String(failed));
});

test('after a failed sync that leaves the data dirty, the next sync makes it durable', () => {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(4096, 1));
  writeFully(file, filledBytes(4096, 2), 0);
  disk.faults.failSync(1, 'dirty');
  assert.throws(() => file.syncNow(), coded('io', 'a'));
  file.syncNow();
  assert.deepEqual(distinctBytes(contents(disk.restart('dropped'), 'a')), [2]);
});

test('data that a failed sync marks clean stays readable, but a crash loses it despite a later sync', () => {
  for (const mode of ['kept', 'dropped', 'random', 'torn-last', 'directories-lost'] as const) {
    let lost = 0;
    for (let seed = 0; seed < 20; seed++) {
      const disk = makeDisk(seed);
      const file = durableFile(disk, 'a', filledBytes(4096, 1));
      writeFully(file, filledBytes(4096, 2), 0);
      disk.faults.failSync(1, 'forgotten');
      assert.throws(() => file.syncNow(), coded('io', 'a'));
      assert.deepEqual(distinctBytes(contents(disk, 'a')), [2]);
      file.syncNow();
      assert.equal(disk.inspect()[0]?.unsyncedSectors, 0);
      if (distinctBytes(contents(disk.restart(mode), 'a')).includes(1)) lost++;
    }
    assert.ok(lost > 10, `${mode}: lost ${lost} times`);
  }
});

test('evicting the sectors that a failed sync marked clean makes reads return the old bytes', () => {
  const disk = makeDisk(4);
  const file = durableFile(disk, 'a', filledBytes(512, 1));
  writeFully(file, filledBytes(512, 2), 0);
  writeFully(file, filledBytes(512, 2), 512);
  disk.faults.failSync(1, 'forgotten');
  assert.throws(() => file.syncNow());
  const forgotten = disk.inspect()[0]?.forgottenSectors ?? 0;
  assert.ok(forgotten > 0);
  disk.evictForgotten();
  assert.ok(distinctBytes(contents(disk, 'a')).some((value) => value !== 2));
  assert.equal(disk.inspect()[0]?.forgottenSectors, 0);
});

test('after a failed sync that drops the data, reads return the old bytes at once', () => {
  let back = 0;
  for (let seed = 0; seed < 20; seed++) {
    const disk = makeDisk(seed);
    const file = durableFile(disk, 'a', filledBytes(4096, 1));
    writeFully(file, filledBytes(4096, 2), 0);
    disk.faults.failSync(1, 'dropped');
    assert.throws(() => file.syncNow());
    if (distinctBytes(contents(disk, 'a')).includes(1)) back++;
  }
  assert.ok(back > 10);
});

test('a sector that a failed sync marked clean becomes durable if it is rewritten and synced', () => {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(512, 1));
  writeFully(file, filledBytes(512, 2), 0);
  disk.faults.failSync(1, 'forgotten');
  assert.throws(() => file.syncNow());
  writeFully(file, filledBytes(512, 3), 0);
  file.syncNow();
  assert.deepEqual(distinctBytes(contents(disk.restart('dropped'), 'a')), [3]);
});

test('a full disk shortens and then rejects appends, but allows reads, overwrites and removals', () => {
  const disk = makeDisk(1, { capacityBytes: 1000 });
  const file = disk.create('a');
  assert.equal(file.writeNow(filledBytes(600, 1), 0, 600, 0), 600);
  assert.equal(file.writeNow(filledBytes(600, 2), 0, 600, 600), 400);
  assert.throws(() => file.writeNow(filledBytes(200, 2), 0, 200, 1000), coded('full', 'a'));
  assert.throws(() => disk.create('b'), coded('full', 'b'));
  assert.throws(() => file.truncate(1001), coded('full', 'a'));
  assert.equal(file.writeNow(filledBytes(100, 3), 0, 100, 950), 50);
  file.syncNow();
  assert.equal(contents(disk, 'a').length, 1000);
  file.truncate(500);
  assert.equal(disk.freeBytes(), 500);
  disk.create('b').writeNow(filledBytes(500, 4), 0, 500, 0);
  disk.rename('b', 'a');
  assert.equal(disk.usedBytes(), 500);
  disk.remove('a');
  assert.equal(disk.usedBytes(), 0);
});

test('hard links count the size of a file once, and a full disk rejects a new link', () => {
  const disk = makeDisk(1, { capacityBytes: 1000 });
  const file = durableFile(disk, 'a', filledBytes(600, 1));
  disk.link('a', 'b');
  assert.equal(disk.usedBytes(), 600);
  writeFully(file, filledBytes(100, 2), 600);
  assert.equal(disk.usedBytes(), 700);
  for (const mode of ['kept', 'random', 'directories-lost'] as const) {
    const restarted = disk.restart(mode);
    assert.equal(restarted.usedBytes(), contents(restarted, 'a').length, mode);
    for (const name of restarted.list('')) restarted.remove(name);
    assert.equal(restarted.usedBytes(), 0, mode);
  }
  const full = makeDisk(1, { capacityBytes: 600 });
  durableFile(full, 'a', filledBytes(600, 1));
  assert.throws(() => full.link('a', 'b'), coded('full', 'b'));
  full.capacityBytes = 601;
  full.link('a', 'b');
  full.remove('a');
  assert.equal(full.usedBytes(), 600);
  full.remove('b');
  assert.equal(full.usedBytes(), 0);
});

test('the capacity can be changed at run time, and persists across a restart', () => {
  const disk = makeDisk(1, { capacityBytes: 100 });
  const file = durableFile(disk, 'a', filledBytes(100, 1));
  assert.throws(() => file.writeNow(filledBytes(1, 1), 0, 1, 100), coded('full', 'a'));
  disk.capacityBytes = 50;
  assert.throws(() => file.writeNow(filledBytes(1, 1), 0, 1, 100), coded('full', 'a'));
  disk.capacityBytes = 101;
  assert.equal(file.writeNow(filledBytes(2, 1), 0, 2, 100), 1);
  const restarted = disk.restart('kept');
  assert.equal(restarted.freeBytes(), 0);
});

test('short writes occur at the configured rate, and write at least one byte', () => {
  const disk = makeDisk(1, { faults: { shortWrites: 1 } });
  const file = disk.create('a');
  for (let i = 0; i < 50; i++) {
    const written = file.writeNow(filledBytes(100, 1), 0, 100, 0);
    assert.ok(written >= 1 && written < 100);
  }
  assert.equal(file.writeNow(filledBytes(1, 1), 0, 1, 0), 1);
  disk.faults.set({ shortWrites: 0.5 });
  const lengths = Array.from({ length: 200 }, () => file.writeNow(filledBytes(100, 1), 0, 100, 0));
  const whole = lengths.filter((length) => length === 100).length;
  assert.ok(whole > 60 && whole < 140, String(whole));
});

test('a flipped bit is visible to reads, and survives a crash', () => {
  const disk = makeDisk();
  durableFile(disk, 'a', filledBytes(5000, 0));
  disk.flipBit('a', 4999, 3);
  assert.equal(contents(disk, 'a')[4999], 8);
  const restarted = disk.restart('dropped');
  assert.equal(contents(restarted, 'a')[4999], 8);
  restarted.flipBit('a', 4999, 3);
  assert.deepEqual(distinctBytes(contents(restarted, 'a')), [0]);
});

test('a slow disk blocks its node in synchronous calls, and delays asynchronous ones', async () => {
  const disk = makeDisk(1, { faults: { nowMs: 20, laterMs: [30, 40] } });
  const { clock } = disk;
  const file = disk.create('a');
  file.writeNow(filledBytes(1, 1), 0, 1, 0);
  assert.equal(clock.monotonicMs(), 40);
  const started = clock.monotonicMs();
  await clock.scheduler.settle(file.syncLater());
  assert.ok(clock.monotonicMs() - started >= 30 && clock.monotonicMs() - started <= 40);
});

test('concurrent asynchronous writes take effect in any order', async () => {
  const orders = new Set<string>();
  for (let seed = 0; seed < 40; seed++) {
    const disk = makeDisk(seed);
    const file = disk.create('a');
    const order: number[] = [];
    const works = [1, 2, 3].map((i) => file.writeLater(filledBytes(1, i), 0, 1, 0).then(() => order.push(i)));
    await disk.clock.scheduler.settle(Promise.all(works));
    orders.add(order.join(''));
    assert.equal(contents(disk, 'a')[0], order[2]);
  }
  assert.equal(orders.size, 6);
});

test('an asynchronous sync persists all earlier writes, and may or may not persist concurrent ones', async () => {
  let notMore = 0;
  for (let seed = 0; seed < 60; seed++) {
    const disk = makeDisk(seed, { faults: { laterMs: [5, 6] } });
    const file = durableFile(disk, 'a', filledBytes(1000, 1));
    writeFully(file, filledBytes(300, 2), 0);
    const work = file.syncLater();
    writeFully(file, filledBytes(300, 3), 300);
    writeFully(file, filledBytes(300, 3), 1000);
    await disk.clock.scheduler.settle(work);
    const bytes = contents(disk.restart('dropped'), 'a');
    assert.deepEqual(bytes.subarray(0, 300), filledBytes(300, 2));
    if (bytes[300] === 1) notMore++;
  }
  assert.ok(notMore > 10 && notMore < 50, String(notMore));
});

test('with overlapping asynchronous syncs, an older one never undoes what a newer one made durable', async () => {
  for (let seed = 0; seed < 60; seed++) {
    const disk = makeDisk(seed, { faults: { laterMs: [0, 10] } });
    const file = durableFile(disk, 'a', filledBytes(100, 1));
    const works: Promise<void>[] = [];
    for (let i = 0; i < 6; i++) {
      writeFully(file, filledBytes(50, i + 2), 100 + i * 50);
      works.push(
        file.syncLater().then(() => {
          const bytes = contents(makeDisk(1, { image: disk.snapshot('dropped') }), 'a');
          for (let j = 0; j <= i; j++)
            assert.equal(bytes[100 + j * 50], j + 2, `seed ${seed}, write ${j} at sync ${i}`);
        }),
      );
    }
    await disk.clock.scheduler.settle(Promise.all(works));
  }
});

test('with write-back enabled, some bytes become durable without a sync', () => {
  const disk = makeDisk(1, { faults: { writeBack: 1 } });
  const file = durableFile(disk, 'a', filledBytes(4096, 1));
  for (let i = 0; i < 8; i++) writeFully(file, filledBytes(512, 2), i * 512);
  assert.deepEqual(distinctBytes(contents(disk.restart('dropped'), 'a')), [1, 2]);
});
