/** The autoscaler's view of unsharded databases and of members without replicas, and its sharding of a database. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { ScalableRingAdapter } from '@torc/control/autoscale/scalable-ring-adapter';
import { HeatMeter } from '@torc/control/balancing/heat-meter';
import { nodesInDc, SimRing } from '@torc/testkit/sim-ring';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { runPipeline, BOTH_LAYOUTS, UNSHARDED } from '../databases/two-layouts.ts';

test('a DBSIZE in a script stops the autoscaler from sharding a database until TORC.DB CLEARUSES is run', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1, n2] = world.members as [SimMember, SimMember];
  const growth = new MembershipApi(n1.running, n1.clock);
  const scaled = new ScalableRingAdapter(n1.running, growth, new DatabaseApi(n1.running, growth, n1.clock));
  const meter = new HeatMeter(n1.clock.monotonicMs());
  n1.running.heat.survey.source = { meter, canAutoscale: true, loop: { share: 0, close: () => {} } };
  await runPipeline(world, n2, UNSHARDED, ['EVAL', "return redis.call('DBSIZE')", '0']);
  await runPipeline(world, n2, UNSHARDED, ...Array.from({ length: 1000 }, (_, n) => `SET k${n} v`));
  meter.add([{ db: UNSHARDED, slot: 0, name: undefined, access: 'write' }], 9000, 9000, n1.clock.monotonicMs());
  const [busy] = (await world.settle(scaled.observe())).observation.unsharded ?? [];
  assert.ok(busy?.db === UNSHARDED && busy.accesses > 0.9 && busy.obstacle !== null, JSON.stringify(busy));
  assert.match((await world.settle(scaled.shard(UNSHARDED))) ?? '', /not confirmed that it is safe/);

  await runPipeline(world, n2, UNSHARDED, `TORC.DB CLEARUSES ${UNSHARDED}`);
  assert.equal(await world.settle(scaled.shard(UNSHARDED)), undefined);
  assert.ok(await world.scheduler.runUntil(() => shardingLayoutOf(world.topology, UNSHARDED) === 'sharded', 30_000));
  assert.deepEqual(await runPipeline(world, n2, UNSHARDED, 'GET k999', 'DBSIZE'), ['v', '1000']);
});

test('a member in a data centre without replicas is reported, and does not lower the mean load', async () => {
  const ring = await SimRing.start({
    members: [...nodesInDc('east', 3), ...nodesInDc('west', 1)],
    replicaCountByDc: [{ dc: 'east', replicaCount: 3 }],
    partitionBits: 2,
    partitionsPerMember: 0,
  });
  for (const { id, clock, running } of ring.world.members) {
    const loop = { share: id === 'west1' ? 0 : 0.8, close: () => {} };
    running.heat.survey.source = { meter: new HeatMeter(clock.monotonicMs()), canAutoscale: true, loop };
  }
  const { clock, running } = ring.sim('east1');
  const growth = new MembershipApi(running, clock);
  const scaled = new ScalableRingAdapter(running, growth, new DatabaseApi(running, growth, clock));
  const { eventLoop, nodes, withoutReplicas } = (await ring.world.settle(scaled.observe())).observation;
  assert.deepEqual([nodes, eventLoop, withoutReplicas], [4, 0.8, [{ node: 'west1', dc: 'west' }]]);
});
