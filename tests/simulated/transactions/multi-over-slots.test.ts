/** A split transaction is not atomic, but it does not delete in one partition what it failed to add to another. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { sendPipeline } from '@torc/sim/workloads/list-client';

test('a value that moves to a partition without a leader stays in its source', async () => {
  const { world } = new SimRing({ ...SMALL_SHARDED, nodes: 5, partitionBits: 4, multiOverSlots: 'each' });
  const [entry, ...others] = world.members as [SimMember, ...SimMember[]];
  const pairs = Array.from({ length: 12 }, (_, n) => [`source${n}`, `target${n}`]);
  await world.start();
  await sendPipeline(world, entry, ...pairs.map(([source]) => `SET ${source} job`));
  const cut = world.network.isolate(others.slice(2).map(({ host }) => host));
  await world.pass(3000);
  const replies: string[] = [];
  for (const [source, target] of pairs) {
    replies.push(...(await sendPipeline(world, entry, 'MULTI', `SET ${target} job`, `DEL ${source}`, 'EXEC')));
  }
  cut.heal();
  await world.pass(5000);
  const counts = await sendPipeline(world, entry, ...pairs.map((keys) => `EXISTS ${keys.join(' ')}`));
  assert.match(counts.join(''), /^[12]{12}$/);
  assert.match(replies.join('\n'), /the command was not run, because a part of the transaction failed/);
});
