/** Tests that a checkpoint opens on its own, holds the data as of its creation, and is unaffected by later changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
import { tamper } from '../support/log-fixture.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const TINY = { memtableBytes: 8 * 1024, tableBytes: 8 * 1024, blockBytes: 256, tierRuns: 2, upperShare: 0.5 };

/** Copies the files of a checkpoint to a new simulated disk. */
function copyOf(world: World, name: string): World {
  const copy = new World({ seed: 2 });
  for (const file of world.disk.list(`checkpoints/${name}`)) {
    const from = world.disk.open(`checkpoints/${name}/${file}`);
    const bytes = new Uint8Array(from.sizeBytes());
    from.readNow(bytes, 0, bytes.length, 0);
    from.close();
    const to = copy.disk.create(file);
    for (let at = 0; at < bytes.length;) at += to.writeNow(bytes, at, bytes.length - at, at);
    to.syncNow();
    to.close();
  }
  copy.disk.syncDirectory('');
  return copy;
}

async function fill(world: World, engine: Engine, from: number, to: number, text: string): Promise<void> {
  for (let n = from; n < to; n += 1) {
    put(engine, keyOf(`key ${n}`), recordOf(1_000_000 * text.length + n, `${text} ${n} ${'x'.repeat(40)}`));
    if (n % 20 === 0) await world.turn();
  }
  await world.turn();
}

function shows(engine: Engine, n: number): string | undefined {
  return engine.withLoaded(() => readValue(engine, `key ${n}`))?.split(' ')[0];
}

test('a checkpoint opens as a data directory, with the table and log data as of its creation', async () => {
  const world = new World();
  const engine = await world.open(TINY);
  await fill(world, engine, 0, 300, 'a');
  await world.scheduler.settle(engine.flush());
  await fill(world, engine, 300, 320, 'a');
  const report = await world.scheduler.settle(engine.checkpoint('first'));
  assert.ok(report.tables > 0 && report.segments > 0, JSON.stringify(report));
  await fill(world, engine, 0, 320, 'bb');
  await world.scheduler.settle(engine.flush());
  await world.scheduler.settle(engine.compact());
  const copy = copyOf(world, 'first');
  const again = await copy.open(TINY);
  for (let n = 0; n < 320; n += 1) assert.equal(shows(again, n), 'a', `key ${n} of the copy`);
  assert.equal(again.valueCount(0), 320);
  for (let n = 0; n < 320; n += 1) assert.equal(shows(engine, n), 'bb', `key ${n} of the original`);
});

test('a checkpoint survives a power failure and the deletion of the original files', async () => {
  const world = new World();
  const engine = await world.open(TINY);
  await fill(world, engine, 0, 200, 'a');
  await world.scheduler.settle(engine.flush());
  await world.scheduler.settle(engine.checkpoint('kept'));
  world.restart('dropped');
  const after = await world.open(TINY);
  await fill(world, after, 0, 200, 'bb');
  await world.scheduler.settle(after.flush());
  await world.scheduler.settle(after.compact());
  await world.scheduler.settle(after.close());
  const again = await copyOf(world, 'kept').open(TINY);
  for (let n = 0; n < 200; n += 1) assert.equal(shows(again, n), 'a');
});

test('an engine that is empty or has only a memtable can be checkpointed', async () => {
  const world = new World();
  const engine = await world.open();
  await world.scheduler.settle(engine.checkpoint('empty'));
  put(engine, keyOf('key 1'), recordOf(1, 'a 1'));
  await world.scheduler.settle(engine.checkpoint('one'));
  assert.equal((await copyOf(world, 'empty').open()).valueCount(0), 0);
  const one = await copyOf(world, 'one').open();
  assert.equal(shows(one, 1), 'a');
});

test('a duplicate or invalid checkpoint name is rejected', async () => {
  const world = new World();
  const engine = await world.open();
  await world.scheduler.settle(engine.checkpoint('a'));
  await assert.rejects(world.scheduler.settle(engine.checkpoint('a')), { name: 'DiskError', code: 'exists' });
  for (const name of ['', '..', 'a/b', '.hidden', 'x'.repeat(65)]) {
    await assert.rejects(world.scheduler.settle(engine.checkpoint(name)), { name: 'Refusal', code: 'bad-name' }, name);
  }
});

test('segment recycling never overwrites a file that a checkpoint links to', async () => {
  const options = { ...TINY, reserveBytes: 100, aheadBytes: 512, segmentBytes: 2000, logBytes: 10_000 };
  const world = new World();
  const engine = await world.open(options);
  const writtenOver = (): number => world.probe.counts.get('older-segment-written-over') ?? 0;
  const write = async (text: string): Promise<void> => {
    for (let round = 0; round < 20; round += 1) await fill(world, engine, 0, 60, `${text}${'+'.repeat(round)}`);
  };
  await write('old');
  await world.scheduler.settle(engine.checkpoint('a'));
  const before = writtenOver();
  await write('newer');
  assert.ok(before > 0 && writtenOver() > before + 10, `${before}, then ${writtenOver()}`);
  const copy = await copyOf(world, 'a').open(options);
  for (let n = 0; n < 60; n += 1) assert.equal(shows(copy, n), `old${'+'.repeat(19)}`);
});

test('a copy of a checkpoint with a missing or truncated file fails to open', async () => {
  const world = new World();
  const engine = await world.open(TINY);
  await fill(world, engine, 0, 100, 'a');
  await world.scheduler.settle(engine.flush());
  await fill(world, engine, 100, 120, 'a');
  await world.scheduler.settle(engine.checkpoint('a'));
  const files = copyOf(world, 'a').disk.inspect();
  assert.ok(files.length > 3);
  for (const { path, sizeBytes } of files) {
    for (const size of [undefined, sizeBytes - 1, Math.floor(sizeBytes / 2), 0]) {
      const copy = copyOf(world, 'a');
      if (size === undefined) copy.disk.remove(path);
      else tamper(copy.disk, path, (file) => file.truncate(size));
      await assert.rejects(
        copy.open(TINY),
        /Error: .*(damaged|missing|no such file)/,
        `${path}, ${size} of ${sizeBytes} bytes`,
      );
    }
  }
});
