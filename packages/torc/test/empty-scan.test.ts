/**
 * Tests that scanning an empty cluster, as DBSIZE and FLUSHALL do, takes a few round trips rather than one per
 * partition.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { cluster } from 'torc';

const PARTITIONS = 64;

/**
 * Counts the event-loop turns until `work` completes. Each in-process message takes one turn, so this measures message
 * rounds regardless of machine load.
 */
async function turnsOf(work: Promise<unknown>): Promise<number> {
  const ended = work.then(() => true);
  let turns = 0;
  while (!(await Promise.race([ended, nextTurn(false)]))) turns += 1;
  return turns;
}

test('scanning an empty cluster takes fewer event-loop turns than there are partitions', async (t) => {
  const ring = await cluster({ nodes: 3 });
  t.after(() => ring.close());
  const turns: number[] = [];
  // Use the fastest of many scans, because a scan that coincides with a leadership transfer waits for it.
  for (let n = 0; n < 30; n += 1) turns.push(await turnsOf(ring.store.scan().next()));
  assert.ok(Math.min(...turns) < PARTITIONS, `turns: ${turns.join(' ')}`);
});
