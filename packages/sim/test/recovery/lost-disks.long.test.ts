/**
 * Tests that a node with an empty disk, or an outdated copy of its disk, does not vote until a leader has rebuilt it.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DiskImage } from '../../src/disk/disk.ts';
import { type Story, valuesOf } from '../cluster/story.ts';
import {
  assertHeld,
  assertRead,
  isCaughtUp,
  KEYS,
  replaceDisks,
  restart,
  start,
  startRing,
  underLoad,
  writeAll,
} from './ring.ts';

function numbersAt(story: Story, id: string): number[] {
  return story.node(id).ring.topology.classes.flatMap(({ placements }) => placements.map(({ number }) => number));
}

/** Makes a1 the only topology voter, so that a disk can be cleared while its data partitions have no majority. */
const ONE_VOTER = { voters: 1 };

/** Crashes a1, and writes the value `b` to a2 and a3 only. Returns a copy of a3's disk from before that write. */
async function writeWithoutA1(story: Story): Promise<DiskImage> {
  const copy = story.sim('a3').copyDisk();
  await restart(story, 'a3');
  story.sim('a1').crash('process');
  await writeAll(story, 'a2', 'b');
  return copy;
}

test('a lost disk is rebuilt with one increment of the placement numbers, and no request fails', async () => {
  const story = await startRing('lost');
  const before = numbersAt(story, 'a1');
  story.sim('a3').loseDisk();
  await story.world.pass(500);
  await underLoad(story, ['a1', 'a2'], async () => {
    await start(story, 'a3');
    await story.until(() => story.node('a2').ring.isRebuildingAnywhere);
    await story.until(() => isCaughtUp(story));
  });
  assertHeld(story, 'a3', 'a');
  assert.deepEqual(
    numbersAt(story, 'a1'),
    before.map((number) => number + 1),
  );
  assert.equal(story.node('a3').leaders.counts.catchUps.get('complete'), 4);
});

test('a node with an empty disk never reports an existing key as absent while it is rebuilt', async () => {
  const story = await startRing('absent');
  await replaceDisks(story, 'a3');
  for (let n = 0; !isCaughtUp(story); n += 1) {
    assert.deepEqual(valuesOf(await story.read('a3', KEYS[n % KEYS.length] as string, 'one')), ['a']);
    await story.world.pass(5);
  }
});

for (const how of ['lost', 'an old copy']) {
  test(`a node whose disk is ${how} does not vote for a replica that missed a write`, async () => {
    const story = await startRing(how, ONE_VOTER);
    const copy = await writeWithoutA1(story);
    story.sim('a2').crash('process');
    if (how === 'lost') story.sim('a3').loseDisk();
    else story.sim('a3').restoreDisk(copy);
    await start(story, 'a1', 'a3');
    await story.until(() => story.node('a3').recoveryStatus.isCleared);
    assert.equal((await story.read('a1', 'key-0', 'strict')).outcome, 'rejected');
    await start(story, 'a2');
    await story.until(() => isCaughtUp(story));
    for (const id of ['a1', 'a2', 'a3']) assertHeld(story, id, 'b');
  });
}

test('a node that starts isolated on an outdated disk is detected before it votes', async () => {
  const story = await startRing('late', ONE_VOTER);
  const copy = await writeWithoutA1(story);
  story.sim('a2').crash('process');
  story.sim('a3').restoreDisk(copy);
  const cut = story.cutOff('a3');
  await start(story, 'a1', 'a3');
  await story.until(() => story.node('a3').leaders.hasCopy(0));
  cut.heal();
  await story.until(() => story.node('a3').recoveryStatus.isCleared);
  assert.equal(story.node('a3').leaders.hasCopy(0), false);
  assert.equal((await story.read('a1', 'key-0', 'strict')).outcome, 'rejected');
  await start(story, 'a2');
  await story.until(() => isCaughtUp(story));
  await assertRead(story, 'a3', 'b');
});

