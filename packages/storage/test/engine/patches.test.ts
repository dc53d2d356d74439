/** Tests patched records against a model: in memory, in snapshots, in tables, and after refused batches and crashes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { decodeRecord } from '@torc/base/record/codec';
import { SimCompressor } from '@torc/sim/compressor';
import { SimulatedCrash } from '@torc/sim/crash';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { CRASH_TIMINGS_IN_OPERATION } from '@torc/sim/disk/operations';
import { readFileHeader } from '../../src/commit-log/log-reader.ts';
import { logSegmentFileName, logSegmentNumbers, manifestName, manifestNumbers } from '../../src/commit-log/names.ts';
import { CURSOR_AT_ENTRY } from '../../src/cursor.ts';
import { fsckDirectory } from '../../src/inspect/fsck.ts';
import { inspectLog } from '../../src/inspect/log-report.ts';
import { KEY_PREFIX_BYTES } from '../../src/key.ts';
import { worldFromFixture } from '../support/directory.ts';
import { type RecordModel, PatchScenario } from '../support/patch-scenario.ts';
import { keyOf, put, recordOf, readRecord, type World } from '../support/world.ts';

/** Returns the format versions of the newest log segment and manifest. */
function versionsOf({ disk }: World, directory = ''): [log: number, manifest: number] {
  const names = disk.list(directory);
  const prefix = directory === '' ? '' : `${directory}/`;
  return [
    readFileHeader(disk, prefix + logSegmentFileName(logSegmentNumbers(names).at(-1) as number), 'log').version,
    readFileHeader(disk, prefix + manifestName(manifestNumbers(names).at(-1) as number), 'manifest').version,
  ];
}

test('a batch of collection updates refused on a full disk is rolled back, across flushes and restarts', async () => {
  let [fromLog, refusals] = [0, 0];
  for (let seed = 1; seed <= 8; seed += 1) {
    const story = await new PatchScenario(seed).open();
    const { random, world } = story;
    for (let round = 0; round < 3; round += 1) {
      for (let batch = random.below(25); batch >= 0; batch -= 1) {
        story.change(1 + random.below(5));
        await world.scheduler.runFor(10);
        if (random.chance(0.04)) await world.scheduler.settle(story.engine.flush());
      }
      story.change(20);
      await world.scheduler.runFor(10);
      const before = new Map(story.model);
      world.disk.capacityBytes = world.disk.usedBytes();
      story.change(15);
      await world.scheduler.runFor(10);
      assert.match(story.events.lines.at(-1) as string, /^refused/);
      refusals += 1;
      story.model = before;
      story.check(`after a refusal, seed ${seed}`);
      world.disk.capacityBytes = Number.POSITIVE_INFINITY;
      await world.scheduler.runFor(1500);
      if (random.chance(0.5)) continue;
      world.restart('dropped');
      await story.open();
      story.check(`after a restart, seed ${seed}`);
    }
    fromLog += world.probe.counts.get('replaced-records-read-from-log') ?? 0;
  }
  assert.ok(fromLog > 4, `${fromLog} of ${refusals} refusals were undone from the log`);
});

test('when disk space is low, a refused batch is rolled back from memory without rereading the log', async () => {
  const story = await new PatchScenario(1).open();
  story.change(30);
  story.engine.commitNow();
  const before = new Map(story.model);
  story.engine.memtable.savesReplaced = true;
  story.world.disk.capacityBytes = story.world.disk.usedBytes();
  story.change(30);
  await story.world.scheduler.runFor(10);
  story.model = before;
  story.check('after the refusal');
  assert.equal(story.world.probe.counts.get('replaced-records-read-from-log'), undefined);
});

test('a snapshot does not see collection updates made after it was taken', async () => {
  const story = await new PatchScenario(2).open();
  story.change(60);
  const snapshot = story.engine.snapshots.take();
  const before = new Map(story.model);
  story.change(60);
  const seen: RecordModel = new Map();
  const cursor = snapshot.cursor();
  for (let code = cursor.seek(new Uint8Array(0), 0, 0); code === CURSOR_AT_ENTRY; code = cursor.next()) {
    const name = String.fromCharCode(...cursor.keyBytes.subarray(cursor.keyStart + KEY_PREFIX_BYTES, cursor.keyEnd));
    seen.set(name, decodeRecord(cursor.recordBytes.slice(cursor.recordStart, cursor.recordEnd)));
  }
  assert.deepEqual(seen, before);
  story.check('beside the snapshot');
});

