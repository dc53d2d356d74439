import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { sendPipeline } from '@torc/sim/workloads/list-client';
import { runRollingUpgradeWorkload } from '@torc/sim/workloads/rolling-upgrade';

test('a rolling upgrade enables collection types once all members support them, then bars old releases', async () => {
  assert.deepEqual(await runRollingUpgradeWorkload(1, []), []);
});

test('an RPUSH on a newly started ring waits until collection types are enabled, instead of failing', async () => {
  const commands = [
    ['RPUSH list a'],
    ['MULTI', 'RPUSH list a', 'EXEC'],
    ["EVAL return(redis.call('RPUSH',KEYS[1],1)) 1 list"],
  ];
  for (const [at, lines] of commands.entries()) {
    const shape = { predatesCollections: true };
    const { world } = new SimRing({ ...SMALL_SHARDED, ...shape });
    const [first, second, late] = world.members;
    assert.ok(first !== undefined && second !== undefined && late !== undefined);
    await world.start([late.id]);
    world.clock.setTimer(300, () => void late.start());
    assert.equal((await sendPipeline(world, at % 2 === 0 ? first : second, ...lines)).at(-1), '1');
    assert.ok(world.topology.history?.some(({ text }) => text.includes('collections allowed')));
  }
});
