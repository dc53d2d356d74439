/** Tests that each mode of losing unsynced data occurs and behaves as documented. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNSYNCED_DATA_LOSS_MODES, type UnsyncedDataLossMode } from '../../src/disk/loss.ts';
import type { SimDisk } from '../../src/disk/disk.ts';
import { contents, durableFile, filledBytes, makeDisk, writeFully, distinctBytes } from './fixtures.ts';

const SECTOR = 512;

/** Restarts the disk from the same crash `times` times, and returns the result of `look` for each restart. */
function outcomes<T>(
  disk: SimDisk,
  mode: UnsyncedDataLossMode,
  look: (restarted: SimDisk) => T,
  times: number = 200,
): T[] {
  return Array.from({ length: times }, (_, i) => look(disk.restart(mode, { label: String(i) })));
}

/**
 * Creates a file with ten synced sectors of 1s. Then, without a sync, overwrites them with 2s and appends ten of 3s.
 */
function overwritten(): SimDisk {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(10 * SECTOR, 1));
  writeFully(file, filledBytes(10 * SECTOR, 2), 0);
  writeFully(file, filledBytes(10 * SECTOR, 3), 10 * SECTOR);
  return disk;
}

test('a crash in loss mode "kept" preserves all unsynced data and new files', () => {
  const disk = overwritten();
  disk.create('b');
  for (const restarted of outcomes(disk, 'kept', (each) => each, 20)) {
    assert.deepEqual(restarted.list(''), ['a', 'b']);
    assert.deepEqual(distinctBytes(contents(restarted, 'a')), [2, 3]);
    assert.equal(contents(restarted, 'a').length, 20 * SECTOR);
  }
});

test('a crash in loss mode "dropped" loses all unsynced data and new files', () => {
  const disk = overwritten();
  disk.create('b');
  for (const restarted of outcomes(disk, 'dropped', (each) => each, 20)) {
    assert.deepEqual(restarted.list(''), ['a']);
    assert.deepEqual(contents(restarted, 'a'), filledBytes(10 * SECTOR, 1));
  }
});

test('a crash in loss mode "random" keeps or loses each unsynced sector independently', () => {
  const sectorsKept = new Set<string>();
  for (const bytes of outcomes(overwritten(), 'random', (each) => contents(each, 'a'))) {
    sectorsKept.add(Array.from({ length: 10 }, (_, i) => (bytes[i * SECTOR] === 2 ? 'x' : '.')).join(''));
  }
  assert.ok(sectorsKept.size > 50, `${sectorsKept.size} different patterns`);
  assert.ok(
    [...sectorsKept].some((pattern) => pattern.includes('.x')),
    'a later sector without an earlier one',
  );
});

test('a crash in loss mode "random" leaves some unsynced sectors partly written', () => {
  let torn = 0;
  for (const bytes of outcomes(overwritten(), 'random', (each) => contents(each, 'a'))) {
    for (let i = 0; i < 10; i++) if (distinctBytes(bytes.subarray(i * SECTOR, (i + 1) * SECTOR)).length > 1) torn++;
  }
  assert.ok(torn > 50, `${torn} torn sectors`);
});

test('a crash in loss mode "random" can leave any size that a file had since its sync, with lost bytes zeroed', () => {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(SECTOR, 1));
  for (let i = 1; i < 6; i++) writeFully(file, filledBytes(SECTOR, 3), i * SECTOR);
  const seen = outcomes(disk, 'random', (each) => contents(each, 'a'));
  assert.deepEqual(
    [...new Set(seen.map((bytes) => bytes.length / SECTOR))].sort((a, b) => a - b),
    [1, 2, 3, 4, 5, 6],
  );
  assert.ok(
    seen.some((bytes) => bytes.subarray(SECTOR, 2 * SECTOR).every((byte) => byte === 0) && bytes.length > SECTOR),
  );
  for (const bytes of seen) {
    assert.deepEqual(bytes.subarray(0, SECTOR), filledBytes(SECTOR, 1));
    assert.ok(distinctBytes(bytes.subarray(SECTOR)).every((byte) => byte === 0 || byte === 3));
  }
});

test('a crash in loss mode "torn-last" loses only the end of the last write', () => {
  const disk = overwritten();
  const lengths = new Set<number>();
  for (const bytes of outcomes(disk, 'torn-last', (each) => contents(each, 'a'))) {
    assert.deepEqual(bytes.subarray(0, 10 * SECTOR), filledBytes(10 * SECTOR, 2));
    assert.ok(bytes.subarray(10 * SECTOR).every((byte) => byte === 3));
    assert.ok(bytes.length < 20 * SECTOR);
    lengths.add(bytes.length);
  }
  assert.ok(
    [...lengths].some((length) => length % SECTOR !== 0) && [...lengths].some((length) => length % SECTOR === 0),
  );
  assert.ok(lengths.size > 50);
});

