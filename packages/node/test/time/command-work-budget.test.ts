/** Uses a clock of its own, because the simulator's clock stands still within a turn. */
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

test('waiting runs do not resume at the end of a turn that is used up, and then only a few in each turn', async () => {
  const callbacks: (() => void)[] = [];
  const clock: Partial<Clock> = { monotonicMs: () => 0, cpuMs: () => 0, onTurnEnd: (end) => void callbacks.push(end) };
  const budget = new CommandWorkBudget(clock as Clock);
  budget.begin();
  budget.spend(20_000);
  budget.end();
  const turns: number[] = [];
  let turn = 0;
  for (let n = 0; n < 20; n += 1) void budget.nextTurn().then(() => turns.push(turn));
  for (; callbacks.length > 0; turn += 1) {
    for (const end of callbacks.splice(0)) end();
    await Promise.resolve();
  }
  assert.deepEqual(
    [0, 1, 2, 3].map((one) => turns.filter((other) => other === one).length),
    [0, 8, 8, 4],
  );
});
