/**
 * Detects stalls of the event loop, and measures their causes. It sets no timer: the server reports each task that it
 * starts, and the recorder adds up the time of the tasks in each turn.
 *
 * 1. A turn is over when a task starts after the loop was idle, or polled for I/O after the `turn-end` task. Its
 *    duration excludes idle time, and includes the promise callbacks and timers after `turn-end`. Consecutive turns
 *    that offer neither sign are measured as one.
 * 2. A short turn costs only clock readings. The scheduler's times are read after a stall, and are compared with a
 *    baseline that is renewed after every `BASELINE_BUSY_MS` of work. Waits in the short turns since the baseline can
 *    therefore be attributed to the stall.
 * 3. A thread that is woken late seems idle. This is noticed only if a timer was due, and has the cause `wake-up`.
 */
import { TASK, type Task, type TaskTimer } from '@torc/base/ports/task-timer';
import { STALL_THRESHOLD_MS, type StallPart } from '@torc/commands/admin/info/stall-log';
import { BACKGROUND_WORK_KINDS } from '@torc/node/pacing/shares';
import { splitStall, type StallMeasurements } from './split-stall.ts';
import type { SchedulerTimes } from '../process/scheduler-times.ts';
import type { ThreadMonitor } from './thread-monitor.ts';

/** The names of the tasks, indexed by `Task`, followed by the kinds of background work. */
const TASK_NAMES: readonly string[] = [...Object.keys(TASK), ...BACKGROUND_WORK_KINDS];

export const STALL_CAUSES: readonly string[] = [...TASK_NAMES, 'gc', 'cpu-wait', 'wake-up', 'blocked'];

const BASELINE_BUSY_MS = 10;

/** The idle time is not read after a shorter gap between two tasks, which saves a clock reading per socket read. */
const MIN_IDLE_MS = 0.05;

export type StallListener = (durationMs: number, parts: readonly StallPart[]) => void;

/** A stall whose garbage collections may not have been reported yet. */
interface PendingStall extends StallMeasurements {
  readonly beganMs: number;
  readonly endedMs: number;
  gcMs: number;
}

export class StallRecorder implements TaskTimer {
  readonly #thread: ThreadMonitor;
  readonly #listener: StallListener;
  /** The time of each task in this turn, up to `#taskSinceMs`. */
  readonly #taskMs = new Float64Array(TASK_NAMES.length);
  readonly #pending = new Set<PendingStall>();
  #task: Task = TASK.other;
  #taskSinceMs = 0;
  #turnBeganMs = 0;
  #hasTurnEnded = false;
  #gcMs = 0;
  #totalIdleMs = 0;
  /** The length of the last idle period, and the earliest time at which it can have ended. */
  #sleptMs = 0;
  #wokeMs = 0;
  #baseline: SchedulerTimes | undefined;
  /** The duration of the turns since the baseline, and of their disk calls. */
  #busyMs = 0;
  #diskMs = 0;

