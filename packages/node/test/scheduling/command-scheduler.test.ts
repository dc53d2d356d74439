/** The order in which waiting commands resume, on a clock whose turns the test ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { CommandQueue } from '../../src/scheduling/command-queue.ts';
import { CommandScheduler } from '../../src/scheduling/command-scheduler.ts';
import { FULL_TURN_MS, TurnBudget } from '../../src/scheduling/turn-budget.ts';
import { type Wait, waitIn } from '../../src/scheduling/waiting-command.ts';

function setUp() {
  const callbacks: (() => void)[] = [];
  const clock = { monotonicMs: () => 0, onTurnEnd: (end) => void callbacks.push(end) } as Clock;
  const budget = new TurnBudget(clock, NO_OP_PROBE);
  const scheduler = new CommandScheduler(clock, budget);
  const resumed: number[] = [];
  const begin = (wait: Wait<unknown>, attempt = () => {}) => {
    const command = scheduler.newCommand().wait(wait);
    command.onResume = () => {
      resumed.push(command.arrival);
      attempt();
    };
    return command;
  };
  /** Returns the arrival numbers of the commands that have resumed since the last call. */
  const endTurn = (): number[] => {
    for (const end of callbacks.splice(0)) end();
    return resumed.splice(0);
  };
  return { budget, scheduler, begin, endTurn };
}

test('commands do not resume at the end of a full turn, and then only a few in each turn', () => {
  const { budget, scheduler, begin, endTurn } = setUp();
  budget.chargeRun(FULL_TURN_MS, 0);
  for (let n = 0; n < 20; n += 1) begin(waitIn(scheduler.nextTurn, n));
  assert.deepEqual([endTurn().length, endTurn().length, endTurn().length, endTurn().length], [0, 8, 8, 4]);
});

test('no further command resumes after one that has filled the turn', () => {
  const { budget, scheduler, begin, endTurn } = setUp();
  for (let n = 0; n < 2; n += 1) begin(waitIn(scheduler.nextTurn, n), () => budget.chargeRun(FULL_TURN_MS, 0));
  assert.deepEqual([endTurn(), endTurn(), endTurn()], [[1], [], [2]]);
});

test('a resource wakes only the commands that it has room for, in order of their first wait', () => {
  const { scheduler, begin, endTurn } = setUp();
  let vacancies = 0;
  const queue = new CommandQueue('new-lock', () => vacancies > 0);
  const oldest = begin({ reason: 'disk' }, () => (vacancies -= 1));
  for (let n = 0; n < 3; n += 1) begin(waitIn(queue, n), () => (vacancies -= 1));
  oldest.cancel();
  oldest.wait(waitIn(queue, 0));
  assert.deepEqual(endTurn(), []);
  vacancies = 2;
  scheduler.wake();
  assert.deepEqual([endTurn(), endTurn(), scheduler.counts['new-lock']], [[1, 2], [], 2]);
});

test('a new lock waits for a younger command that the last lock has delayed, also during its disk read', () => {
  const { scheduler, begin, endTurn } = setUp();
  begin(waitIn(new CommandQueue('new-lock', () => true), 0));
  const delayed = begin(waitIn(new CommandQueue('key-lock', () => true), 0), () => delayed.wait({ reason: 'disk' }));
  assert.deepEqual([endTurn(), endTurn(), scheduler.mustDelayLock(0)], [[2], [], true]);
  delayed.cancel();
  assert.deepEqual([endTurn(), scheduler.mustDelayLock(Infinity)], [[1], false]);
});

test('a cancelled command releases its work, is no longer counted, and never resumes', async (t) => {
  const { scheduler, begin, endTurn } = setUp();
  const release = t.mock.fn();
  const until = Promise.resolve();
  begin({ reason: 'long-run', until, release }).cancel();
  begin(waitIn(scheduler.nextTurn, 0)).cancel();
  await until;
  assert.deepEqual([endTurn(), release.mock.callCount(), Math.max(...Object.values(scheduler.counts))], [[], 1, 0]);
});