test('a node with an outdated disk stays untrusted after a crash at any step of discarding its state', async () => {
  const story = await startRing('half-way', { ...ONE_VOTER, partitionBits: 0 });
  const copy = await writeWithoutA1(story);
  story.sim('a2').crash('process');
  await start(story, 'a1');
  const node = story.sim('a3');
  let step = 0;
  for (let hasCrashed = true; hasCrashed; step += 1) {
    node.restoreDisk(copy);
    await start(story, 'a3');
    node.disk.armCrash({ operation: node.disk.operations + 1 + step, moment: 'during' });
    await story.until(() => node.member?.recoveryStatus.isCleared !== false);
    hasCrashed = node.member === undefined;
    node.crash('random');
    await start(story, 'a3');
    await story.until(() => node.member?.leaders.overview.leaderless === 1);
    assert.equal(node.member?.leaders.hasCopy(0), false, `step ${step}`);
  }
  assert.ok(step > 5);
});

test('deleted keys stay deleted when a node restarts on a disk image from before the delete', async () => {
  const story = await startRing('deleted');
  const copy = story.sim('a3').copyDisk();
  await restart(story, 'a3');
  await writeAll(story, 'a1', undefined);
  story.sim('a3').restoreDisk(copy);
  await start(story, 'a3');
  await story.until(() => isCaughtUp(story));
  for (const key of KEYS) assert.deepEqual(story.held('a3', key), []);
});

test('a restart without data loss does not change the topology', async () => {
  const story = await startRing('nothing');
  const { epoch } = story.node('a1').ring;
  for (const how of ['process', 'random', 'dropped'] as const) {
    story.sim('a3').crash(how);
    await start(story, 'a3');
    await story.until(() => isCaughtUp(story));
  }
  assert.equal(story.node('a1').ring.epoch, epoch);
});

test('replacing every disk in turn loses no data, and the rebuilt nodes can lead', async () => {
  const story = await startRing('replaced');
  for (const id of ['a3', 'a2', 'a3', 'a1']) {
    await restart(story, id);
    await replaceDisks(story, id);
    await story.until(() => isCaughtUp(story));
    assertHeld(story, id, 'a');
  }
  story.sim('a2').crash('process');
  await assertRead(story, 'a1', 'a');
});

test('a node with a lost disk waits for a majority of voters without repeatedly writing files', async (t) => {
  const story = await startRing('no majority', { partitionBits: 0 });
  story.sim('a1').crash('process');
  await replaceDisks(story, 'a3');
  const created = t.mock.method(story.sim('a3').disk, 'create');
  await story.world.pass(30_000);
  assert.equal(story.node('a3').recoveryStatus.state, 'suspect');
  assert.ok(created.mock.callCount() <= 6, `${created.mock.callCount()} files`);
  await start(story, 'a1');
  await story.until(() => isCaughtUp(story));
  await restart(story, 'a3');
  assert.equal(story.node('a3').recoveryStatus.doubts, 0);
});

for (const [beforeHours, afterHours] of [
  [2, 0],
  [0, -2],
] as const) {
  test(`a write after a lost disk wins, with clocks off by ${beforeHours} and then ${afterHours} hours`, async () => {
    const story = await startRing('stamps');
    story.sim('a3').clock.jumpWall(beforeHours * 3_600_000);
    await writeAll(story, 'a3', 'old');
    story.sim('a3').clock.jumpWall((afterHours - beforeHours) * 3_600_000);
    await replaceDisks(story, 'a3');
    await writeAll(story, 'a3', 'new');
    await story.until(() => isCaughtUp(story));
    assertHeld(story, 'a3', 'new');
  });
}

test('a node with a lost disk is not rebuilt without a majority of the voters', async () => {
  const story = await startRing('minority', { nodes: 5 });
  const { epoch } = story.node('a1').ring;
  const cut = story.cutOff('a1', 'a2');
  await replaceDisks(story, 'a2');
  await story.world.pass(5000);
  assert.deepEqual([story.node('a1').ring.epoch, story.node('a2').recoveryStatus.state], [epoch, 'suspect']);
  cut.heal();
  await story.until(() => isCaughtUp(story));
  assertHeld(story, 'a2', 'a');
});
