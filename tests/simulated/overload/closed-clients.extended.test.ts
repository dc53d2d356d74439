/** An overloaded leader takes clients that have given up for ones that have only finished sending. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { loadTargetOf } from '@torc/sim/cluster/load-target';
import { EPISODE_CPU } from '@torc/sim/cluster/overload-episodes';
import { OpenLoopLoad } from '@torc/sim/load/open-loop-load';
import { PlainWrites } from '@torc/sim/load/write-workloads';
import { createSmallRingFixture } from '@torc/sim/workloads/small-ring';

/** Five times the requests that the leader serves in a second. */
const CLIENTS = 140;

it('closed connections do not pile up while they wait for their turn', async () => {
  const { world } = createSmallRingFixture(1, 'overload', {
    cruelty: 0,
    racks: ['r', 'r', 'r', 'r', 'r', 'r'],
    partitionBits: 2,
    unsharded: [0],
    engineScale: 64,
    overrides: { cpu: EPISODE_CPU, diskFaults: {} },
  });
  await world.start();
  await world.pass(12_000);
  const load = new OpenLoopLoad(loadTargetOf(world), new PlainWrites({ groups: 8, pipelineLength: 8 }), CLIENTS);
  load.setTimeout(300);
  const { abandoned } = await world.settle(load.offer(CLIENTS, 6000));
  load.setTimeout(undefined);
  await world.pass(1000);
  const waiting = Math.max(...world.members.map(({ server }) => server?.resp.info.waitingCommands()['turn'] ?? 0));
  assert.ok(abandoned > 10 * CLIENTS && waiting <= CLIENTS, `${waiting} connections wait, of ${abandoned} closed ones`);
});
