/** Tests the delivery of a backlog of hints to a leader that needs many resend timeouts to merge it. */
import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { SimRing } from '@torc/testkit/sim-ring';

const COUNT = 200;

/** Makes a follower hold hints, which it starts to deliver when time next advances. */
async function createBacklog(t: TestContext) {
  const ring = await SimRing.start({
    partitionBits: 0,
    partitionsPerMember: 0,
    hasFixedLatency: true,
    levels: SLOPPY_LEVELS,
  });
  const leader = ring.sim(ring.leader('k') ?? '');
  const [follower = '', other = ''] = ring.replicas('k').filter((id) => id !== leader.id);
  const hintsAt = (id: string) => ring.node(id).leaders.leadership?.hints ?? assert.fail();
  const holder = hintsAt(follower);
  const deliver = t.mock.method(holder, 'deliver', () => {});
  await ring.pipeline(follower)('TORC.LEVEL WRITE one', ...Array.from({ length: COUNT }, (_, n) => `SET k ${n}`));
  deliver.mock.restore();
  const { store } = leader.running.leaders;
  const mergeNow = store.merge.bind(store);
  const merge = t.mock.method(store, 'merge', (...args: Parameters<typeof mergeNow>) => {
    leader.clock.compute(12);
    return mergeNow(...args);
  });
  const [partition = 0] = holder.partitions;
  return { world: ring.world, holder, otherHolder: hintsAt(other), receiver: hintsAt(leader.id), merge, partition };
}

it('a holder does not resend its whole window after each timeout', async (t) => {
  const { world, holder, receiver } = await createBacklog(t);
  const { mock } = t.mock.method(receiver, 'onMessage');
  await world.until(() => holder.isEmpty);
  const sentCount = mock.calls.flatMap((call) => call.arguments[1].give).length;
  assert.ok(sentCount <= 4 * COUNT, `${sentCount} hints were sent`);
});

it('the copies of an outdated hint are merged once', async (t) => {
  const { world, holder, otherHolder, merge, partition } = await createBacklog(t);
  // The newest hint arrives first, so the others change nothing.
  for (const hint of holder.of(partition).toReversed()) otherHolder.keep(hint);
  await world.until(() => holder.isEmpty && otherHolder.isEmpty);
  assert.ok(merge.mock.callCount() <= 1.25 * COUNT, `${merge.mock.callCount()} merges`);
});

it('a hint whose key had to be loaded does not wait for the whole backlog', async (t) => {
  const { world, holder, merge, partition } = await createBacklog(t);
  const oldest = holder.oldestSerialOf(partition) ?? assert.fail();
  merge.mock.mockImplementationOnce(() => 'loading');
  await world.until(() => holder.areDelivered(partition, oldest));
  assert.ok(merge.mock.callCount() <= COUNT / 2, `${merge.mock.callCount()} merges came first`);
});
