import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitStall, type StallMeasurements } from '../../src/stalls/split-stall.ts';

function split(tasks: Record<string, number>, measured: Partial<StallMeasurements> = {}): string {
  const parts = splitStall({ tasks: Object.entries(tasks), gcMs: 0, offCpuMs: 0, runQueueMs: 0, ...measured });
  return parts.map((part) => part.join(' ')).join(', ');
}

test('without other measurements, a stall is split into its tasks and disk calls, largest first', () => {
  assert.equal(split({ commands: 2, timers: 0, sync: 9, read: 1 }), 'sync 9, commands 2, read 1');
});

test('garbage collection is subtracted from the tasks in proportion to their durations', () => {
  assert.equal(split({ commands: 9, timers: 3, sync: 2 }, { gcMs: 8 }), 'gc 8, commands 3, sync 2, timers 1');
});

test('time off the CPU is cpu-wait as far as the thread was in the run queue, and otherwise blocked', () => {
  assert.equal(split({ commands: 20 }, { offCpuMs: 18, runQueueMs: 11 }), 'cpu-wait 11, blocked 7, commands 2');
});

test('time in the run queue does not count if the thread ran throughout the stall', () => {
  assert.equal(split({ commands: 20 }, { offCpuMs: -1, runQueueMs: 50 }), 'commands 20');
});

test('a garbage collection that waited for a CPU or slept is not counted twice', () => {
  assert.equal(split({ commands: 20 }, { gcMs: 20, offCpuMs: 17, runQueueMs: 17 }), 'cpu-wait 17, gc 3');
  assert.equal(split({ commands: 20 }, { gcMs: 15, offCpuMs: 12, runQueueMs: 12 }), 'cpu-wait 12, gc 6, commands 2');
  assert.equal(split({ commands: 20 }, { gcMs: 12, offCpuMs: 10 }), 'gc 12, commands 8');
});

test('other causes never take the time of a disk call', () => {
  assert.equal(split({ sync: 20 }, { gcMs: 5, offCpuMs: 9, runQueueMs: 9 }), 'sync 20');
});
