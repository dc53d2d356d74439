/**
 * One default ring of processes goes through each kind of change with the operator's commands, under a load at `strict`
 * that checks every reply. The simulated tests cover the rules, and the extended tier adds kills during the changes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicationStatus } from '@torc/server/status';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import {
  FEW_PARTITIONS,
  fetchTorcProcessStatus,
  TorcRing,
  waitUntilReplicasCaughtUp,
} from '@torc/testkit/processes/torc-ring';
import { addFourthNode, unshardedOf } from '../sharding/databases.ts';
import { ask, ReplicasScenario } from './replicas-scenario.ts';

const CLIENTS = 4;
/** These keys are written before the first change, and never again. */
const KEYS = Array.from({ length: 50 }, (_, n) => `key${n}`);

test('a ring grows, shards database 0, changes its replication factor and shrinks without losing a write', {
  skip: skipUnlessTorc,
  timeout: 600_000,
}, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  const [n1, n2] = [ring.node('n1'), ring.node('n2')];
  await waitUntilReplicasCaughtUp(ring.nodes);
  assert.equal(await unshardedOf(ring), '0-15');
  assert.equal(await ask(n2, `MSET ${KEYS.map((key) => `${key} ${key}`).join(' ')}`), 'OK');
  await using scenario = new ReplicasScenario(ring, CLIENTS);
  await scenario.serves();

  const output = await addFourthNode(ring, '--sharded 0');
  const n4 = ring.node('n4');
  assert.match(output, /this change shards database 0/);
  assert.match(output, /would be slower .*MSET/i);
  assert.equal(await unshardedOf(ring), '1-15');
  assert.equal(await ask(n4, `EXISTS ${KEYS.join(' ')}`), `${KEYS.length}`);
  assert.ok((await fetchTorcProcessStatus(n4)).engine.keys > 0, 'n4 stores no keys');
  await scenario.serves();

  for (const count of [4, 3]) {
    await ring.run(`torc replicas ${count} --yes`);
    const { minReplicas, maxReplicas, change } = JSON.parse(await ask(n2, 'TORC.REPLICAS')) as ReplicationStatus;
    assert.deepEqual([minReplicas, maxReplicas, change], [count, count, null]);
    await scenario.serves();
  }

  assert.match((await ring.run('torc remove n1 --yes', 0, n1)).text, /\(remove n1\) is done/);
  await ring.waitUntilRemoved(n1);
  assert.equal(n1.exitStatus, 0);
  await scenario.serves();

  // The final count of the copies expects only the load's keys.
  for (const key of KEYS) assert.equal(await ask(n4, `GETDEL ${key}`), key);
  await scenario.assertNothingLost(3);
  await ring.run('torc converge --wait');
  await ring.run('torc verify');
});
