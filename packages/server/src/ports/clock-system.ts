/**
 * The `Clock` port, implemented with the system clock and Node.js timers.
 *
 * 1. A callback never runs before its delay has passed. Node.js can fire early (it rounds to milliseconds, and treats
 *    delays above 2^31 ms as 1), so the timer is then set again for the remainder.
 * 2. All `onTurnEnd` callbacks of an event-loop turn share one `setImmediate`, and registering one allocates nothing
 *    once the queue has grown. Callbacks that are registered by such a callback run in the next turn.
 * 3. An error in a callback escapes as an uncaught exception. Later callbacks still run.
 * 4. No callback runs after `close`.
 */
// Imported because the global `performance` is a getter, which makes each use 50% slower.
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { assert } from '@torc/base/assert';
import { DurationHistogram } from '@torc/base/duration-histogram';
import type { Clock, ThreadWaits, Timer } from '@torc/base/ports/clock';
import { NO_TASK_TIMER, TASK, type TaskTimer } from '@torc/base/ports/task-timer';
import { readCpuAllotment } from '../process/cpu-allotment.ts';
import { type SchedulerTimes, SchedulerTimesReader } from '../process/scheduler-times.ts';
import type { StallRecorder } from '../stalls/stall-recorder.ts';
import { WaitMeter } from '../stalls/wait-meter.ts';
import { REAL_TIMERS } from './real-timers.ts';

/** Node.js stores a timer delay in a signed 32-bit integer. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;
/** Interval between lag samples. An idle process is woken less often. */
const SAMPLE_MS = { busy: 50, idle: 1000 };
/** Interval between the timers that measure pauses, while the process has any. */
const PAUSE_SAMPLE_MS = 10;

export class SystemClock implements Clock {
  /** Event loop delays, sampled twenty times per second while the process is busy. */
  readonly lags: DurationHistogram = new DurationHistogram();
  tasks: TaskTimer = NO_TASK_TIMER;
  #stallRecorder: StallRecorder | undefined;
  #schedulerReader: SchedulerTimesReader | undefined;
  /** Created by the first `takeWaits`. */
  #waitMeter: WaitMeter | undefined;
  #pauseSampler: NodeJS.Timeout | undefined;
  readonly #timers: Set<SystemTimer> = new Set();
  readonly #turnEnds: ((() => void) | undefined)[] = [];
  /** The index in `#turnEnds` of the first callback that has not run yet. `#tail` is the index after the last one. */
  #head = 0;
  #tail = 0;
  #turnEndIsSet = false;
  #isProlonged = false;
  #lagMs = 0;
  #closed = false;
  #keepsAlive = true;
  #nextSampleMs = 0;
  #sampler: NodeJS.Timeout | undefined;
  /**
   * How active the process is, which determines how often event loop lag is sampled. It is `busy` if `onTurnEnd`
   * callbacks have run since the last sample, and `quiet` if not. It is `idle` once sampling has slowed to the long
   * interval.
   */
  #activity: 'idle' | 'quiet' | 'busy' = 'quiet';

  constructor() {
    this.#sampleIn(SAMPLE_MS.busy);
  }

  /** Reports all tasks to `recorder`, which is closed with the clock. */
  recordStalls(recorder: StallRecorder): void {
    this.#stallRecorder = recorder;
    this.tasks = recorder;
  }

  monotonicMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  cpuMs(): number {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1000;
  }

  lagMs(): number {
    return this.#lagMs;
  }

