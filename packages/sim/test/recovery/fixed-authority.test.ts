/**
 * Tests clusters in which one node, the authority (a1), decides topology changes alone until it hands over to the
 * voters.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { isAgreed } from '@torc/cluster/topology/topology';
import { TopologyMaker } from '@torc/node/membership/topology-maker';
import type { Story } from '../cluster/story.ts';
import { assertHeld, assertRead, isCaughtUp, replaceDisks, restart, start, startRing } from './ring.ts';

const FIVE = ['a1', 'a2', 'a3', 'a4', 'a5'];

/** Starts a cluster in which a1 keeps sole control of the topology until `allowHandOver` is called. */
async function ringWithAuthority(
  t: TestContext,
  seed: string,
  nodes = 3,
): Promise<{ story: Story; allowHandOver: () => void }> {
  const { mock } = t.mock.method(TopologyMaker.prototype, 'round', () => {});
  const story = await startRing(seed, { hasFixedAuthority: true, nodes, copies: nodes });
  return { story, allowHandOver: () => mock.restore() };
}

function agreeing({ world }: Story): string[] {
  return world.members
    .filter(({ member }) => member !== undefined && isAgreed(member.ring.topology))
    .map(({ id }) => id);
}

function numbersAt(story: Story, id: string): number[] {
  return story.node(id).ring.topology.classes.flatMap(({ placements }) => placements.map(({ number }) => number));
}

test('the fixed authority lets lost disks be rebuilt, and later hands the topology to the voters', async (t) => {
  const { story, allowHandOver } = await ringWithAuthority(t, 'upgrade');
  for (const id of ['a2', 'a1']) {
    await restart(story, id);
    await story.until(() => isCaughtUp(story));
    await replaceDisks(story, id);
    await story.until(() => isCaughtUp(story));
    assertHeld(story, id, 'a');
  }
  await story.world.pass(3000);
  assert.deepEqual(agreeing(story), []);
  const numbers = numbersAt(story, 'a1');
  allowHandOver();
  await story.until(() => agreeing(story).length === 3);
  assert.deepEqual(numbersAt(story, 'a3'), numbers, 'no partition needs an election for it');
  assert.deepEqual(
    story.node('a3').ring.topology.history?.map(({ by, text }) => [by, text]),
    [['a1', 'the voters take over']],
  );
  await replaceDisks(story, 'a1');
  await story.until(() => isCaughtUp(story));
  await assertRead(story, 'a1', 'a');
});

test('the voters do not change the topology while the fixed authority is down', async (t) => {
  const { story, allowHandOver } = await ringWithAuthority(t, 'authority down', 5);
  const { epoch } = story.node('a2').ring;
  story.sim('a1').crash('process');
  allowHandOver();
  await replaceDisks(story, 'a5');
  await story.world.pass(5000);
  assert.deepEqual([story.node('a2').ring.epoch, story.node('a5').recoveryStatus.state], [epoch, 'suspect']);
  await start(story, 'a1');
  await story.until(() => isCaughtUp(story) && agreeing(story).length === 5);
  assertHeld(story, 'a5', 'a');
});

test('an operator can replace a fixed authority that is permanently down', async (t) => {
  const { story, allowHandOver } = await ringWithAuthority(t, 'authority gone');
  story.sim('a1').crash('process');
  allowHandOver();
  await story.until(() => ['a2', 'a3'].every((id) => story.node(id).recoveryStatus.state === 'sound'));
  assert.equal(await story.world.settle(story.node('a2').changes.recover([1])), true);
  await story.until(() => agreeing(story).length === 2);
  assert.deepEqual(story.node('a3').ring.topology.voters, [2]);
  await assertRead(story, 'a3', 'a');
});

test('a fixed authority that lost its disk waits for the only member that knows of its hand-over', async (t) => {
  const { story, allowHandOver } = await ringWithAuthority(t, 'half handed over', 5);
  const { epoch } = story.node('a1').ring;
  let cut: { heal(): void } | undefined;
  story.node('a1').ring.onChange(() => void (cut ??= story.cutOff('a1', 'a2')));
  allowHandOver();
  await story.until(() => agreeing(story).length === 2);
  for (const id of FIVE) story.sim(id).crash('process');
  cut?.heal();
  await start(story, 'a3', 'a4', 'a5');
  await replaceDisks(story, 'a1');
  await story.world.pass(5000);
  assert.deepEqual([story.node('a1').ring.epoch, story.node('a1').recoveryStatus.state], [epoch, 'suspect']);
  await start(story, 'a2');
  await story.until(() => isCaughtUp(story));
  assert.deepEqual(agreeing(story), FIVE);
});

test('a fixed authority that lost its disk does not reuse placement numbers that only it knew', async (t) => {
  const { story } = await ringWithAuthority(t, 'twice');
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
