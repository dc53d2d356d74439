/** A ring is upgraded node by node from a release whose first voter, a1, changes the topology alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VOTES } from '@torc/base/ports/transport';
import { isAgreed } from '@torc/cluster/topology/topology';
import type { Story } from '../cluster/story.ts';
import { assertHeld, assertRead, isLevel, replaceDisks, restart, start, startRing } from './ring.ts';

const EARLIER = { hasFixedAuthority: true, lacks: [VOTES] };
const FIVE = ['a1', 'a2', 'a3', 'a4', 'a5'];

async function upgrade(story: Story, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) {
    story.sim(id).lacks = [];
    story.sim(id).crash('process');
    await start(story, id);
  }
}

function agreeing({ world }: Story): string[] {
  return world.members
    .filter(({ member }) => member !== undefined && isAgreed(member.ring.topology))
    .map(({ id }) => id);
}

function numbersAt(story: Story, id: string): number[] {
  return story.node(id).ring.topology.classes.flatMap(({ placements }) => placements.map(({ number }) => number));
}

test('the authority rebuilds disks until the last member is upgraded, and then hands over', async () => {
  const story = await startRing('upgrade', EARLIER);
  for (const id of ['a2', 'a1']) {
    await upgrade(story, id);
    await story.until(() => isLevel(story));
    await replaceDisks(story, id);
    await story.until(() => isLevel(story));
    assertHeld(story, id, 'a');
  }
  await story.world.pass(3000);
  assert.deepEqual(agreeing(story), []);
  const numbers = numbersAt(story, 'a1');
  await upgrade(story, 'a3');
  await story.until(() => agreeing(story).length === 3);
  assert.deepEqual(numbersAt(story, 'a3'), numbers, 'no partition needs an election for it');
  assert.deepEqual(
    story.node('a3').ring.topology.history?.map(({ by, text }) => [by, text]),
    [['a1', 'the voters take over']],
  );
  await replaceDisks(story, 'a1');
  await story.until(() => isLevel(story));
  await assertRead(story, 'a1', 'a');
});

test('upgraded voters make no document while the earlier authority is down', async () => {
  const story = await startRing('authority down', { ...EARLIER, nodes: 5, copies: 5 });
  const { epoch } = story.node('a2').ring;
  story.sim('a1').crash('process');
  await upgrade(story, 'a2', 'a3', 'a4', 'a5');
  await replaceDisks(story, 'a5');
  await story.world.pass(5000);
  assert.deepEqual([story.node('a2').ring.epoch, story.node('a5').recoveryStatus.state], [epoch, 'suspect']);
  await upgrade(story, 'a1');
  await story.until(() => isLevel(story) && agreeing(story).length === 5);
  assertHeld(story, 'a5', 'a');
});

test('an operator replaces an earlier authority that is gone for good', async () => {
  const story = await startRing('authority gone', EARLIER);
  story.sim('a1').crash('process');
  await upgrade(story, 'a2', 'a3');
  await story.until(() => ['a2', 'a3'].every((id) => story.node(id).recoveryStatus.state === 'sound'));
  assert.equal(await story.world.settle(story.node('a2').changes.recover([1])), true);
  await story.until(() => agreeing(story).length === 2);
  assert.deepEqual(story.node('a3').ring.topology.voters, [2]);
  await assertRead(story, 'a3', 'a');
});

test('an authority that lost its disk waits for the one member that heard of its hand-over', async () => {
  const story = await startRing('half handed over', { ...EARLIER, nodes: 5, copies: 5 });
  const { epoch } = story.node('a1').ring;
  await upgrade(story, 'a1', 'a2', 'a3', 'a4');
  await restart(story, 'a1');
  let cut: { heal(): void } | undefined;
  story.node('a1').ring.onChange(() => void (cut ??= story.cutOff('a1', 'a2')));
  await upgrade(story, 'a5');
  await story.until(() => agreeing(story).length === 2);
  for (const id of FIVE) story.sim(id).crash('process');
  cut?.heal();
  await start(story, 'a3', 'a4', 'a5');
  await replaceDisks(story, 'a1');
  await story.world.pass(5000);
  assert.deepEqual([story.node('a1').ring.epoch, story.node('a1').recoveryStatus.state], [epoch, 'suspect']);
  await start(story, 'a2');
  await story.until(() => isLevel(story));
  assert.deepEqual(agreeing(story), FIVE);
});

test('an authority that lost its disk gives no number again that only its disk had', async () => {
  const story = await startRing('twice', EARLIER);
  const { epoch } = story.node('a1').ring;
  let cut: { heal(): void } | undefined;
  story.node('a1').ring.onChange(() => void (cut ??= story.cutOff('a1')));
  await replaceDisks(story, 'a2');
  await story.until(() => story.node('a1').ring.epoch > epoch);
  const given = numbersAt(story, 'a1');
  for (const id of ['a1', 'a2', 'a3']) story.sim(id).crash('process');
  cut?.heal();
  await start(story, 'a2', 'a3');
  await replaceDisks(story, 'a1');
  await story.until(() => story.node('a1').recoveryStatus.isCleared);
  assert.ok(numbersAt(story, 'a1').every((number, at) => number > (given[at] as number)));
});
