/** Tests that partition leaders move to the node that receives the client traffic, without disrupting clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gathering } from '@torc/cluster/balancing/gathering';
import { assertRead, leadsOf, startRing, underLoad } from './ring.ts';

test('leadership moves to the only node with clients, and spreads again when others get clients', async (t) => {
  // Count each command as a hundred. Simulating the real load would take a minute.
  const { review, served } = Object.getOwnPropertyDescriptors(Gathering.prototype);
  t.mock.method(Gathering.prototype, 'served', function (this: Gathering, node: number, commands: number) {
    served.value?.call(this, node, 100 * commands);
  });
  t.mock.method(Gathering.prototype, 'review', function (this: Gathering, ...args: Parameters<Gathering['review']>) {
    const [nowMs, { own, forwarded }, leadsAny] = args;
    review.value?.call(this, nowMs, { own: 100 * own, forwarded: 100 * forwarded }, leadsAny);
  });
  const story = await startRing('gather', { partitionBits: 3 });
  const spread = leadsOf(story).join();
  const gather = async (): Promise<void> => {
    await story.until(() => leadsOf(story).join() === '0,8,0', 5000);
    await story.world.pass(11_000);
    assert.deepEqual(leadsOf(story), [0, 8, 0], 'they do not return to the preferred replicas meanwhile');
    for (const id of ['a1', 'a2', 'a3']) assert.equal(story.node(id).router.gatheredAt, story.sim('a2').actor);
  };
  assert.ok((await underLoad(story, ['a2'], gather, 8)) < 100, 'no command waits as long as for an election');
  await underLoad(story, ['a1', 'a3'], () => story.until(() => leadsOf(story).join() === spread, 2500));
  await story.until(() => ['a1', 'a2', 'a3'].every((id) => story.node(id).router.gatheredAt === undefined), 12_000);
  await assertRead(story, 'a1', 'a');
});
