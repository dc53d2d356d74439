/** The conformance suite of the `Clock` port. Waits are few and short, because a real clock waits in real time. */
import { InvariantError } from '@torc/base/assert';
import type { Clock } from '@torc/base/ports/clock';
import {
  type ConformanceCase,
  type Closable,
  expect,
  expectEqual,
  expectListsEqual,
  expectThrows,
  defineCase,
} from './suite.ts';

export interface ClockFixture extends Closable {
  readonly clock: Clock;
  /** Advances time by at least `ms`, and runs the callbacks that become due. */
  advance(ms: number): Promise<void>;
  /** Blocks the event loop for `ms`. */
  block(ms: number): void;
  /**
   * Advances time until a timer or other callback of the clock throws an uncaught error, and resolves to that error.
   */
  nextUncaughtError(ms: number): Promise<unknown>;
}

const clockCase = defineCase<ClockFixture>;

export const CLOCK_CASES: readonly ConformanceCase<ClockFixture>[] = [
  clockCase('monotonic time never goes backwards', async ({ clock, advance }) => {
    let last = clock.monotonicMs();
    for (let i = 0; i < 1000; i++) {
      const now = clock.monotonicMs();
      expect(now >= last, `${now} after ${last}`);
      last = now;
    }
    await advance(2);
    expect(clock.monotonicMs() >= last + 2, 'monotonic time covers the time that passed');
  }),
  clockCase('monotonic time has sub-millisecond resolution', async ({ clock, advance }) => {
    let whole = 0;
    for (let i = 0; i < 5; i++) {
      await advance(0.3);
      if (Number.isInteger(clock.monotonicMs())) whole++;
    }
    expect(whole < 5, 'five readings in a row were whole milliseconds');
  }),
  clockCase('wall time counts from 1970 in milliseconds', async ({ clock }) => {
    expect(clock.wallMs() > 1_500_000_000_000 && clock.wallMs() < 10_000_000_000_000, `wall time ${clock.wallMs()}`);
  }),
  clockCase('lagMs rises after the event loop was blocked, and then falls again', async ({ clock, advance, block }) => {
    expect(clock.lagMs() >= 0, 'lag is never negative');
    let seenMs = 0;
    clock.setTimer(1, () => {
      seenMs = clock.lagMs();
    });
    block(60);
    await advance(70);
    expect(seenMs >= 40, `a step of 60 ms showed as a lag of ${seenMs}`);
    for (let tries = 0; tries < 50 && clock.lagMs() > 20; tries++) {
      clock.setTimer(1, () => {});
      await advance(5);
    }
    expect(clock.lagMs() <= 20, `the lag stayed at ${clock.lagMs()}`);
  }),
  clockCase('a timer calls back once, and never before its delay', async ({ clock, advance }) => {
    const delays = [0, 0.4, 1, 3.5, 7];
    const early: number[] = [];
    const calls = delays.map(() => 0);
    delays.forEach((delayMs, index) => {
      const dueMs = clock.monotonicMs() + delayMs;
      clock.setTimer(delayMs, () => {
        calls[index] = (calls[index] ?? 0) + 1;
        if (clock.monotonicMs() < dueMs) early.push(delayMs);
      });
    });
    await advance(30);
    expectListsEqual(early, [], 'delays of timers that ran early');
    expectListsEqual(calls, [1, 1, 1, 1, 1], 'calls');
  }),
  clockCase('a timer does not call back from within setTimer', async ({ clock, advance }) => {
    let called = false;
    clock.setTimer(0, () => {
      called = true;
    });
    expectEqual(called, false, 'called at once');
    await advance(5);
    expectEqual(called, true, 'called later');
  }),
  clockCase('a cancelled timer never calls back; cancelling late or twice does nothing', async ({ clock, advance }) => {
    let cancelled = 0;
    let others = 0;
    const timer = clock.setTimer(2, () => cancelled++);
    const done = clock.setTimer(0, () => others++);
    timer.cancel();
    timer.cancel();
    await advance(10);
    done.cancel();
    const selfish = clock.setTimer(0, () => {
      others++;
      selfish.cancel();
    });
    await advance(5);
    expectEqual(cancelled, 0, 'calls of the cancelled timer');
    expectEqual(others, 2, 'calls of the others');
  }),
  clockCase('a timer above 2^31 ms does not fire early, and can be cancelled', async ({ clock, advance }) => {
    let calls = 0;
    const timers = [2 ** 31 - 1, 2 ** 31, 2 ** 31 + 1, 2 ** 32 + 1, 1e15].map((ms) =>
      clock.setTimer(ms, () => calls++),
    );
    await advance(10);
    for (const timer of timers) timer.cancel();
    await advance(2);
    expectEqual(calls, 0, 'calls');
  }),
  clockCase('a negative, NaN or infinite delay throws InvariantError', async ({ clock }) => {
    for (const ms of [-1, Number.NaN, Number.POSITIVE_INFINITY]) {
      expectThrows(InvariantError, () => clock.setTimer(ms, () => {}), `delay ${ms}`);
    }
  }),
  clockCase(
    'onTurnEnd callbacks run once, in order, after the current event and its promises',
    async ({ clock, advance }) => {
      const log: string[] = [];
      clock.setTimer(1, () => {
        clock.onTurnEnd(() => log.push('end 1'));
        clock.onTurnEnd(() => log.push('end 2'));
        void Promise.resolve().then(() => log.push('promise'));
        log.push('event');
      });
      await advance(10);
      expectListsEqual(log, ['event', 'promise', 'end 1', 'end 2'], 'order');
    },
  ),
  clockCase('an onTurnEnd callback runs without a further event, before later timers', async ({ clock, advance }) => {
    const log: string[] = [];
    clock.setTimer(5, () => log.push('timer'));
    clock.onTurnEnd(() => log.push('end'));
    await advance(20);
    expectListsEqual(log, ['end', 'timer'], 'order');
  }),
  clockCase('an onTurnEnd callback registered by another runs in the next turn', async ({ clock, advance }) => {
    const log: string[] = [];
    const again = (): void => {
      log.push('first');
      void Promise.resolve().then(() => log.push('between'));
      clock.onTurnEnd(() => log.push('second'));
    };
    clock.onTurnEnd(again);
    await advance(5);
    expectListsEqual(log, ['first', 'between', 'second'], 'order');
  }),
  clockCase('a chain of 1,000 onTurnEnd callbacks runs to completion', async ({ clock, advance }) => {
    let turns = 0;
    const next = (): void => {
      if (++turns < 1000) clock.onTurnEnd(next);
    };
    clock.onTurnEnd(next);
    for (let tries = 0; tries < 100 && turns < 1000; tries++) await advance(5);
    expectEqual(turns, 1000, 'turns');
  }),
  clockCase(
    'an error thrown by a timer is uncaught, and other timers still run',
    async ({ clock, advance, nextUncaughtError }) => {
      let others = 0;
      const bug = new SyntaxError('a bug of the owner');
      clock.setTimer(0, () => {
        throw bug;
      });
      clock.setTimer(2, () => others++);
      expect((await nextUncaughtError(10)) === bug, 'the error itself escapes');
      await advance(5);
      expectEqual(others, 1, 'calls of the other timer');
    },
  ),
  clockCase(
    'an error thrown by an onTurnEnd callback is uncaught, and the others run',
    async ({ clock, advance, nextUncaughtError }) => {
      let others = 0;
      const bug = new SyntaxError('a bug of the owner');
      clock.onTurnEnd(() => others++);
      clock.onTurnEnd(() => {
        throw bug;
      });
      clock.onTurnEnd(() => others++);
      expect((await nextUncaughtError(10)) === bug, 'the error itself escapes');
      await advance(5);
      expectEqual(others, 2, 'calls of the others');
    },
  ),
];