test('a crash in loss mode "torn-last" leaves the old bytes where the end of an overwrite was lost', () => {
  const disk = makeDisk();
  writeFully(durableFile(disk, 'a', filledBytes(1000, 1)), filledBytes(300, 2), 100);
  for (const bytes of outcomes(disk, 'torn-last', (each) => contents(each, 'a'), 50)) {
    assert.equal(bytes.length, 1000);
    assert.match(String.fromCharCode(...bytes.map((byte) => byte + 48)), /^1{100}2{0,299}1+$/);
  }
});

test('a crash in loss mode "torn-last" keeps the whole last write if it was synced', () => {
  const disk = makeDisk();
  const file = durableFile(disk, 'a', filledBytes(700, 1));
  writeFully(file, filledBytes(700, 2), 700);
  file.syncNow();
  for (const bytes of outcomes(disk, 'torn-last', (each) => contents(each, 'a'), 50)) assert.equal(bytes.length, 1400);
});

test('a crash in loss mode "directories-lost" can keep any subset of the unsynced directory changes', () => {
  const disk = makeDisk();
  durableFile(disk, 'old', filledBytes(1, 1));
  for (const name of ['x', 'y', 'z']) {
    const file = disk.create(name);
    writeFully(file, filledBytes(1, 2), 0);
    file.syncNow();
  }
  disk.remove('old');
  const seen = new Set(outcomes(disk, 'directories-lost', (each) => each.list('').join(' '), 500));
  assert.equal(seen.size, 16, [...seen].join(' | '));
});

test('a crash can lose a synced file whose directory was not synced', () => {
  const disk = makeDisk();
  writeFully(disk.create('a'), filledBytes(10, 1), 0);
  disk.open('a').syncNow();
  for (const mode of ['dropped', 'random', 'directories-lost'] as const) {
    assert.ok(outcomes(disk, mode, (each) => each.list('').length).includes(0), mode);
  }
});

test('a crash keeps or loses an unsynced rename atomically', () => {
  const disk = makeDisk();
  durableFile(disk, 'now', filledBytes(10, 1));
  durableFile(disk, 'new', filledBytes(10, 2));
  disk.rename('new', 'now');
  for (const mode of ['random', 'directories-lost'] as const) {
    const seen = outcomes(disk, mode, (each) => `${each.list('').join('+')}:${contents(each, 'now')[0]}`);
    assert.deepEqual([...new Set(seen)].sort(), ['new+now:1', 'now:2'], mode);
  }
  disk.crash();
});

test('a rename between directories is durable only after both have been synced', () => {
  const disk = makeDisk();
  for (const directory of ['a', 'b']) disk.makeDirectory(directory);
  disk.syncDirectory('');
  durableFile(disk, 'a/f', filledBytes(10, 1));
  disk.rename('a/f', 'b/f');
  disk.syncDirectory('b');
  assert.deepEqual(new SimImage(disk).names(), ['a/f']);
  const both = makeDisk();
  for (const directory of ['a', 'b']) both.makeDirectory(directory);
  both.syncDirectory('');
  durableFile(both, 'a/f', filledBytes(10, 1));
  both.rename('a/f', 'b/f');
  both.syncDirectory('b');
  both.syncDirectory('a');
  assert.deepEqual(new SimImage(both).names(), ['b/f']);
});

test('an asynchronous directory sync persists all earlier changes, and may or may not persist later ones', async () => {
  const late = new Set<string>();
  for (let seed = 0; seed < 20; seed++) {
    const disk = makeDisk(seed);
    disk.create('a').close();
    const work = disk.syncDirectoryLater('');
    assert.deepEqual(new SimImage(disk).names(), [], 'nothing before it takes effect');
    disk.create('b').close();
    await disk.clock.scheduler.settle(work);
    late.add(new SimImage(disk).names().join('+'));
  }
  assert.deepEqual([...late].sort(), ['a', 'a+b']);
});

/** Creates a durable file `a`, and an unsynced hard link to it in directory `d`. */
function linked(): SimDisk {
  const disk = makeDisk();
  disk.makeDirectory('d');
  disk.syncDirectory('');
  durableFile(disk, 'a', filledBytes(5000, 1));
  disk.link('a', 'd/a');
  return disk;
}

