/** Tests that the cost of a write and of a timer tick, in executed code blocks, does not depend on the cluster size. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import type { TurnCost } from './turn-cost.ts';

/** Optimized code does not count all calls, and the moment at which it is ready depends on the machine's load. */
const FLAGS = ['--conditions=torc-src', '--no-maglev', '--no-turbofan'];

test('the CPU work per write and per timer tick does not grow with 5x the peers and 16x the partitions', () => {
  const sizes = [
    { nodes: 4, partitions: 16 },
    { nodes: 16, partitions: 256 },
  ];
  const args = [...FLAGS, join(import.meta.dirname, 'turn-cost.ts'), JSON.stringify(sizes)];
  const [small, large] = JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as [TurnCost, TurnCost];
  for (const kind of ['writes', 'ticks'] as const) {
    assert.ok(small[kind] > 1000, `${kind} are counted`);
    assert.ok(large[kind] < 1.02 * small[kind], `${kind}: ${large[kind]} blocks, against ${small[kind]}`);
  }
});
