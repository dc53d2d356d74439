/**
 * Compares a bare engine, with merges, open snapshots and damaged tables, against a map that applies the record rules.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StorageEngineRun, type StorageEngineRunResult } from '@torc/sim/runs/engine-run';

const RUNS = 25;

async function runs(flips: boolean): Promise<{ damaged: number; reached: Set<string> }> {
  let damaged = 0;
  const reached = new Set<string>();
  for (let seed = 0; seed < RUNS; seed += 1) {
    const result: StorageEngineRunResult = await new StorageEngineRun({ seed, steps: 80, flips }).run();
    assert.deepEqual(result.violations, [], `seed ${seed}`);
    damaged += result.damaged;
    for (const branch of result.reached.keys()) reached.add(branch);
  }
  return { damaged, reached };
}

test('the engine matches its model through flushes, compactions, restarts and open snapshots', async () => {
  const { damaged, reached } = await runs(false);
  assert.equal(damaged, 0);
  for (const branch of ['memtable-flushed', 'compacted-a-tier', 'compacted-into-the-bottom']) {
    assert.ok(reached.has(branch), branch);
  }
});

test('with corrupt tables, a read returns the right value or reports the corruption', async () => {
  const { damaged, reached } = await runs(true);
  assert.ok(damaged > 0);
  assert.ok(reached.has('damage-marked'));
});

test('two storage engine simulations with the same seed have identical results', async () => {
  const once = (): Promise<StorageEngineRunResult> => new StorageEngineRun({ seed: 3, steps: 60, flips: true }).run();
  assert.deepEqual(await once(), await once());
});
