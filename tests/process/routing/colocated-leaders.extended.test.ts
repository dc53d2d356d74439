/**
 * Tests CLUSTER SLOTS when all leaders have moved to the node that receives the client traffic. It must not name that
 * node as the only master: cluster clients would then send everything there, and the leaders would never spread again.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { memberOf } from '@torc/control/member';
import { InProcessRing } from '../../support/in-process-ring.ts';

test('if one node leads all slots, CLUSTER SLOTS lists other masters only if leaders were colocated', async (t) => {
  await using ring = await InProcessRing.start({ layout: 'sharded' });
  const { leaders, port, server } = ring.nodes[0] ?? assert.fail();
  const { actor } = server.node.identity;
  const client = new Redis({ host: '127.0.0.1', port });
  t.after(() => client.disconnect());
  t.mock.method(memberOf(server.node)?.peers ?? assert.fail(), 'isDown', () => false);
  const masters = async (): Promise<unknown> => new Set((await client.cluster('SLOTS')).map((range) => range[2]?.[1]));
  leaders.leaderOf = () => actor;
  assert.deepEqual(await masters(), new Set([port]));
  Object.assign(leaders, { colocatedAt: actor });
  assert.deepEqual(await masters(), new Set(ring.nodes.map((node) => node.port)));
  await client.quit();
});
