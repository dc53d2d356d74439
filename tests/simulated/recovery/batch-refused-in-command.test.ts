/**
 * Tests a disk that refuses a write batch in the middle of a command. This can happen because a command may sync the
 * log before it writes, to persist a higher upper bound for timestamps.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';

test('after a disk-full error on the leader, a running command writes nothing and is marked for retry', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 1, members: nodesInDc('a', 3) });
  await cluster.world.pass(2000);
  await cluster.write('a1', 'k', 'v', 'all');
  const leader = cluster.leader('k') as string;
  const { leaders, node, router } = cluster.node(leader);
  assert.ok(router.local.begin(0, 0, true, 'quorum'));
  leaders.onRefused();
  assert.throws(() => node.withLoaded(() => node.keyspace.remove(0, asciiBytes('k'), 0, 1)), { code: 'disk-full' });
  assert.equal(router.local.end(0), false, 'the command goes to the next leader');
  assert.deepEqual(cluster.storedValues(leader, 'k'), ['v']);
});
