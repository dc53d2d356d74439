/** Flush marks in the engine of a standalone node: snapshots, and races with the collector. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import { flushMarkKeyAt, withoutFlushedVersions } from '@torc/storage/flush-marks/mark';
import { EngineKey, flushMarkBucketOf, keyRangeOfBucket } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { tableName } from '@torc/storage/sstable/names';
import { asBytes, NodeWorld, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { RecordWalk } from '../../src/store/record-walk.ts';

const OPTIONS = { ...TEST_NODE_OPTIONS, limits: { ...TEST_NODE_OPTIONS.limits, flushKeys: 0 } };

function engineKeyOf(name: string): EngineKey {
  return new EngineKey().pointAt(0, asBytes(name), 0, name.length);
}

async function opened(...keys: string[]): Promise<NodeWorld> {
  const world = new NodeWorld();
  await world.open(OPTIONS);
  for (const key of keys) world.write(key, 'old');
  await world.turn();
  return world;
}

function flush({ node, scheduler }: NodeWorld): Promise<boolean> {
  return scheduler.settle(node.flushDatabases([0], undefined));
}

async function countValues({ node, scheduler }: NodeWorld, snapshot: Snapshot): Promise<number> {
  const walk = new RecordWalk(node.engine, snapshot, keyRangeOfBucket(0));
  let count = 0;
  for (
    let more = await scheduler.settle(Promise.resolve(walk.begin()));
    more;
    more = await scheduler.settle(walk.next())
  )
    count += Number(!winningSiblingIsTombstone(walk.recordBytes, walk.recordStart));
  snapshot.close();
  return count;
}

test('a snapshot hides what was flushed before it was taken, and nothing else', async () => {
  const world = await opened('a', 'b');
  const { snapshots } = world.node.engine;
  const before = snapshots.take();
  await flush(world);
  world.write('c', 'new');
  const [between, stored] = [snapshots.take(), snapshots.take().withHiddenRecords()];
  await flush(world);
  await world.pass(1000);
  assert.equal(world.node.engine.flushMarks.any, false);
  const counts: number[] = [];
  for (const snapshot of [before, between, stored]) counts.push(await countValues(world, snapshot));
  assert.deepEqual(counts, [2, 1, 3]);
});

test('a key that is written after the collector has listed it is not freed', async () => {
  const world = await opened('a');
  const { engine } = world.node;
  await flush(world);
  world.write('a', 'new');
  engine.flushMarks.free(engineKeyOf('a'), 55, true);
  assert.deepEqual([world.value('a'), engine.valueCount(0), engine.keyCount(0)], ['new', 1, 1]);
});

test('while a flush is finished in parts, the key count includes a large hash tag once', async () => {
  for (const tag of ['a', 'b']) {
    const world = await opened('a', 'b', 'c', 'd');
    const { engine } = world.node;
    await flush(world);
    for (let number = 0; number < 20; number += 1) world.write(`{${tag}}${number}`, 'new');
    // The first half has the slot of "b", and the second that of "a".
    engine.flushMarks.finish({ db: 0, first: 0, last: SLOT_GROUP_COUNT / 2 - 1 });
    world.write('{b}later', 'new');
    assert.equal(engine.keyCount(0), 21);
  }
});

test('a write with an old context does not keep flushed siblings', async () => {
  const world = await opened();
  for (const value of ['one', 'two']) world.write('a', value, { context: [] });
  await flush(world);
  world.write('a', 'three', { context: [] });
  assert.equal(world.record('a')?.siblings.length, 1);
});

test('dropping the range of the marks ends the flush', async () => {
  const world = await opened('a');
  const { engine } = world.node;
  await flush(world);
  const drops = [0, flushMarkBucketOf(0)].map((bucket) => ({ range: keyRangeOfBucket(bucket), isDue: () => true }));
  await world.scheduler.settle(engine.dropRanges(drops));
  assert.deepEqual(
    [engine.flushMarks.any, engine.valueCount(0), world.node.figures().flush.freedRecords],
    [false, 0, 0],
  );
});

test("a hint is flushed if it ranks before the flush, and a leader's write only if it ran before it", () => {
  const survives = (actor: number, stamp: number, firstStamp: number): boolean => {
    const siblings = [{ dot: { actor, stamp }, firstStamp, value: new Uint8Array(0) }];
    return withoutFlushedVersions({ vector: [], siblings }, 100) !== undefined;
  };
  const hinter = actorIdForHintedHandoffWrites(1);
  assert.deepEqual([survives(1, 100, 90), survives(1, 110, 90)], [false, true]);
  assert.deepEqual([survives(hinter, 110, 90), survives(hinter, 110, 101)], [false, true]);
});

test('a mark in a damaged block makes its keys unreadable, and never visible, until the next flush', async () => {
  const names = Array.from({ length: 200 }, (_, n) => `k${n}`);
  const world = await opened(...names);
  await flush(world);
  await world.scheduler.settle(world.node.flush());
  const [table] = world.node.engine.parts.manifest.contents.tables.values();
  const { number, fileBytes } = table?.meta ?? assert.fail('no table was written');
  for (const share of [0.4, 0.5, 0.6, 0.7]) world.disk.flipBit(tableName(number), Math.floor(fileBytes * share), 0);
  const node = await world.restart('dropped', 0, OPTIONS);
  const outcomes = (): string[] =>
    names.map((name) => {
      try {
        return node.withLoaded(() => world.value(name)) ?? 'absent';
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        return 'damaged';
      }
    });
  assert.ok(node.engine.flushMarks.any);
  assert.deepEqual(new Set(outcomes()), new Set(['absent', 'damaged']));
  await world.pass(1000);
  assert.ok(node.engine.flushMarks.any && !outcomes().includes('old'));
  await flush(world);
  assert.deepEqual(new Set(outcomes()), new Set(['absent']));
  await world.pass(1000);
  assert.deepEqual([node.engine.flushMarks.any, node.engine.valueCount(0)], [false, 0]);
});

test('the key of a mark is a plain engine key, because the write path is compiled for that class only', () => {
  assert.equal(Object.getPrototypeOf(flushMarkKeyAt(0, 1)), EngineKey.prototype);
});