test('after a crash during collection writes, batches are all-or-nothing and the files are in format 3', async () => {
  let isOver = false;
  for (let operation = 1; !isOver; operation += 1) {
    const story = await new PatchScenario(3).open({ segmentBytes: 1500 });
    const { world } = story;
    world.disk.armCrash({
      operation: world.disk.operations + operation,
      moment: CRASH_TIMINGS_IN_OPERATION[operation % CRASH_TIMINGS_IN_OPERATION.length] ?? 'after',
    });
    let durable = new Map(story.model);
    try {
      for (let batch = 0; batch < 6; batch += 1) {
        story.change(6);
        await world.scheduler.settle(world.disk.alive(story.engine.whenDurable(story.engine.openBatch)));
        durable = new Map(story.model);
        if (batch === 2) await world.scheduler.settle(world.disk.alive(story.engine.flush()));
      }
      isOver = true;
      assert.ok(operation > 30 && story.patches > 10, `${operation} operations, ${story.patches} patches`);
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) throw error;
    }
    world.restart(UNSYNCED_DATA_LOSS_MODES[operation % UNSYNCED_DATA_LOSS_MODES.length] ?? 'dropped');
    const versions = versionsOf(world);
    const stored = (await story.open()).stored();
    assert.ok(isDeepStrictEqual(stored, durable) || isDeepStrictEqual(stored, story.model), `operation ${operation}`);
    if ([...stored.values()].some((record) => record !== undefined)) assert.equal(versions[0], 3);
    if (story.engine.recovery.tables > 0) assert.equal(versions[1], 3);
  }
});

test('a directory keeps format version 2 until its first collection is written, then uses version 3', async () => {
  const story = await new PatchScenario(4).open();
  const { world } = story;
  put(story.engine, keyOf('string'), recordOf(1, 'value'));
  await world.scheduler.settle(story.engine.flush());
  await world.scheduler.settle(story.engine.close());
  assert.deepEqual(versionsOf(world), [2, 2]);
  world.restart('dropped');
  await story.open();
  story.change(1);
  await world.scheduler.runFor(100);
  assert.deepEqual(versionsOf(world), [3, 3]);
  const { path } = await world.scheduler.settle(story.engine.checkpoint('copy'));
  assert.deepEqual(versionsOf(world, path), [3, 3]);
  await world.scheduler.settle(story.engine.flush());
  await world.scheduler.settle(story.engine.close());
  world.restart('dropped');
  await story.open();
  assert.deepEqual(versionsOf(world), [3, 3]);
});

test('the first collection write is refused if the disk has no space for a log segment in the new format', async () => {
  const story = await new PatchScenario(5).open({ aheadBytes: 2000 });
  const { engine, world } = story;
  put(engine, keyOf('string'), recordOf(1, 'value'));
  engine.commitNow();
  world.disk.capacityBytes = world.disk.usedBytes();
  story.changeKey('key 0');
  engine.commitNow();
  assert.match(story.events.lines.at(-1) as string, /^refused/);
  assert.equal(readRecord(engine, keyOf('key 0')), undefined);
});

test('if a delta update of a key is corrupt, salvage restores the prior value and skips later deltas', async () => {
  const story = await new PatchScenario(7).open({ segmentBytes: 1 << 20 });
  const { engine, world } = story;
  const ends: number[] = [];
  const versions = Array.from({ length: 6 }, () => {
    story.changeKey('key 0');
    engine.commitNow();
    ends.push(engine.log.end.endBytes);
    return story.model.get('key 0');
  });
  assert.equal(story.patches, 5);
  world.disk.flipBit(logSegmentFileName(engine.log.end.number), (ends[2] as number) + 40, 0);
  world.restart('kept');
  await assert.rejects(story.open(), /damaged/);
  await story.open({ salvage: true });
  assert.deepEqual(story.stored().get('key 0'), versions[2]);
});

test('a data directory from release 0.2 with delta records in its log passes fsck and opens', async () => {
  const world = worldFromFixture('patches');
  assert.deepEqual(fsckDirectory(world.disk, new SimCompressor()).errors, []);
  const { whole, parts, malformed, entries } = inspectLog(world.disk, 2, { entries: 4 });
  assert.deepEqual([whole, parts, malformed], [2, 2, []]);
  assert.deepEqual(
    entries.map(({ kind }) => kind),
    ['whole', 'whole', 'patch', 'patch'],
  );
  const engine = await world.open();
  const value = Uint8Array.from('jello!', (letter) => letter.charCodeAt(0));
  const dot = { actor: 1, stamp: 0x75cd78800005 };
  assert.deepEqual(structuredClone(readRecord(engine, keyOf('head'))), {
    vector: [{ actor: 1, since: 0x75cd78800001, upto: dot.stamp }],
    siblings: [{ dot, type: 2, firstStamp: 0x75cd78800004, value }],
  });
  assert.deepEqual(structuredClone(readRecord(engine, keyOf('page'))), {
    vector: [{ actor: 1, since: dot.stamp, upto: dot.stamp }],
    siblings: [{ dot, type: 6, value }],
  });
});
