/** Tests that the V8 heap stays small on the Node.js version that runs the test. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { limitV8HeapGrowth } from '../src/process/small-heap.ts';

const MIB = 1024 * 1024;

interface PeakSizes {
  readonly young: number;
  readonly old: number;
}

/**
 * Allocates short-lived objects, keeping 100,000 alive at a time. Returns the peak sizes of the young and old
 * generations.
 */
function churn(): PeakSizes {
  const alive: unknown[] = new Array<unknown>(100_000).fill(undefined);
  let [young, old] = [0, 0];
  for (let i = 0; i < 4_000_000; i += 1) {
    const made = { number: i, list: [i] };
    if (i % 2 === 0) alive[(i / 2) % alive.length] = made;
    if (i % 10_000 !== 0) continue;
    young = Math.max(young, spaceBytes('new_space'));
    old = Math.max(old, spaceBytes('old_space'));
  }
  return { young, old };
}

function spaceBytes(name: string): number {
  return getHeapSpaceStatistics().find(({ space_name: found }) => found === name)?.space_size ?? 0;
}

test('limitV8HeapGrowth keeps both heap generations smaller than the defaults of V8 do', () => {
  const first = spaceBytes('new_space');
  assert.ok(first < 8 * MIB, `${first} bytes: it has grown before the test`);
  limitV8HeapGrowth();
  const small = churn();
  setFlagsFromString('--heap-growing-percent=0');
  const oldFree = churn();
  setFlagsFromString('--semi-space-growth-factor=2');
  const youngFree = churn();
  // Untuned, the young generation grows to 64 MiB. Tuned, it has reached 10 MiB on a busy machine, where GC runs late.
  assert.ok(small.young <= 16 * MIB, `${small.young} bytes`);
  assert.ok(small.old <= 32 * MIB, `${small.old} bytes`);
  assert.ok(youngFree.young > 16 * MIB && oldFree.old > 32 * MIB, 'the test would see it grow');
});
