/** The autoscaler's view of an unsharded database. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrowthApi } from '@torc/node/admin/growth-api';
import { ScaledMember } from '@torc/node/admin/scaled-member';
import { HeatMeter } from '@torc/node/balancing/heat-meter';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { ask, twoLayouts, UNSHARDED } from './two-layouts.ts';

test('a busy unsharded database is observed', async () => {
  const world = await twoLayouts();
  const [a1, a2] = world.members as [SimMember, SimMember];
  const growth = new GrowthApi(a1.running, a1.clock);
  const scaled = new ScaledMember(a1.running, growth);
  const meter = new HeatMeter(a1.clock.monotonicMs());
  a1.running.heat.survey.source = { meter, canAutoscale: true, loop: { share: 0, close: () => {} } };
  await ask(world, a2, UNSHARDED, ...Array.from({ length: 1000 }, (_, n) => `SET k${n} v`));
  meter.add([{ db: UNSHARDED, slot: 0, name: undefined, access: 'write' }], 9000, 9000, a1.clock.monotonicMs());
  const [busy] = (await world.settle(scaled.look())).observation.unsharded ?? [];
  assert.ok(busy?.db === UNSHARDED && busy.accesses > 0.9, JSON.stringify(busy));
});