  takeWaits(): ThreadWaits {
    const sources = { processCpuMs, schedulerTimes: () => this.#schedulerTimes(), cpuAllotment: readCpuAllotment };
    this.#waitMeter ??= new WaitMeter(sources, performance.now());
    return this.#waitMeter.take(performance.now());
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    assert(Number.isFinite(delayMs) && delayMs >= 0, 'clock.setTimer: the delay must be finite and >= 0');
    const timer = new SystemTimer(performance.now() + delayMs, callback, this.#timers, this.#run);
    if (!this.#keepsAlive) timer.unref();
    if (!this.#closed) timer.set();
    return timer;
  }

  onTurnEnd(callback: () => void): void {
    if (this.#closed) return;
    this.#turnEnds[this.#tail++] = callback;
    if (this.#turnEndIsSet) return;
    this.#turnEndIsSet = true;
    REAL_TIMERS.setImmediate(this.#endTurn);
  }

  prolongTurn(): void {
    this.#isProlonged = true;
  }

  /** Lets the process exit although timers are pending, including those that are set later. */
  unref(): void {
    this.#keepsAlive = false;
    for (const timer of this.#timers) timer.unref();
  }

  /** Stops the lag sampling and the stall recorder, and cancels all timers and pending callbacks. */
  close(): void {
    this.#closed = true;
    this.#schedulerReader?.close();
    this.#stallRecorder?.close();
    this.#stallRecorder = undefined;
    this.tasks = NO_TASK_TIMER;
    REAL_TIMERS.clearTimeout(this.#sampler);
    REAL_TIMERS.clearTimeout(this.#pauseSampler);
    for (const timer of this.#timers) timer.cancel();
    this.#head = 0;
    this.#tail = 0;
    this.#turnEnds.length = 0;
  }

  readonly #run = (dueMs: number, callback: () => void): void => {
    const nowMs = performance.now();
    this.#lagMs = Math.max(0, nowMs - dueMs);
    this.#measureWaits(dueMs, nowMs);
    const outer = this.tasks.enter(TASK.timers);
    try {
      this.#stallRecorder?.timerFired(dueMs);
      callback();
    } finally {
      this.tasks.leave(outer);
    }
  };

  #schedulerTimes(): SchedulerTimes | undefined {
    return this.#closed ? undefined : (this.#schedulerReader ??= new SchedulerTimesReader()).read();
  }

  #measureWaits(dueMs: number, nowMs: number): void {
    if (this.#waitMeter?.timerFired(dueMs, nowMs) !== true || this.#pauseSampler !== undefined) return;
    const sample = (): void => {
      this.#pauseSampler = undefined;
      this.#measureWaits(nowMs + PAUSE_SAMPLE_MS, performance.now());
    };
    this.#pauseSampler = REAL_TIMERS.setTimeout(sample, PAUSE_SAMPLE_MS).unref();
  }

  #sampleIn(delayMs: number): void {
    REAL_TIMERS.clearTimeout(this.#sampler);
    this.#nextSampleMs = performance.now() + delayMs;
    this.#sampler = REAL_TIMERS.setTimeout(() => this.#run(this.#nextSampleMs, this.#sample), delayMs).unref();
  }

  readonly #sample = (): void => {
    this.lags.observe(this.#lagMs * 1000);
    const isBusy = this.#activity === 'busy';
    this.#activity = isBusy ? 'quiet' : 'idle';
    this.#sampleIn(isBusy ? SAMPLE_MS.busy : SAMPLE_MS.idle);
  };

  readonly #endTurn = (): void => {
    if (this.#isProlonged) {
      this.#isProlonged = false;
      return void REAL_TIMERS.setImmediate(this.#endTurn);
    }
    if (this.#activity === 'idle' && !this.#closed) this.#sampleIn(SAMPLE_MS.busy);
    this.#activity = 'busy';
    const end = this.#tail;
    const outer = this.tasks.enter(TASK['turn-end']);
    try {
      while (this.#head < end) {
        const callback = this.#turnEnds[this.#head];
        this.#turnEnds[this.#head++] = undefined;
        callback?.();
      }
    } finally {
      this.tasks.leave(outer);
      this.#turnEndIsSet = this.#head < this.#tail;
      if (this.#turnEndIsSet) REAL_TIMERS.setImmediate(this.#endTurn);
      else this.#head = this.#tail = 0;
    }
  };
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

type TimerRunner = (dueMs: number, callback: () => void) => void;

class SystemTimer implements Timer {
  readonly #dueMs: number;
  readonly #callback: () => void;
  readonly #pending: Set<SystemTimer>;
  readonly #run: TimerRunner;
  #handle: NodeJS.Timeout | undefined;
  #keepsAlive = true;

  constructor(dueMs: number, callback: () => void, pending: Set<SystemTimer>, run: TimerRunner) {
    this.#dueMs = dueMs;
    this.#callback = callback;
    this.#pending = pending;
    this.#run = run;
  }

  set(): void {
    this.#pending.add(this);
    const leftMs = Math.max(0, Math.ceil(this.#dueMs - performance.now()));
    this.#handle = REAL_TIMERS.setTimeout(this.#fire, Math.min(leftMs, LONGEST_DELAY_MS));
    if (!this.#keepsAlive) this.#handle.unref();
  }

  unref(): void {
    this.#keepsAlive = false;
    this.#handle?.unref();
  }

  cancel(): void {
    REAL_TIMERS.clearTimeout(this.#handle);
    this.#pending.delete(this);
  }

  readonly #fire = (): void => {
    if (performance.now() < this.#dueMs) {
      this.set();
      return;
    }
    this.#pending.delete(this);
    this.#run(this.#dueMs, this.#callback);
  };
}
