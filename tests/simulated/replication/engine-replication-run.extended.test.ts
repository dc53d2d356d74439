/**
 * Runs the replication simulation on the production storage engine, with SSTables, compactions and log truncation.
 * Clients must see the same guarantees as with the simulation's simplified stores.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runReplicationOnStorageEngines } from '@torc/sim/replication/engine-replication-run';
import { clusterShapeForSeed } from '@torc/sim/replication/run-options';

const SEEDS = 5;

test('replication on real storage engines loses no acknowledged write in crashes and power cuts', async () => {
  const counts = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const hasShortBacklogs = seed > 2;
    const { violations, counts: reached } = await runReplicationOnStorageEngines({
      seed,
      ...clusterShapeForSeed(seed),
      hasShortBacklogs,
    });
    assert.deepEqual(violations, [], `seed ${seed}`);
    for (const [name, count] of reached) counts.set(name, (counts.get(name) ?? 0) + count);
  }
  for (const name of [
    'crashes',
    'disks lost',
    'memtable-flushed',
    'older-segment-written-over',
    'leader: a follower is compared',
    'leader: missed keys are sent',
    'leader: backlogs are rebuilt from the log',
  ])
    assert.ok((counts.get(name) ?? 0) > 0, `${name}: a run that never had it has not tested it`);
});

test('upgrading data from a release without leaders loses no write that a majority had stored', async () => {
  let gathered = 0;
  for (let seed = 1; seed <= 2 * SEEDS; seed += 1) {
    const { violations, counts } = await runReplicationOnStorageEngines({
      seed,
      ...clusterShapeForSeed(seed),
      isOld: true,
      steps: 500,
    });
    assert.deepEqual(violations, [], `seed ${seed}`);
    gathered += counts.get('leader: an old copy had more') ?? 0;
  }
  assert.ok(gathered > 0, 'no replica had what its leader lacked');
});
