/** Tests how many replicas move at a time while the pacer of every node reports elevated latency. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { BackgroundWorkPacer } from '@torc/node/pacing/background-work-pacer';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';
import { callMembershipApi } from '../../src/cluster/operator.ts';

/** Adds a fourth member, and returns the number of copies that the first step starts. */
async function copiesInFirstStep(context: TestContext, commandsPerSecond: number): Promise<number | undefined> {
  const members = nodesInDc('a', 3).map((member) => ({ ...member, rack: 'r' }));
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'pacing', members, partitionBits: 5 });
  await cluster.world.pass(2000);
  context.mock.method(BackgroundWorkPacer.prototype, 'remoteAllowance', () => 0);
  for (const { id } of members) {
    const { gossip } = cluster.node(id);
    const statusOf = gossip.statusOf.bind(gossip);
    gossip.statusOf = (actor) => {
      const status = statusOf(actor);
      return status.facts === undefined ? status : { ...status, facts: { ...status.facts, commandsPerSecond } };
    };
  }
  const node = { id: 'b', host: 'h-b', rack: 'r', dc: 'a', weight: 100, address: 'b:6379' };
  await cluster.world.settle(callMembershipApi(cluster.sim('a1'), (api) => api.apply({ kind: 'add', node })));
  await cluster.world.until(() => cluster.probe.counts.has('moves: add'));
  return cluster.probe.counts.get('moves: add');
}

test('a loaded ring with elevated latency moves four replicas at a time', async (context) => {
  assert.equal(await copiesInFirstStep(context, 1000), 4);
});

test('a lightly loaded ring moves sixteen replicas at a time, whatever its latency', async (context) => {
  assert.equal(await copiesInFirstStep(context, 100), 16);
});
