/** Tests the time budget of an event-loop turn, which is checked periodically and shared by all servers of a node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { SimClock } from '@torc/sim/clock';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { EVENT_LOOP_TURN_BUDGET_MS, TurnBudget } from '../../src/scheduling/turn-budget.ts';

const SMALL_BYTES = 100;
const LOOK_EVERY = 8;

/** Runs commands of `commandMs` each until the turn's budget is used up, and returns how many ran. */
function work(clock: SimClock, turn: TurnBudget, commandMs: number, bytes: number = SMALL_BYTES): number {
  for (let ran = 0; ran < 10_000; ran += 1) {
    if (!turn.mayGoOn(ran === 0 ? 0 : bytes)) return ran;
    clock.block(commandMs);
  }
  return Number.POSITIVE_INFINITY;
}

test("commands stop running soon after an event-loop turn's time budget is spent, and resume next turn", async () => {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const turn = new TurnBudget(clock, NO_OP_PROBE);
  for (let n = 0; n < 3; n += 1) {
    const ran = work(clock, turn, 0.01);
    assert.ok(
      ran * 0.01 >= EVENT_LOOP_TURN_BUDGET_MS - 0.01 && ran * 0.01 <= EVENT_LOOP_TURN_BUDGET_MS + LOOK_EVERY * 0.01,
      String(ran),
    );
    assert.ok(turn.isOver);
    assert.equal(work(clock, turn, 0.01), 0, 'it stays over');
    await scheduler.runFor(100);
    assert.ok(!turn.isOver);
  }
});

test("an event-loop turn's time budget is checked after every large command", () => {
  const clock = new SimClock(new Scheduler());
  assert.equal(work(clock, new TurnBudget(clock, NO_OP_PROBE), 1, 1024 * 1024), EVENT_LOOP_TURN_BUDGET_MS);
});

test("the first command of an event-loop turn always runs, even if the turn's time budget is spent", async () => {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const probe = new SimCoverageAndFaultProbe({ random: new SimRandom(1), cruelty: 1 });
  const turn = new TurnBudget(clock, probe);
  for (let n = 1; n <= 3; n += 1) {
    assert.equal(work(clock, turn, 0), 1);
    assert.equal(probe.counts.get('turn-had-its-time'), n);
    await scheduler.runFor(1);
  }
});

test("time spent between event-loop turns does not count against the next turn's time budget", async () => {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const turn = new TurnBudget(clock, NO_OP_PROBE);
  for (let n = 0; n < 100; n += 1) {
    assert.ok(turn.mayGoOn(SMALL_BYTES));
    await scheduler.runFor(EVENT_LOOP_TURN_BUDGET_MS);
  }
});
