/** An overloaded job queue recovers from a restart and from a new node, and loses no job. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { JOB_QUEUE_OVERLOAD, runSimulatedOverload } from '@torc/sim/overload/simulated-overload';
import { SEED } from '@torc/testkit/seed';

for (const isSharded of [true, false]) {
  it(`${isSharded ? 'sharded' : 'unsharded'}: a node restarts, and another joins`, async () => {
    const plan = { ...JOB_QUEUE_OVERLOAD, isSharded, factor: 5, restartedNode: 0, addedNodes: 1 };
    assert.deepEqual((await runSimulatedOverload(SEED, [], plan)).violations, []);
  });
}
