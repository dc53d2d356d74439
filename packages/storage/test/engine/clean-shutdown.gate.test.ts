/**
 * Tests that truncation of any file is detected after a clean stop. Also tests that a crash during the stop or the next
 * start never makes an intact directory look truncated.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimCompressor } from '@torc/sim/compressor';
import { SimulatedCrash } from '@torc/sim/crash';
import type { DiskImage } from '@torc/sim/disk/disk';
import type { Engine } from '../../src/engine.ts';
import { logSegmentFileName, logSegmentNumbers, manifestName, manifestNumbers } from '../../src/commit-log/names.ts';
import { fsckDirectory } from '../../src/inspect/fsck.ts';
import { tableName } from '../../src/sstable/names.ts';
import { tamper } from '../support/log-fixture.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const KEPT = { a: '2', gone: undefined, b: '1' };

/**
 * Performs the writes that a truncated log could lose: `a` is overwritten, `gone` is deleted, and `b` is written last.
 */
async function write(world: World, engine: Engine): Promise<void> {
  const writes: [string, string | undefined][] = [
    ['a', '1'],
    ['gone', '1'],
    ['a', '2'],
    ['gone', undefined],
    ['b', '1'],
  ];
  for (const [at, [key, value]] of writes.entries()) {
    put(engine, keyOf(key), recordOf(at + 1, value));
    await world.turn();
  }
}

function valuesOf(engine: Engine): Record<string, string | undefined> {
  return Object.fromEntries(Object.keys(KEPT).map((key) => [key, readValue(engine, key)]));
}

async function stopped(flushed = false): Promise<World> {
  const world = new World();
  const engine = await world.open();
  await write(world, engine);
  if (flushed) await world.scheduler.settle(engine.flush());
  if (flushed) await write(world, engine);
  await world.scheduler.settle(engine.close());
  world.restart('dropped');
  return world;
}

function last(world: World): string {
  return logSegmentFileName(logSegmentNumbers(world.names()).at(-1) as number);
}

function sizeOf(world: World, path: string): number {
  return world.disk.inspect().find((file) => file.path === path)?.sizeBytes ?? 0;
}

test('after a clean shutdown, a truncated last log segment fails startup, and salvage reports the loss', async () => {
  const closed = await stopped();
  const path = last(closed);
  const sizeBytes = sizeOf(closed, path);
  const image = closed.disk.snapshot();
  assert.ok(sizeBytes > 300);
  for (let size = 0; size < sizeBytes; size += 5) {
    const world = World.from(image);
    tamper(world.disk, path, (file) => file.truncate(size));
    await assert.rejects(World.from(world.disk.snapshot()).open(), { name: 'DamageError', path }, `${size} bytes`);
    const { errors, notes } = fsckDirectory(world.disk, new SimCompressor());
    assert.deepEqual([errors.map((error) => error.path), notes], [[path], []], `${size} bytes`);
    if (size % 40 !== 0) continue;
    // If the salvage crashes before it has flushed the recovered data, the next start must still report the damage.
    const crashed = World.from(world.disk.snapshot());
    crashed.disk.armCrash({ operation: crashed.disk.operations + 14, moment: 'after' });
    await assert.rejects(
      crashed.scheduler.settle(crashed.disk.alive(crashed.opening({ salvage: true }))),
      SimulatedCrash,
    );
    crashed.restart('random');
    await assert.rejects(World.from(crashed.disk.snapshot()).open(), { name: 'DamageError' }, `${size} bytes, crashed`);
    const saved = await world.open({ salvage: true });
    assert.ok(saved.recovery.gaps.some((gap) => gap.path === path && (size < 64 || gap.toBytes === sizeBytes)));
    // Each of the five writes was a separate batch.
    if (size >= 64) assert.equal(saved.recovery.gaps.at(-1)?.lastBatch, 5);
    const values = valuesOf(saved);
    world.restart('dropped');
    const again = await world.open();
    assert.deepEqual([again.recovery.gaps, valuesOf(again)], [[], values]);
  }
});

test('a missing log segment fails startup, even if it was the only one', async () => {
  for (const flushed of [false, true]) {
    const world = await stopped(flushed);
    const path = last(world);
    world.disk.remove(path);
    world.disk.syncDirectory('');
    await assert.rejects(World.from(world.disk.snapshot()).open(), { name: 'DamageError', path });
    const saved = await world.open({ salvage: true });
    assert.deepEqual(
      saved.recovery.gaps.map((gap) => gap.path),
      [path],
    );
  }
});

test('a last segment replaced by a valid one from another directory fails startup', async () => {
  const world = await stopped();
  const path = last(world);
  const other = new World({ seed: 'other' });
  const engine = await other.open();
  await write(other, engine);
  await other.scheduler.settle(engine.close());
  const bytes = other.disk.open(path);
  const copy = new Uint8Array(bytes.sizeBytes());
  bytes.readNow(copy, 0, copy.length, 0);
  assert.equal(copy.length, sizeOf(world, path));
  tamper(world.disk, path, (file) => void file.writeNow(copy, 0, copy.length, 0));
  await assert.rejects(world.open(), { name: 'DamageError', path });
});

