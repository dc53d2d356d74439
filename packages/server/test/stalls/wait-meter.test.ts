import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ThreadWaits } from '@torc/base/ports/clock';
import { WaitMeter } from '../../src/stalls/wait-meter.ts';

/** Returns the waits after a timer that was due at 10 ms has fired at 110 ms. */
function afterLateTimer(
  spent: { processCpuMs?: number; runningMs?: number; runQueueMs?: number },
  hasStatistics = true,
): ThreadWaits {
  let times = { processCpuMs: 0, runningMs: 0, runQueueMs: 0 };
  const meter = new WaitMeter(
    {
      processCpuMs: () => times.processCpuMs,
      schedulerTimes: () => (hasStatistics ? times : undefined),
      cpuAllotment: () => ({ cpuPool: 1, cpuQuotaPercent: 0 }),
    },
    0,
  );
  times = { ...times, ...spent };
  meter.timerFired(10, 110);
  // A second timer that the same pause has delayed adds only the time since the first.
  meter.timerFired(20, 116);
  return meter.take(116);
}

test('a late timer is a pause only as far as the process neither ran nor waited for a CPU', () => {
  assert.equal(afterLateTimer({}).pausedMs, 106);
  assert.equal(afterLateTimer({ processCpuMs: 100, runningMs: 100 }).pausedMs, 6);
  assert.equal(afterLateTimer({ processCpuMs: 100, runningMs: 1 }).pausedMs, 6);
  const { longestLagMs, pausedMs, runQueueMs } = afterLateTimer({ runQueueMs: 100 });
  assert.deepEqual([longestLagMs, pausedMs, runQueueMs], [100, 6, 100]);
});

test('without scheduler statistics, a pause counts as a wait for a CPU', () => {
  const { pausedMs, runQueueMs } = afterLateTimer({}, false);
  assert.deepEqual([pausedMs, runQueueMs], [0, 100]);
});
