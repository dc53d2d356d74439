/**
 * Tests the interval after a disk refuses a write batch and before replication restarts, when memory is ahead of the
 * disk.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplicationHost } from '@torc/ring/replication/replication-host';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';

test('a follower that disconnects just after its disk rejected an append receives that write again', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'refused', members: nodesInDc('a', 3) });
  const { world } = cluster;
  await world.pass(1000);
  const leader = cluster.leader('k') as string;
  const follower = cluster.sim(cluster.replicas('k').find((id) => id !== leader) as string);
  await cluster.write(leader, 'k', 'old', 'all');
  follower.disk.capacityBytes = 0;
  // Pause the follower, so that it reads the appends and their commit notification in the same event-loop turn.
  follower.clock.block(60);
  const value = 'new'.repeat(2000);
  await cluster.write(leader, 'k', value, 'quorum');
  await cluster.write(leader, 'other', 'value', 'quorum');
  assert.ok(await world.scheduler.runUntil(() => follower.running.leaders.trusted === undefined, 1000));
  follower.disk.capacityBytes = Number.POSITIVE_INFINITY;
  world.network.reset([follower.host]);
  await world.pass(3000);
  assert.deepEqual(cluster.storedValues(follower.id, 'k'), [value]);
});

test('a restarted replica catches up even if its disk rejected a write before replication had started', async (t) => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'early', members: nodesInDc('a', 3) });
  cluster.sim('a3').crash('process');
  const { mock } = t.mock.method(ReplicationHost.prototype, 'begin', () => {});
  await cluster.world.settle(cluster.sim('a3').start());
  mock.restore();
  const { leaders } = cluster.node('a3');
  leaders.onRefused();
  await cluster.world.pass(1000);
  assert.equal(leaders.leadership, undefined);
  leaders.begin();
  await cluster.world.until(() => leaders.hasCompleteReplica(0));
});
