/** Failures just after a replica was dropped, while the latest write has not reached all of the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  runDiskLossAfterDrop,
  runFenceAfterDrop,
  runReturnAfterLossyFence,
} from '@torc/sim/workloads/replica-drop-scenarios';

test('a write survives the loss of a disk while three replicas become two', async () => {
  assert.deepEqual(await runDiskLossAfterDrop(0, []), []);
  assert.match((await runDiskLossAfterDrop(0, ['move-drops-third-at-once'])).join(), /write is missing: applied/);
});

test('a fence that leaves half of the replicas needs --accept-loss if they have had no leader since a drop', async () => {
  assert.deepEqual(await runFenceAfterDrop(0, []), []);
  assert.match((await runFenceAfterDrop(0, ['fence-trusts-last-step'])).join(), /write is missing: applied/);
});

test('after a fence with --accept-loss, a returning member saves the writes that the ring lacks', async () => {
  assert.deepEqual(await runReturnAfterLossyFence(0, []), []);
  assert.match((await runReturnAfterLossyFence(0, ['fenced-replicas-deleted-unchecked'])).join(), /has not saved/);
});
