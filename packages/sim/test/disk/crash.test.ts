/** Tests that a crash occurs where it is armed, ends the process, and leaves a state consistent with its timing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { SimulatedCrash } from '../../src/crash.ts';
import { CRASH_TIMINGS_IN_OPERATION } from '../../src/disk/operations.ts';
import { SimulationStuckError } from '../../src/scheduler.ts';
import { contents, expectCrash, durableFile, filledBytes, makeDisk, writeFully, distinctBytes } from './fixtures.ts';

test('a simulated crash is neither an Error nor a DiskError, so that error handlers do not catch it', () => {
  const crash = new SimulatedCrash('test');
  assert.ok(!((crash as unknown) instanceof Error));
  assert.ok(!((crash as unknown) instanceof DiskError));
});

test('every mutating disk operation counts as a crash point, and no read does', () => {
  const disk = makeDisk();
  disk.makeDirectory('d');
  const file = disk.create('d/a');
  writeFully(file, filledBytes(10, 1), 0);
  file.truncate(5);
  file.syncNow();
  disk.rename('d/a', 'd/b');
  disk.syncDirectory('d');
  disk.remove('d/b');
  disk.create('a');
  disk.link('a', 'd/c');
  assert.equal(disk.operations, 10);
  disk.list('d');
  file.sizeBytes();
  file.readNow(new Uint8Array(1), 0, 1, 0);
  assert.equal(disk.operations, 10);
  assert.deepEqual(disk.trace(), [
    '#1 makeDirectory d',
    '#2 create d/a',
    '#3 write d/a 0+10',
    '#4 truncate d/a to 5',
    '#5 sync d/a',
    '#6 rename d/a',
    '#7 syncDirectory d',
    '#8 remove d/b',
    '#9 create a',
    '#10 link a',
  ]);
});

test('a crash before, during or after a write leaves none, some or all of its bytes', () => {
  const lengths = { before: new Set<number>(), during: new Set<number>(), after: new Set<number>() };
  for (const moment of CRASH_TIMINGS_IN_OPERATION) {
    for (let seed = 0; seed < 40; seed++) {
      const disk = makeDisk(seed);
      disk.armCrash({ operation: 2, moment });
      const file = disk.create('a');
      expectCrash(() => file.writeNow(filledBytes(2000, 1), 0, 2000, 0));
      lengths[moment].add(contents(disk.restart('kept'), 'a').length);
    }
  }
  assert.deepEqual([...lengths.before], [0]);
  assert.deepEqual([...lengths.after], [2000]);
  assert.ok(lengths.during.size > 20, `${lengths.during.size} different lengths`);
});

test('a crash before a sync persists none of its sectors, one during it some, and one after it all', () => {
  const kept = { before: new Set<number>(), during: new Set<number>(), after: new Set<number>() };
  for (const moment of CRASH_TIMINGS_IN_OPERATION) {
    for (let seed = 0; seed < 40; seed++) {
      const disk = makeDisk(seed);
      const file = durableFile(disk, 'a', filledBytes(20 * 512, 1));
      writeFully(file, filledBytes(20 * 512, 2), 0);
      disk.armCrash({ operation: disk.operations + 1, moment });
      expectCrash(() => file.syncNow());
      kept[moment].add(contents(disk.restart('dropped'), 'a').filter((byte) => byte === 2).length / 512);
    }
  }
  assert.deepEqual([...kept.before], [0]);
  assert.deepEqual([...kept.after], [20]);
  assert.ok(kept.during.size > 5 && [...kept.during].every(Number.isInteger), [...kept.during].join(' '));
});

test('a crash during syncDirectory makes a prefix of the new names durable', () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 60; seed++) {
    const disk = makeDisk(seed);
    for (const name of ['a', 'b', 'c']) disk.create(name);
    disk.armCrash({ operation: 4, moment: 'during' });
    expectCrash(() => disk.syncDirectory(''));
    seen.add(disk.restart('dropped').list('').join(''));
  }
  assert.deepEqual([...seen].sort(), ['', 'a', 'ab', 'abc']);
});

test('a crash at a hard link keeps the file intact, with or without the new name', () => {
  const seen = { before: new Set<string>(), during: new Set<string>(), after: new Set<string>() };
  for (const moment of CRASH_TIMINGS_IN_OPERATION) {
    for (let seed = 0; seed < 40; seed++) {
      const disk = makeDisk(seed);
      durableFile(disk, 'a', filledBytes(3000, 1));
      disk.armCrash({ operation: disk.operations + 1, moment });
      expectCrash(() => disk.link('a', 'b'));
      const restarted = disk.restart('kept');
      for (const name of restarted.list('')) assert.deepEqual(contents(restarted, name), filledBytes(3000, 1));
      seen[moment].add(restarted.list('').join(''));
      assert.deepEqual(disk.restart('dropped').list(''), ['a']);
    }
  }
  assert.deepEqual([...seen.before], ['a']);
  assert.deepEqual([...seen.during].sort(), ['a', 'ab']);
  assert.deepEqual([...seen.after], ['ab']);
});

test('after a crash, every synchronous call on the disk throws the same Crash', () => {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(10, 1));
  const crash = disk.crash('killed by the test');
  const buffer = new Uint8Array(1);
  for (const call of [
    () => disk.open('a'),
    () => disk.create('b'),
    () => disk.list(''),
    () => disk.rename('a', 'b'),
    () => disk.link('a', 'b'),
    () => disk.remove('a'),
    () => disk.makeDirectory('d'),
    () => disk.syncDirectory(''),
    () => file.sizeBytes(),
    () => file.readNow(buffer, 0, 1, 0),
    () => file.writeNow(buffer, 0, 1, 0),
    () => file.syncNow(),
    () => file.truncate(0),
  ]) {
    assert.equal(expectCrash(call), crash, call.toString());
  }
  assert.match(crash.trace.join(), /sync a/);
});

test('after a crash, asynchronous calls never settle, and `alive` rejects with the Crash', async () => {
  const disk = makeDisk();
  const { scheduler } = disk.clock;
  const file = durableFile(disk, 'a', filledBytes(10, 1));
  const pending = file.writeLater(filledBytes(5, 2), 0, 5, 0);
  const watched = disk.alive(pending);
  const crash = disk.crash();
  await assert.rejects(scheduler.settle(pending), SimulationStuckError);
  await assert.rejects(scheduler.settle(file.syncLater()), SimulationStuckError);
  await assert.rejects(watched, (error: unknown) => error === crash);
  await assert.rejects(disk.alive(file.syncLater()), (error: unknown) => error === crash);
  assert.deepEqual(distinctBytes(contents(disk.restart('kept'), 'a')), [1]);
});

test('a scheduled crash also occurs inside an asynchronous disk call', async () => {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(10, 1));
  disk.armCrash({ operation: disk.operations + 2, moment: 'after' });
  const work = disk.alive(
    Promise.all([file.writeLater(filledBytes(10, 2), 0, 10, 0), file.writeLater(filledBytes(10, 3), 0, 10, 10)]),
  );
  assert.equal(disk.crashed, undefined);
  await assert.rejects(disk.clock.scheduler.settle(work), (error: unknown) => error === disk.crashed);
  assert.match(String(disk.crashed), /after operation 6/);
});

test('an onCrash listener receives the Crash that is thrown', () => {
  const disk = makeDisk();
  let heard: SimulatedCrash | undefined;
  disk.onCrash((crash) => {
    heard = crash;
  });
  disk.armCrash({ operation: 1, moment: 'before' });
  assert.equal(
    expectCrash(() => disk.create('a')),
    heard,
  );
});
