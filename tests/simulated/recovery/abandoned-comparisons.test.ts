/** Comparisons for a catch-up that is interrupted. Their time slices are withheld, so that they cannot finish early. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { DigestReader } from '@torc/ring/anti-entropy/digests';
import { BackgroundWorkPacer } from '@torc/node/pacing/background-work-pacer';
import { SimRing } from '@torc/testkit/sim-ring';
import { flushAndCompactAllMembers } from '@torc/sim/cluster/convergence';
import { isCaughtUp } from './ring.ts';

/** Returns a ring in which `n3` has returned, after the others have forgotten the keys that it missed. */
async function ringDuringComparison(t: TestContext) {
  const ring = await SimRing.start({
    unsharded: [],
    partitionBits: 0,
    partitionsPerMember: 0,
    always: ['trees-for-small-copies'],
  });
  await ring.pipeline('n1')('SET key old');
  await ring.stopNode('n3');
  await ring.pipeline('n1')('SET key new');
  await ring.world.pass(500);
  await flushAndCompactAllMembers(ring.world);
  for (const id of ['n1', 'n2']) ring.sim(id).crash('process');
  for (const id of ['n1', 'n2']) await ring.startNode(id);
  await ring.world.pass(3000);
  const withheld: (() => void)[] = [];
  const withhold = () => new Promise<void>((resolve) => void withheld.push(resolve));
  const slice = t.mock.method(BackgroundWorkPacer.prototype, 'slice', withhold);
  const tree = t.mock.method(DigestReader.prototype, 'tree');
  await ring.startNode('n3');
  await ring.world.pass(3000);

  /** Returns whether each tree was completed, in the order of their starts. A comparison has two trees. */
  const finish = async (): Promise<boolean[]> => {
    await ring.world.pass(3000);
    slice.mock.restore();
    for (const resolve of withheld) resolve();
    await ring.world.until(() => isCaughtUp(ring));
    assert.deepEqual(ring.storedValues('n3', 'key'), ['new']);
    return ring.world.settle(Promise.all(tree.mock.calls.map(async ({ result }) => (await result) !== undefined)));
  };
  return { ring, leader: ring.leader('key') as string, finish };
}

test('a comparison continues while clients write', async (t) => {
  const { ring, leader, finish } = await ringDuringComparison(t);
  assert.deepEqual(await ring.pipeline(leader)('SET other 1'), ['OK']);
  assert.deepEqual(await finish(), [true, true]);
});

test('after a reconnection, both sides cancel the earlier comparison', async (t) => {
  const { ring, leader, finish } = await ringDuringComparison(t);
  ring.world.network.reset([leader], ['n3']);
  assert.deepEqual(await finish(), [false, false, true, true]);
});

test('after a restart of the leader, the follower cancels the comparison of the earlier term', async (t) => {
  const { ring, leader, finish } = await ringDuringComparison(t);
  await ring.stopNode(leader);
  await ring.startNode(leader);
  const completed = await finish();
  assert.deepEqual([completed.slice(0, 2), completed.slice(-2)].flat(), [false, false, true, true]);
});
