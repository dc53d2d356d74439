/** A replica checks the history of a leader that has connected only recently (`docs/internals/outdated-disks.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

/** Restarts both followers, waits, and returns how long a command then takes after the leader's crash. */
async function failoverMsAfter(waitMs: number): Promise<number> {
  const ring = await SimRing.start({ hasFixedLatency: true });
  const leader = ring.leader('k') ?? assert.fail();
  const followers = ring.replicas('k').filter((id) => id !== leader);
  for (const id of followers) {
    await ring.stopNode(id);
    await ring.startNode(id);
    await ring.world.pass(500);
  }
  await ring.world.pass(waitMs);
  const ask = ring.pipeline(followers[0] ?? assert.fail());
  assert.deepEqual([await ask('INCR k'), ring.leader('k')], [[1], leader]);
  ring.sim(leader).crash('process');
  const crashedMs = ring.world.scheduler.nowMs();
  await ring.world.pass(10);
  assert.deepEqual(await ask('INCR k'), [2]);
  return ring.world.scheduler.nowMs() - crashedMs;
}

test('the check of a restarted replica does not delay a failover', async () => {
  const [checkedMs, uncheckedMs] = [await failoverMsAfter(0), await failoverMsAfter(6000)];
  assert.ok(checkedMs < uncheckedMs + 5, `${checkedMs} ms, and ${uncheckedMs} ms without the check`);
});