test('a truncated manifest fails startup, unless only its clean-shutdown marker is lost', async () => {
  const closed = await stopped(true);
  const image = closed.disk.snapshot();
  const path = manifestName(manifestNumbers(closed.names()).at(-1) as number);
  let refused = 0;
  for (let size = 0; size < sizeOf(closed, path); size += 1) {
    const world = World.from(image);
    tamper(world.disk, path, (file) => file.truncate(size));
    try {
      assert.deepEqual(valuesOf(await world.open()), KEPT, `${size} bytes`);
    } catch (error) {
      assert.equal((error as Error).name, 'DamageError', `${size} bytes: ${(error as Error).message}`);
      refused += 1;
    }
  }
  // The last 32 bytes are the clean-close marker. It adds nothing to the manifest's snapshot, so it may be lost.
  assert.equal(refused, sizeOf(closed, path) - 32);
});

test('a log without a manifest fails startup, whether or not the log is truncated', async () => {
  const closed = await stopped();
  const path = last(closed);
  const sizeBytes = sizeOf(closed, path);
  for (const name of closed.names()) if (name.startsWith('manifest-')) closed.disk.remove(name);
  closed.disk.syncDirectory('');
  for (const size of [sizeBytes, sizeBytes - 32, 300, 100, 70]) {
    tamper(closed.disk, path, (file) => file.truncate(size));
    const image = closed.disk.snapshot();
    await assert.rejects(World.from(image).open(), { name: 'DamageError', path: 'manifest' }, `${size} bytes`);
    const { errors } = fsckDirectory(closed.disk, new SimCompressor());
    assert.equal(errors[0]?.path, 'manifest');
    const saved = await World.from(image).open({ salvage: true });
    assert.deepEqual(
      saved.recovery.gaps.map((gap) => gap.path),
      ['manifest'],
    );
    if (size === sizeBytes) assert.deepEqual(valuesOf(saved), KEPT);
  }
});

test('a missing or truncated table fails startup, and a salvage continues without it', async () => {
  const image = (await stopped(true)).disk.snapshot();
  const path = tableName(1);
  for (const size of [undefined, 0, 100, sizeOf(World.from(image), path) - 1]) {
    const world = World.from(image);
    if (size === undefined) world.disk.remove(path);
    else tamper(world.disk, path, (file) => file.truncate(size));
    world.disk.syncDirectory('');
    await assert.rejects(World.from(world.disk.snapshot()).open(), { name: 'DamageError', path }, `${size} bytes`);
    const saved = await world.open({ salvage: true });
    assert.deepEqual(
      saved.recovery.gaps.map((gap) => gap.path),
      [path],
    );
    // The writes made after the flush are recovered from the log.
    assert.deepEqual(valuesOf(saved), KEPT);
    assert.equal(world.names().includes(`salvaged-${path}`), size !== undefined);
    world.restart('dropped');
    const again = await world.open();
    assert.deepEqual([again.recovery.gaps, valuesOf(again)], [[], KEPT]);
  }
});

/** Runs `work` repeatedly, crashing one disk operation later each time, until it completes without a crash. */
async function crashEverywhere(image: DiskImage, work: (world: World) => Promise<unknown>): Promise<number> {
  for (let operation = 1; ; operation += 1) {
    let struck = false;
    for (const mode of ['random', 'dropped'] as const) {
      const world = World.from(image);
      world.disk.armCrash({ operation: world.disk.operations + operation, moment: 'during' });
      const ended = world.scheduler.settle(world.disk.alive(work(world)));
      struck = await ended.then(
        () => false,
        (error: unknown) => {
          if (!(error instanceof SimulatedCrash)) throw error;
          return true;
        },
      );
      for (const [incarnation, loss] of ([mode, 'random', 'dropped'] as const).entries()) {
        world.restart(loss, String(operation));
        const engine = await world.open();
        assert.deepEqual(valuesOf(engine), KEPT, `operation ${operation}, ${mode}, life ${incarnation}`);
        if (incarnation === 1) await world.scheduler.settle(engine.close());
      }
    }
    if (!struck) return operation;
  }
}

test('a crash at any disk operation of a shutdown or of the next startup loses no data', async () => {
  const killed = new World();
  await write(killed, await killed.open());
  killed.restart('dropped');
  const operations = await crashEverywhere(killed.disk.snapshot(), (world) =>
    world.opening().then((engine) => engine.close()),
  );
  assert.ok(operations > 20, `${operations} operations`);
  const again = await crashEverywhere((await stopped()).disk.snapshot(), async (world) => {
    const engine = await world.opening();
    put(engine, keyOf('later'), recordOf(100, 'x'));
    engine.commitNow();
  });
  assert.ok(again > 10, `${again} operations`);
});

test('a shutdown on a full disk leaves a directory that opens with all data', async () => {
  for (let room = 0; room <= 1200; room += 8) {
    const world = new World();
    const engine = await world.open();
    await write(world, engine);
    const used = world.disk.inspect().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    world.disk.capacityBytes = used + room;
    await world.scheduler.settle(engine.close());
    world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    world.restart('dropped');
    assert.deepEqual(valuesOf(await world.open()), KEPT, `room for ${room} bytes`);
  }
});
