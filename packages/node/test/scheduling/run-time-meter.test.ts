/** Uses a clock of its own, because the simulator's clock stands still within a turn. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { RunTimeMeter } from '../../src/scheduling/run-time-meter.ts';
import { TurnBudget } from '../../src/scheduling/turn-budget.ts';

test('in a turn that is used up, a run is postponed before it has taken a millisecond, unless it is tiny', () => {
  let nowMs = 0;
  const clock: Partial<Clock> = { monotonicMs: () => nowMs, cpuMs: () => nowMs, onTurnEnd() {} };
  const meter = new RunTimeMeter(clock as Clock, new TurnBudget(clock as Clock, NO_OP_PROBE));
  const run = (durationMs: number) => {
    meter.begin();
    nowMs += durationMs;
    const verdict = meter.spend(1);
    meter.end();
    return verdict;
  };
  assert.deepEqual([0.5, 15, 15, 0.5, 0.1].map(run), [undefined, undefined, undefined, 'turn', undefined]);
});
