/** Tests that partition leaders move to the node that receives the client traffic, without disrupting clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderColocation } from '@torc/cluster/balancing/leader-colocation';
import { nodesInDc } from '@torc/testkit/sim-ring';
import { assertAllKeysRead, leaderCounts, startRing, underLoad } from '../recovery/ring.ts';

test('leadership moves to the only node with clients, and spreads again when others get clients', async (t) => {
  // Count each command as a hundred. Simulating the real load would take a minute.
  const { review, served } = Object.getOwnPropertyDescriptors(LeaderColocation.prototype);
  t.mock.method(
    LeaderColocation.prototype,
    'served',
    function (this: LeaderColocation, node: number, commands: number) {
      served.value?.call(this, node, 100 * commands);
    },
  );
  t.mock.method(
    LeaderColocation.prototype,
    'review',
    function (this: LeaderColocation, ...args: Parameters<LeaderColocation['review']>) {
      const [nowMs, { own, forwarded }, leadsAny] = args;
      review.value?.call(this, nowMs, { own: 100 * own, forwarded: 100 * forwarded }, leadsAny);
    },
  );
  const cluster = await startRing('gather', { partitionBits: 3 });
  const spread = leaderCounts(cluster).join();
  const gather = async (): Promise<void> => {
    await cluster.world.until(() => leaderCounts(cluster).join() === '0,8,0', { withinMs: 5000 });
    await cluster.world.pass(11_000);
    assert.deepEqual(leaderCounts(cluster), [0, 8, 0], 'they do not return to the preferred replicas meanwhile');
    for (const id of ['a1', 'a2', 'a3']) assert.equal(cluster.node(id).router.colocatedAt, cluster.sim('a2').actor);
  };
  assert.ok((await underLoad(cluster, ['a2'], gather, 8)) < 100, 'no command waits as long as for an election');
  await underLoad(cluster, ['a1', 'a3'], () =>
    cluster.world.until(() => leaderCounts(cluster).join() === spread, { withinMs: 2500 }),
  );
  await cluster.world.until(() => ['a1', 'a2', 'a3'].every((id) => cluster.node(id).router.colocatedAt === undefined), {
    withinMs: 12_000,
  });
  await assertAllKeysRead(cluster, 'a1', 'a');
});

test('leadership moves to the data centre that receives the writes, and follows when that changes', async () => {
  const members = [...nodesInDc('a', 2), ...nodesInDc('b', 2)];
  const replicaCountByDc = ['a', 'b'].map((dc) => ({ dc, replicaCount: 2 }));
  const cluster = await startRing('writers', { members, replicaCount: 4, replicaCountByDc });
  const leadsIn = (from: number): number =>
    leaderCounts(cluster)
      .slice(from, from + 2)
      .reduce((sum, leads) => sum + leads);
  assert.ok(leadsIn(0) > 0 && leadsIn(2) > 0);
  for (const [ids, from] of [
    [['b1', 'b2'], 2],
    [['a1', 'a2'], 0],
  ] as const) {
    await underLoad(
      cluster,
      ids,
      async () => {
        await cluster.world.until(() => leadsIn(from) === 4, { withinMs: 15_000 });
        for (let second = 0; second < 13; second += 1) {
          await cluster.world.pass(1000);
          assert.equal(leadsIn(2 - from), 0);
        }
      },
      16,
    );
  }
});
