/**
 * Tests leader election and replication under random faults. `npm run bugs` verifies that these runs detect planted
 * bugs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplicationRun } from '@torc/sim/replication/replication-run';
import { runOptionsForSeed } from '@torc/sim/replication/run-options';

const SEEDS = 40;

test('replication stays linearizable under random crashes, partitions, pauses, lost disks and moves', () => {
  const counts = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { violations, counts: reached } = new ReplicationRun({ seed, ...runOptionsForSeed(seed) }).run();
    assert.deepEqual(violations, [], `seed ${seed}: npm run sim -- --leaders --seed ${seed} --verbose`);
    for (const [name, count] of reached) counts.set(name, (counts.get(name) ?? 0) + count);
  }
  const rare = [
    'crashes',
    'disks lost',
    'handed over',
    'replicas changed',
    'two leaders',
    'leader: a follower is compared',
    'leader: a long backlog is sent',
    'leader: missed keys are sent',
    'leader: an old copy had more',
  ];
  for (const name of rare) assert.ok((counts.get(name) ?? 0) > 0, `${name}: a run that never had it has not tested it`);
});

test("a partition's only replica elects itself leader, and commits without followers", () => {
  let answered = 0;
  for (let seed = 1; seed <= 10; seed += 1) {
    const { violations, counts } = new ReplicationRun({ seed, nodes: 1, replicaCount: 1, steps: 1000 }).run();
    assert.deepEqual(violations, [], `seed ${seed}`);
    answered += counts.get('answered') ?? 0;
  }
  assert.ok(answered > 200, `${answered} commands were answered`);
});

test('partitions with two replicas on three nodes stay linearizable under random faults', () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    assert.deepEqual(new ReplicationRun({ seed, nodes: 3, replicaCount: 2 }).run().violations, [], `seed ${seed}`);
  }
});