test('a crash may lose an unsynced hard link, but never damages the linked file', () => {
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    const seen = new Set<number>();
    for (const restarted of outcomes(linked(), mode, (each) => each, 60)) {
      assert.deepEqual(contents(restarted, 'a'), filledBytes(5000, 1), mode);
      for (const name of restarted.list('d'))
        assert.deepEqual(contents(restarted, `d/${name}`), filledBytes(5000, 1), mode);
      seen.add(restarted.list('d').length);
    }
    const wanted = { kept: [1], dropped: [0], random: [0, 1], 'torn-last': [1], 'directories-lost': [0, 1] };
    assert.deepEqual(seen, new Set(wanted[mode]), mode);
    const synced = linked();
    synced.syncDirectory('d');
    for (const restarted of outcomes(synced, mode, (each) => each, 20)) {
      assert.deepEqual(contents(restarted, 'd/a'), filledBytes(5000, 1), mode);
    }
  }
});

test('a synced hard link survives a crash even if the original name was never synced', () => {
  const disk = makeDisk();
  disk.makeDirectory('d');
  disk.syncDirectory('');
  const file = disk.create('a');
  writeFully(file, filledBytes(10, 1), 0);
  file.syncNow();
  disk.link('a', 'd/a');
  disk.syncDirectory('d');
  assert.deepEqual(new SimImage(disk).names(), ['d/a']);
});

test('a crash loses a file whose only remaining name is an unsynced hard link', () => {
  const disk = linked();
  disk.remove('a');
  disk.syncDirectory('');
  assert.deepEqual(new SimImage(disk).names(), []);
  disk.syncDirectory('d');
  assert.deepEqual(new SimImage(disk).names(), ['d/a']);
});

test('two hard links still refer to the same file after a crash', () => {
  const disk = overwritten();
  disk.link('a', 'b');
  disk.syncDirectory('');
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    for (const restarted of outcomes(disk, mode, (each) => each, 20)) {
      assert.deepEqual(contents(restarted, 'a'), contents(restarted, 'b'), mode);
      writeFully(restarted.open('a'), filledBytes(10, 9), 0);
      assert.equal(contents(restarted, 'b')[0], 9, mode);
    }
  }
});

test('a file in a nested directory is durable only once every ancestor directory has been synced', () => {
  const steps: ((disk: SimDisk) => void)[] = [
    (disk) => disk.syncDirectory('checkpoints/monday'),
    (disk) => disk.syncDirectory('checkpoints'),
    (disk) => disk.syncDirectory(''),
  ];
  for (let left = 0; left <= steps.length; left++) {
    const disk = makeDisk();
    durableFile(disk, 'table', filledBytes(5000, 1));
    disk.makeDirectory('checkpoints/monday');
    disk.link('table', 'checkpoints/monday/table');
    steps.forEach((step, i) => {
      if (i !== left) step(disk);
    });
    const whole = left === steps.length;
    const wanted = whole ? ['checkpoints/monday/table', 'table'] : ['table'];
    assert.deepEqual(new SimImage(disk).names(), wanted, `without step ${left}`);
  }
});

test('a crash loses all files in a directory whose own entry was not synced', () => {
  const disk = makeDisk();
  disk.makeDirectory('a/b');
  durableFile(disk, 'a/b/f', filledBytes(10, 1));
  assert.deepEqual(new SimImage(disk).names(), []);
});

test('writing to a restarted disk does not change the crashed disk', () => {
  const disk = overwritten();
  disk.crash();
  const before = disk.digest();
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    const restarted = disk.restart(mode);
    const file = restarted.open('a');
    writeFully(file, filledBytes(20 * SECTOR, 9), 0);
    file.syncNow();
  }
  assert.equal(disk.digest(), before);
});

test('disks that start from the same image are independent of each other', () => {
  const disk = overwritten();
  const image = disk.snapshot();
  writeFully(disk.open('a'), filledBytes(10, 8), 0);
  const [one, two] = [makeDisk(2, { image }), makeDisk(3, { image })];
  writeFully(one.open('a'), filledBytes(10, 7), 0);
  assert.deepEqual(distinctBytes(contents(two, 'a')), [2, 3]);
  assert.deepEqual(distinctBytes(contents(one, 'a')), [2, 3, 7]);
  assert.equal(two.inspect()[0]?.durableSizeBytes, 20 * SECTOR);
});

/** The files that survive a crash that drops all unsynced data. */
class SimImage {
  readonly #disk: SimDisk;

  constructor(disk: SimDisk) {
    this.#disk = makeDisk(1, { image: disk.snapshot('dropped') });
  }

  names(): string[] {
    return this.#disk
      .inspect()
      .filter(({ kind }) => kind === 'file')
      .map(({ path }) => path);
  }
}
