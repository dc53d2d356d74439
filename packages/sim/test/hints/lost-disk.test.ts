/** Tests hinted handoff when a replica has lost its disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isWhole, unhealed } from '../../src/cluster/healed.ts';
import { nodesOf, Story, valuesOf } from '../cluster/story.ts';

test('a write at local_quorum survives one lost disk, and is readable once its other holder is back', async () => {
  const story = await Story.start({
    seed: 'local fill',
    members: [...nodesOf('a', 3), ...nodesOf('b', 3)],
    copies: 6,
    copiesByDc: ['a', 'b'].map((dc) => ({ dc, copies: 3 })),
  });
  const { world } = story;
  await story.until(() => unhealed(world, []).length === 0);
  const cut = story.cutOff('b1', 'b2', 'b3');
  story.sim('b3').crash('process');
  await world.pass(1500);
  assert.equal((await story.write('b1', 'k', 'v', 'local_quorum')).outcome, 'applied');
  // One holder of the hint is down, the other loses its disk, and all nodes that missed the write are back.
  story.sim('b1').crash('process');
  story.sim('b2').loseDisk();
  cut.heal();
  await world.settle(Promise.all([story.sim('b2').start(), story.sim('b3').start()]));
  await story.until(() => isWhole(story.node('b2')));
  // A documented limitation: the leader restores a lost disk's records, but not its hints.
  assert.deepEqual(valuesOf(await story.read('b2', 'k', 'local_quorum')), []);
  await world.settle(story.sim('b1').start());
  await story.until(() => unhealed(world, []).length === 0);
  assert.deepEqual(valuesOf(await story.read('b2', 'k', 'local_quorum')), ['v']);
});

for (const [name, aheadMs, restarts] of [
  ['a clock thirty seconds ahead', 30_000, 0],
  ['a clock two hours ahead', 7_200_000, 0],
  ['fifteen recent restarts', 0, 15],
] as const) {
  test(`a hint supersedes an older write that its replicas lack, from a node with ${name}`, async () => {
    const story = await Story.start({ seed: 'stamps', members: nodesOf('a', 3), copies: 3 });
    const { world } = story;
    const ahead = story.sim('a1');
    ahead.clock.jumpWall(aheadMs);
    for (let n = 0; n < restarts; n += 1) {
      ahead.crash('process');
      await world.settle(ahead.start());
      assert.equal((await story.write('a1', 'other', 'v', 'one')).outcome, 'applied');
    }
    await story.until(() => unhealed(world, []).length === 0);
    story.sim('a2').crash('process');
    await world.pass(1500);
    assert.equal((await story.write('a1', 'k', 'old', 'strict')).outcome, 'applied');
    story.sim('a3').loseDisk();
    // Cut this link, so that a2 can learn the old write's timestamp only through a3, which has lost its disk.
    world.network.cut([ahead.host], [story.sim('a2').host], 'stall');
    await world.settle(Promise.all([story.sim('a2').start(), story.sim('a3').start()]));
    await story.until(() => story.node('a2').ring.isRebuildingAnywhere);
    story.cutOff('a1');
    await world.pass(1200);
    assert.deepEqual([story.held('a2', 'k'), story.held('a3', 'k')], [[], []], 'the story wants both without it');
    assert.equal((await story.write('a2', 'k', 'new', 'quorum', { form: 'torc' })).isWeak, true);
    world.network.heal();
    await story.until(() => unhealed(world, []).length === 0);
    assert.deepEqual(valuesOf(await story.read('a1', 'k', 'strict')), ['new']);
  });
}
