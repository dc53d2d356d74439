/** Tests that the cost of a write and of a timer tick, in executed code blocks, does not depend on the cluster size. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import type { TurnCost } from './turn-cost.ts';

test('the CPU work per write and per timer tick does not grow with 5x the peers and 16x the partitions', async () => {
  const workerData = [
    { nodes: 4, partitions: 16 },
    { nodes: 16, partitions: 256 },
  ];
  const worker = new Worker(new URL('turn-cost.ts', import.meta.url), { workerData });
  const [[small, large]] = (await once(worker, 'message')) as [[TurnCost, TurnCost]];
  for (const kind of ['writes', 'ticks'] as const) {
    assert.ok(small[kind] > 1000, `${kind} are counted`);
    assert.ok(large[kind] < 1.02 * small[kind], `${kind}: ${large[kind]} blocks, against ${small[kind]}`);
  }
});
