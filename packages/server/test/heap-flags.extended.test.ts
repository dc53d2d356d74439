/** Tests that the V8 heap stays small on the Node.js version that runs the test. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { limitV8HeapGrowth } from '../src/process/heap-flags.ts';
import { V8_LAUNCH_FLAGS } from '../src/process/relaunch.ts';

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

test('with a small budget, both heap generations stay smaller than with the defaults of V8', () => {
  const first = spaceBytes('new_space');
  assert.ok(first < 8 * MIB, `${first} bytes: it has grown before the test`);
  limitV8HeapGrowth(64 * MIB);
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

test('a large budget lets the young generation grow to its limit, but not that of a worker', () => {
  const youngMib = (budgetMib: number): number[] => {
    const churn = `
      const { getHeapSpaceStatistics } = await import('node:v8');
      const alive = new Array(10_000);
      for (let i = 0; i < 2_000_000; i += 1) alive[i % alive.length] = { list: [i] };
      console.log(getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size / 2 ** 20);`;
    const script = `
      const { limitV8HeapGrowth } = await import('${import.meta.resolve('../src/process/heap-flags.ts')}');
      limitV8HeapGrowth(${budgetMib * MIB});
      ${churn}
      const { Worker } = await import('node:worker_threads');
      new Worker(new URL('data:text/javascript,' + encodeURIComponent(${JSON.stringify(churn)})), { execArgv: [] });`;
    const args = [...V8_LAUNCH_FLAGS, '--input-type=module', '-e', script];
    return execFileSync(process.execPath, args, { encoding: 'utf8' }).trim().split('\n').map(Number);
  };
  const [main = 0, worker = 0] = youngMib(512);
  // A generation exceeds its size a little when collections run late.
  assert.ok(main >= 12, `${main} MiB`);
  assert.ok(worker < 12, `${worker} MiB`);
  assert.ok((youngMib(128)[0] ?? 0) < 12);
});
