/** Tests virtual time: event order, turns, exceptions, and running out of events. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../src/clock.ts';
import { Scheduler, SimulationStuckError } from '../src/scheduler.ts';
import { SimRandom } from '../src/random.ts';

test('events run in order of due time, and then in order of creation', async () => {
  const scheduler = new Scheduler();
  const random = new SimRandom(1);
  const made: [due: number, made: number][] = [];
  const ran: [due: number, made: number][] = [];
  for (let i = 0; i < 500; i++) {
    const due = random.below(40);
    made.push([due, i]);
    scheduler.at(due, () => ran.push([due, i]));
  }
  await scheduler.runUntilIdle();
  assert.deepEqual(
    ran,
    made.sort(([dueA, a], [dueB, b]) => dueA - dueB || a - b),
  );
  assert.equal(scheduler.nowMs(), 39);
});

test('all continuations of an event run before the next event, however long their chain', async () => {
  const scheduler = new Scheduler();
  const log: string[] = [];
  const chain = async (): Promise<void> => {
    for (let i = 0; i < 5000; i++) await Promise.resolve();
    log.push('chain');
  };
  scheduler.at(1, () => void chain());
  scheduler.at(1, () => log.push('next'));
  await scheduler.runUntilIdle();
  assert.deepEqual(log, ['chain', 'next']);
});

test('onTurnEnd callbacks run after the events already due, and before events that those events schedule', async () => {
  const scheduler = new Scheduler();
  const log: string[] = [];
  scheduler.at(1, () => {
    log.push('a');
    scheduler.at(1, () => log.push('made in the turn'));
    scheduler.onTurnEnd(() => log.push('end'));
  });
  scheduler.at(1, () => log.push('b'));
  await scheduler.runUntilIdle();
  assert.deepEqual(log, ['a', 'b', 'end', 'made in the turn']);
});

test('an exception in an event propagates, and the next run continues with the remaining events', async () => {
  const scheduler = new Scheduler();
  const log: string[] = [];
  scheduler.at(1, () => {
    throw new RangeError('bug');
  });
  scheduler.at(1, () => log.push('same turn'));
  scheduler.at(2, () => log.push('later'));
  await assert.rejects(scheduler.runUntilIdle(), RangeError);
  await scheduler.runUntilIdle();
  assert.deepEqual(log, ['same turn', 'later']);
});

test('settle returns the result of a promise, rethrows its error, or throws if no events are left', async () => {
  const scheduler = new Scheduler();
  const later = (ms: number): Promise<number> => new Promise((resolve) => scheduler.at(ms, () => resolve(ms)));
  assert.equal(await scheduler.settle(later(5).then((ms) => later(ms * 2))), 10);
  await assert.rejects(scheduler.settle(Promise.reject(new RangeError('no'))), RangeError);
  await assert.rejects(scheduler.settle(new Promise(() => {})), SimulationStuckError);
});

test('a second concurrent call that runs the scheduler is rejected', async () => {
  const scheduler = new Scheduler();
  const happened: number[] = [];
  for (const ms of [1, 2, 3]) scheduler.at(ms, () => happened.push(ms));
  const first = scheduler.runUntilIdle();
  await assert.rejects(scheduler.runFor(1), /one promise at a time/);
  await first;
  assert.deepEqual(happened, [1, 2, 3]);
  await scheduler.runFor(1);
});

test('runUntil stops at its condition or its time limit, and runFor after its duration', async () => {
  const scheduler = new Scheduler();
  let ticks = 0;
  const tick = (): void => {
    ticks++;
    scheduler.at(scheduler.nowMs() + 10, tick);
  };
  tick();
  assert.equal(await scheduler.runUntil(() => ticks === 5), true);
  assert.equal(scheduler.nowMs(), 40);
  assert.equal(await scheduler.runUntil(() => ticks === 50, 100), false);
  assert.equal(ticks, 15);
  await scheduler.runFor(5);
  assert.equal(scheduler.nowMs(), 145);
  await assert.rejects(scheduler.runUntilIdle(1000), SimulationStuckError);
});

test('blocking a clock delays its own timers, but not those of other clocks', async () => {
  const scheduler = new Scheduler();
  const slow = new SimClock(scheduler);
  const quick = new SimClock(scheduler);
  const log: string[] = [];
  slow.setTimer(10, () => log.push(`slow ${slow.monotonicMs()} lag ${slow.lagMs()}`));
  quick.setTimer(10, () => log.push(`quick ${quick.monotonicMs()} lag ${quick.lagMs()}`));
  slow.block(50);
  assert.equal(slow.monotonicMs(), 50);
  assert.equal(quick.monotonicMs(), 0);
  await scheduler.runUntilIdle();
  assert.deepEqual(log, ['quick 10 lag 0', 'slow 50 lag 40']);
});

test('jumps and drift of the wall clock do not affect monotonic time', async () => {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler, { wallStartMs: 1_000_000, wallRate: 2 });
  await scheduler.runFor(100);
  assert.equal(clock.wallMs(), 1_000_200);
  clock.jumpWall(-500_000);
  assert.equal(clock.wallMs(), 500_200);
  await scheduler.runFor(100);
  assert.equal(clock.wallMs(), 500_400);
  assert.equal(clock.monotonicMs(), 200);
});

test('after kill(), a simulated clock runs neither timers nor onTurnEnd callbacks', async () => {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const called: string[] = [];
  clock.setTimer(1, () => called.push('timer'));
  clock.onTurnEnd(() => called.push('end'));
  clock.kill();
  clock.setTimer(1, () => called.push('new timer')).cancel();
  clock.onTurnEnd(() => called.push('new end'));
  await scheduler.runUntilIdle();
  assert.deepEqual(called, []);
});
