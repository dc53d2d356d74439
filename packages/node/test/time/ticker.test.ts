/** Tests when a ticker ticks, sleeps and wakes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import { Ticker } from '../../src/time/ticker.ts';

function started() {
  const scheduler = new Scheduler();
  const ticks: [nowMs: number, sleptMs: number][] = [];
  const work = { isIdle: true };
  const ticker = new Ticker(new SimClock(scheduler), {
    tick: (nowMs, sleptMs) => void ticks.push([nowMs, sleptMs]),
    isIdle: () => work.isIdle,
  });
  ticker.start();
  /** Advances time to `untilMs`, and returns the ticks since the previous call. */
  const ticksUntil = async (untilMs: number): Promise<typeof ticks> => {
    await scheduler.runFor(untilMs - scheduler.nowMs());
    return ticks.splice(0);
  };
  return { ticker, ticksUntil, work };
}

test('an idle ticker calls its handler only when polled, passing it the time since the last tick', async () => {
  const { ticker, ticksUntil } = started();
  assert.deepEqual(await ticksUntil(250), [[0, 0]]);
  ticker.poll();
  assert.deepEqual(await ticksUntil(500), [[250, 250]]);
});

test('after wake(), a ticker keeps ticking for longer than a leader lease before it goes idle again', async () => {
  const { ticker, ticksUntil } = started();
  await ticksUntil(1000);
  ticker.wake();
  const ticks = await ticksUntil(2000);
  assert.deepEqual(
    [ticks[0], ticks[1], ticks.at(-1)],
    [
      [1010, 1000],
      [1020, 0],
      [1160, 0],
    ],
  );
});

test('an idle ticker resumes ticking when poll() finds pending work, until that work is done', async () => {
  const { ticker, ticksUntil, work } = started();
  await ticksUntil(250);
  work.isIdle = false;
  ticker.poll();
  ticker.poll();
  assert.equal((await ticksUntil(1255)).length, 101);
  work.isIdle = true;
  assert.deepEqual(await ticksUntil(2000), [[1260, 0]]);
});

test('a stopped ticker does not tick after hurry() or poll()', async () => {
  const { ticker, ticksUntil } = started();
  await ticksUntil(250);
  ticker.stop();
  ticker.hurry();
  ticker.poll();
  assert.deepEqual(await ticksUntil(500), []);
});
