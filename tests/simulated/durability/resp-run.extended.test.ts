/** Runs the simulated RESP server from random seeds, and checks that these runs detect planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '@torc/testkit/seed';
import { RespRun } from '../../support/simulated-server/resp-run.ts';

const RUNS = 160;

const BRANCHES = [
  'segment-rolled',
  'memtable-flushed',
  'compacted-into-the-bottom',
  'read-on-the-pool',
  'read-in-a-later-turn',
  'turn-had-its-time',
  'batch-refused-by-full-disk',
  'disk-full',
  'disk-has-room-again',
  'sync-on-the-pool',
];

test(`in ${RUNS} random simulations, every command is answered once, in order, and durably`, async () => {
  const reached = new Set<string>();
  let replies = 0;
  for (let seed = SEED; seed < SEED + RUNS; seed += 1) {
    const result = await RespRun.run(seed).catch((error: unknown) => {
      throw new Error(`seed ${seed} (TORC_SEED=${seed} repeats it)`, { cause: error });
    });
    assert.deepEqual(result.violations.slice(0, 5), [], `seed ${seed} (TORC_SEED=${seed} repeats it)`);
    for (const branch of result.reached.keys()) reached.add(branch);
    replies += result.replies;
  }
  const missing = BRANCHES.filter((branch) => !reached.has(branch));
  assert.deepEqual(missing, [], `not reached from TORC_SEED=${SEED}`);
  assert.ok(replies > RUNS * 50, `${replies} replies`);
});

test('the same seed reproduces the same run', async () => {
  for (let seed = SEED; seed < SEED + 5; seed += 1) {
    assert.deepEqual(await RespRun.run(seed), await RespRun.run(seed), `seed ${seed}`);
  }
});

for (const bug of ['ack-before-sync', 'full-disk-batch-kept-in-memory'] as const) {
  test(`the simulation detects the deliberately injected bug ${bug}`, async () => {
    for (let seed = 1; seed <= 60; seed += 1) {
      const found = await RespRun.run(seed, [bug]).then(
        ({ violations }) => violations.length > 0,
        () => true,
      );
      if (found) return;
    }
    assert.fail('not found');
  });
}
