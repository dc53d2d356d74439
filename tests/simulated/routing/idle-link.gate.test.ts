/**
 * Tests the timeout of a write forwarded over a link that has been idle. While a node forwards nothing to a peer, its
 * estimate of that peer's clock falls behind.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';

test('a forwarded write at consistency level ALL waits for a slow replica, even after 30 idle seconds', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'idle', members: nodesInDc('a', 3) });
  const [, asked = '', slow = ''] = cluster.replicas('k');
  await cluster.write(asked, 'k', 'first', 'all');
  await cluster.world.pass(30_000);
  cluster.sim(slow).clock.block(300);
  const answer = cluster
    .sim(asked)
    .ask({ kind: 'write', db: 0, key: 'k', value: 'v', level: 'all', isPlain: true }, 450);
  assert.equal((await cluster.world.settle(answer)).outcome, 'applied');
});
