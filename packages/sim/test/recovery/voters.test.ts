/**
 * Tests clusters whose voters (the members that decide topology changes) are down, lose their disks, or never return.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEAP } from '@torc/cluster/agreement/proposer';
import { changeMember } from '@torc/cluster/topology/edits';
import type { Story } from '../cluster/story.ts';
import { assertHeld, assertRead, isCaughtUp, replaceDisks, start, startRing } from './ring.ts';

function reweigh(story: Story, at: string, weight: number): Promise<boolean> {
  const deadlineMs = story.sim(at).clock.monotonicMs() + 5000;
  return story.world.settle(story.node(at).changes.propose((now) => changeMember(now, 1, { weight }), deadlineMs));
}

function lastChange(story: Story, at: string): string {
  const { by, text } = story.node(at).ring.topology.history?.at(-1) ?? {};
  return `${by}: ${text}`;
}

function isRebuilt(story: Story, id: string): boolean {
  const { recoveryStatus, ring } = story.node(id);
  return recoveryStatus.isCleared && !ring.isRebuildingAnywhere;
}

for (const nodes of [4, 5]) {
  test(`a lost disk is rebuilt while the first voter is down, in a ring of ${nodes} members`, async () => {
    const story = await startRing('former authority', { nodes, copies: nodes === 4 ? 4 : 5 });
    const lost = `a${nodes}`;
    story.sim('a1').crash('process');
    await replaceDisks(story, lost);
    await story.until(() => story.node(lost).recoveryStatus.isCleared);
    assert.equal(lastChange(story, lost), `a2: ${lost} rebuilds 4 replicas; 4 new placement numbers`);
    assert.deepEqual(
      ['a2', 'a3'].map((id) => story.node(id).changes.isLeading),
      [true, false],
    );
    // With four replicas, the two remaining ones are not a majority, so a1 has to be started.
    if (nodes === 4) await start(story, 'a1');
    await story.until(() => isRebuilt(story, lost));
    assertHeld(story, lost, 'a');
  });
}

test('an idle ring and an empty topology change write no cluster state file', async (t) => {
  const story = await startRing('idle');
  const created = story.world.members.map(({ disk }) => t.mock.method(disk, 'create'));
  await story.world.pass(10_000);
  assert.equal(await story.world.settle(story.node('a2').changes.propose(() => undefined, Infinity)), true);
  const paths = created.flatMap(({ mock }) => mock.calls.map((call) => call.arguments[0]));
  assert.deepEqual(
    paths.filter((path) => path.startsWith('cluster/')),
    [],
  );
});

test('a voter that lost its disk cannot form a majority with a voter that missed a change', async () => {
  const story = await startRing('missed');
  story.sim('a1').crash('process');
  assert.equal(await reweigh(story, 'a2', 7), true);
  story.sim('a2').crash('process');
  await replaceDisks(story, 'a3');
  await start(story, 'a1');
  await story.world.pass(5000);
  assert.equal(await reweigh(story, 'a1', 8), false);
  assert.equal(story.node('a3').recoveryStatus.state, 'suspect');
  await start(story, 'a2');
  await story.until(() => isCaughtUp(story));
  assert.equal(story.node('a3').ring.member(1)?.weight, 7);
});

test('a proposal that a majority accepted survives a crash of its proposer and of all voters', async (t) => {
  const story = await startRing('open');
  const { ring } = story.node('a1');
  t.mock.method(ring, 'adopt', ({ epoch }: { epoch: number }) => Promise.resolve(epoch <= ring.epoch));
  assert.equal(await reweigh(story, 'a1', 7), false);
  await story.world.pass(100);
  assert.equal(story.node('a2').ring.epoch, ring.epoch, 'nobody uses it');
  for (const member of story.world.members) member.crash('dropped');
  await start(story, 'a2', 'a3');
  await story.until(() => story.node('a2').changes.isLeading && story.node('a3').recoveryStatus.state === 'sound');
  assert.equal(await reweigh(story, 'a2', 8), true);
  const texts = story.node('a2').ring.topology.history?.map(({ by, text }) => `${by}: ${text}`);
  assert.deepEqual(texts, ['a1: a1 has weight 7', 'a2: a1 has weight 8']);
});

test('a sole voter that loses its disk does not reuse the epochs that only it knew', async () => {
  const story = await startRing('only voter', { nodes: 2, copies: 2 });
  const { epoch } = story.node('a1').ring;
  story.sim('a2').crash('process');
  for (const weight of [7, 8, 9]) assert.equal(await reweigh(story, 'a1', weight), true);
  await replaceDisks(story, 'a1');
  await start(story, 'a2');
  await story.until(() => isCaughtUp(story));
  assert.ok(story.node('a2').ring.epoch > epoch + LEAP);
  assert.match(story.node('a2').ring.topology.history?.[0]?.text ?? '', /^most voters lost their disks; a1 rebuilds/);
  await assertRead(story, 'a1', 'a');
});

test('after most voters lose their disks, topology changes wait until every member is up', async () => {
  const story = await startRing('most lost', { nodes: 4, copies: 4 });
  assert.equal(await reweigh(story, 'a1', 7), true);
  story.sim('a4').crash('process');
  await replaceDisks(story, 'a1', 'a2');
  await story.world.pass(5000);
  assert.equal(story.node('a1').recoveryStatus.state, 'suspect');
  await start(story, 'a4');
  await story.until(() => ['a1', 'a2'].every((id) => story.node(id).recoveryStatus.isCleared));
  assert.equal(story.node('a1').ring.member(1)?.weight, 7);
});

test('an operator can replace lost voters only if a majority of them is down', async () => {
  const story = await startRing('gone', { nodes: 6 });
  const { world } = story;
  const { changes } = story.node('a6');
  for (const id of ['a1', 'a2']) story.sim(id).crash('process');
  assert.equal((await world.settle(changes.plan()))?.verdict, 'needless');
  assert.equal(await world.settle(changes.recover([1, 2])), false);
  story.sim('a3').crash('process');
  assert.equal(await reweigh(story, 'a4', 7), false);
  const { verdict, silent, voters } = (await world.settle(changes.plan())) ?? {};
  assert.deepEqual([verdict, silent, voters], ['possible', [1, 2, 3], [4, 5, 6]]);
  assert.equal(await world.settle(changes.recover([1, 2])), false, 'the operator agreed to another loss');
  assert.equal(await world.settle(changes.recover([1, 2, 3])), true);
  assert.match(lastChange(story, 'a6'), /^a6: an operator replaced lost voters; voters: a4, a5, a6/);
  await story.until(() => story.node('a4').changes.isLeading && story.node('a4').ring.epoch > LEAP);
  assert.equal(await reweigh(story, 'a4', 8), true);
  await start(story, 'a1', 'a2', 'a3');
  await story.until(() => isCaughtUp(story) && story.node('a1').ring.member(1)?.weight === 8);
  await assertRead(story, 'a1', 'a');
});
