/** The time after which a run no longer counts as small. The simulator's clock stands still within a turn. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import { CommandWorkBudget, type CommandWorkBudgetVerdict } from '../../src/time/command-work-budget.ts';

test('in a turn that is used up, a run is postponed before it has taken a millisecond, unless it is tiny', () => {
  let nowMs = 0;
  const clock: Partial<Clock> = { monotonicMs: () => nowMs, cpuMs: () => nowMs, onTurnEnd() {} };
  const budget = new CommandWorkBudget(clock as Clock);
  const run = (durationMs: number): CommandWorkBudgetVerdict => {
    budget.begin();
    nowMs += durationMs;
    const verdict = budget.spend(1);
    budget.end();
    return verdict;
  };
  assert.deepEqual([0.5, 15, 15, 0.5, 0.1].map(run), ['within', 'within', 'within', 'postponed', 'within']);
});