  constructor(thread: ThreadMonitor, listener: StallListener) {
    this.#thread = thread;
    this.#listener = listener;
    thread.observeCollections((beganMs, durationMs) => this.#collected(beganMs, durationMs));
    this.#totalIdleMs = thread.idleMs();
    this.#renewBaseline();
  }

  enter(task: Task): Task {
    const outer = this.#task;
    const elapsedMs = this.#chargeTask();
    if (outer === TASK.other) {
      const followsPoll = task === TASK.commands || task === TASK['peer-messages'] || task === TASK['turn-end'];
      const isNewTurn = this.#hasTurnEnded && followsPoll;
      const wasIdle = (isNewTurn || elapsedMs >= MIN_IDLE_MS) && this.#subtractIdleTime(elapsedMs);
      if (isNewTurn || wasIdle) this.#finishTurn();
      if (task === TASK['turn-end']) this.#hasTurnEnded = true;
    }
    this.#task = task;
    return outer;
  }

  leave(outer: Task): void {
    this.#chargeTask();
    this.#task = outer;
  }

  worked(kind: string, beganMs: number): void {
    // Entering a task first removes any idle time from the running one.
    const outer = this.enter(this.#task);
    const ms = Math.min(this.#taskSinceMs - beganMs, this.#taskMs[outer] as number);
    this.#addTime(outer, -ms);
    this.#addTime(TASK_NAMES.indexOf(kind), ms);
  }

  /** Call after entering the task of a timer that was due at `dueMs`. */
  timerFired(dueMs: number): void {
    const lateMs = Math.min(this.#wokeMs - dueMs, this.#sleptMs);
    // Systems other than Linux delay timers on purpose, Windows by up to 16 ms.
    if (lateMs <= STALL_THRESHOLD_MS || this.#baseline === undefined) return;
    this.#sleptMs = 0;
    this.#listener(lateMs, [['wake-up', lateMs]]);
  }

  close(): void {
    this.#thread.close();
  }

  /** Adds the time since the last call to the running task, and returns it. */
  #chargeTask(): number {
    const nowMs = this.#thread.nowMs();
    const elapsedMs = nowMs - this.#taskSinceMs;
    this.#taskSinceMs = nowMs;
    this.#addTime(this.#task, elapsedMs);
    return elapsedMs;
  }

  #addTime(index: number, ms: number): void {
    this.#taskMs[index] = (this.#taskMs[index] as number) + ms;
  }

  /** Returns whether the loop was idle in the `gapMs` since the last task. */
  #subtractIdleTime(gapMs: number): boolean {
    const totalIdleMs = this.#thread.idleMs();
    const sleptMs = Math.min(totalIdleMs - this.#totalIdleMs, gapMs);
    this.#totalIdleMs = totalIdleMs;
    if (sleptMs <= 0) return false;
    this.#addTime(TASK.other, -sleptMs);
    this.#sleptMs = sleptMs;
    this.#wokeMs = this.#taskSinceMs - gapMs + sleptMs;
    return true;
  }

  #finishTurn(): void {
    const taskMs = this.#taskMs;
    let durationMs = 0;
    for (let index = 0; index < taskMs.length; index += 1) durationMs += taskMs[index] as number;
    this.#busyMs += durationMs;
    this.#diskMs += (taskMs[TASK.sync] as number) + (taskMs[TASK.read] as number) + (taskMs[TASK.write] as number);
    if (durationMs > STALL_THRESHOLD_MS) this.#recordStall(durationMs);
    else if (this.#busyMs >= BASELINE_BUSY_MS) this.#renewBaseline();
    // `fill` is a call into V8's runtime, which costs more than the rest of a short turn's measurement.
    for (let index = 0; index < taskMs.length; index += 1) taskMs[index] = 0;
    this.#turnBeganMs = this.#taskSinceMs;
    this.#hasTurnEnded = false;
    this.#gcMs = 0;
  }

  #recordStall(durationMs: number): void {
    const before = this.#baseline;
    const outsideDiskMs = this.#busyMs - this.#diskMs;
    const endedMs = this.#taskSinceMs;
    const after = this.#renewBaseline();
    const isKnown = before !== undefined && after !== undefined;
    const stall: PendingStall = {
      beganMs: this.#turnBeganMs,
      endedMs,
      tasks: TASK_NAMES.map((name, index) => [name, this.#taskMs[index] as number]),
      gcMs: this.#gcMs,
      offCpuMs: isKnown ? outsideDiskMs - (after.runningMs - before.runningMs) : 0,
      runQueueMs: isKnown ? after.runQueueMs - before.runQueueMs : 0,
    };
    this.#pending.add(stall);
    this.#thread.afterCollections(() => {
      this.#pending.delete(stall);
      this.#listener(durationMs, splitStall(stall));
    });
  }

  #renewBaseline(): SchedulerTimes | undefined {
    this.#baseline = this.#thread.schedulerTimes();
    this.#busyMs = 0;
    this.#diskMs = 0;
    // The thread may have lost its CPU during that reading. The baseline includes this wait, so the next turn must not.
    this.#taskSinceMs = this.#thread.nowMs();
    return this.#baseline;
  }

  #collected(beganMs: number, durationMs: number): void {
    if (beganMs >= this.#turnBeganMs) this.#gcMs += durationMs;
    for (const stall of this.#pending) {
      if (beganMs >= stall.beganMs && beganMs < stall.endedMs) stall.gcMs += durationMs;
    }
  }
}
