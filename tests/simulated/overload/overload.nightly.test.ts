/** An overloaded ring keeps most of its throughput, and recovers. `npm run bugs` shows that the checker can fail. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { stabilityViolations } from '@torc/sim/overload/overload-scenario';
import {
  HOT_KEY_OVERLOAD,
  IMPATIENT_OVERLOAD,
  runSimulatedOverload,
  WRITE_OVERLOAD,
} from '@torc/sim/overload/simulated-overload';
import { SEED } from '@torc/testkit/seed';

for (const plan of [WRITE_OVERLOAD, { ...WRITE_OVERLOAD, isSharded: true }, HOT_KEY_OVERLOAD]) {
  const name = `${plan.workload}, ${plan.isSharded ? 'sharded' : 'unsharded'}`;

  it(`${name}: five times the capacity causes no error, election or hint`, async () => {
    // The pipelines that are half answered at the end do not count, and are two seconds of work.
    const overloadMs = plan.workload === 'writes' ? 20_000 : plan.overloadMs;
    const report = await runSimulatedOverload(SEED, [], { ...plan, factor: 5, overloadMs });
    assert.ok(report.overloaded.dropped > 0, 'all connections were busy');
    assert.deepEqual([...stabilityViolations(report), ...report.violations], []);
  });

  it(`${name}: the ring recovers from a restart under overload`, async () => {
    const { overloaded, violations } = await runSimulatedOverload(SEED, [], { ...plan, restartedNode: 0 });
    assert.ok(overloaded.elections > 0, 'the node was a leader');
    assert.deepEqual(violations, []);
  });
}

it('clients that give up and try again still get most of the capacity, and nothing starts late', async () => {
  const report = await runSimulatedOverload(SEED, [], IMPATIENT_OVERLOAD);
  assert.ok(report.overloaded.abandoned > 1000, 'many clients gave up');
  assert.deepEqual([...stabilityViolations(report), ...report.violations], []);
});

it('the hints of a short cut under overload cause no further hints', async () => {
  const { overloaded, recovering, violations } = await runSimulatedOverload(SEED, [], {
    ...WRITE_OVERLOAD,
    cutMs: 2500,
  });
  assert.ok(overloaded.leaderless > 0);
  assert.deepEqual([recovering.leaderless, violations], [0, []]);
});
