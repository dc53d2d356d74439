/** Tests the stall recorder on a scripted thread. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TASK } from '@torc/base/ports/task-timer';
import { StallRecorder } from '../../src/stalls/stall-recorder.ts';
import type { SchedulerTimes } from '../../src/process/scheduler-times.ts';
import type { CollectionListener, ThreadMonitor } from '../../src/stalls/thread-monitor.ts';

class ScriptedThread implements ThreadMonitor {
  readonly recorder: StallRecorder;
  schedulerReads = 0;
  collected: CollectionListener = () => {};
  readonly #isLinux: boolean;
  readonly #ms = { running: 0, queued: 0, blocked: 0, idle: 0 };
  readonly #callbacks: (() => void)[] = [];
  readonly #stalls: string[] = [];

  constructor({ isLinux } = { isLinux: true }) {
    this.#isLinux = isLinux;
    this.recorder = new StallRecorder(this, (durationMs, parts) => {
      this.#stalls.push(`${durationMs}: ${parts.map((part) => part.join(' ')).join(', ')}`);
    });
  }

  nowMs(): number {
    return Object.values(this.#ms).reduce((sum, ms) => sum + ms);
  }

  idleMs(): number {
    return this.#ms.idle;
  }

  schedulerTimes(): SchedulerTimes | undefined {
    this.schedulerReads += 1;
    return this.#isLinux ? { runningMs: this.#ms.running, runQueueMs: this.#ms.queued } : undefined;
  }

  observeCollections(listener: CollectionListener): void {
    this.collected = listener;
  }

  afterCollections(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  close(): void {}

  spend(state: 'running' | 'queued' | 'blocked' | 'idle', ms: number): void {
    this.#ms[state] += ms;
  }

  run(task: keyof typeof TASK, ms: number, nested?: () => void): void {
    const outer = this.recorder.enter(TASK[task]);
    this.spend('running', ms);
    nested?.();
    this.recorder.leave(outer);
  }

  /** Ends the current turn, and returns all stalls so far. */
  stalls(): readonly string[] {
    this.spend('idle', 1);
    this.run('timers', 0);
    for (const callback of this.#callbacks.splice(0)) callback();
    return this.#stalls;
  }
}

test('short turns are no stall, whether or not the loop is idle between them', () => {
  const thread = new ScriptedThread();
  for (let turn = 0; turn < 3; turn += 1) {
    thread.run('commands', 3);
    thread.run('turn-end', 1);
  }
  for (let turn = 0; turn < 3; turn += 1) {
    thread.spend('idle', 100);
    thread.run('timers', 4);
  }
  assert.deepEqual(thread.stalls(), []);
});

test('short turns read the scheduler times once per 10 ms of work', () => {
  const thread = new ScriptedThread();
  for (let turn = 0; turn < 100; turn += 1) {
    thread.run('commands', 0.25);
    thread.spend('idle', 100);
  }
  assert.equal(thread.schedulerReads, 1 + 2);
});

test('a stall includes all tasks of a turn, nested disk calls, and the background work after its end', () => {
  const thread = new ScriptedThread();
  thread.run('commands', 2);
  thread.run('commands', 2);
  thread.run('turn-end', 1, () => thread.run('sync', 0, () => thread.spend('blocked', 5)));
  thread.spend('running', 0.5);
  const beganMs = thread.nowMs();
  thread.spend('running', 3);
  thread.recorder.worked('expiry', beganMs);
  assert.deepEqual(thread.stalls(), ['13.5: sync 5, commands 4, expiry 3, turn-end 1, other 0.5']);
});

test('background work that awaited something is not charged for the idle time', () => {
  const thread = new ScriptedThread();
  thread.spend('idle', 100);
  thread.recorder.worked('expiry', 0);
  assert.deepEqual(thread.stalls(), []);
});

test('a stall includes its own garbage collections, even if they are reported after it', () => {
  const thread = new ScriptedThread();
  thread.run('commands', 4);
  thread.run('turn-end', 0);
  thread.run('commands', 10);
  thread.collected(1, 2);
  thread.collected(5, 3);
  thread.run('turn-end', 0);
  thread.run('commands', 2);
  thread.collected(9, 4);
  thread.collected(15, 1);
  assert.deepEqual(thread.stalls(), ['10: gc 7, commands 3']);
});

test('a wait for a CPU is a cause on Linux, and counts for the task elsewhere', () => {
  const stalls = [true, false].flatMap((isLinux) => {
    const thread = new ScriptedThread({ isLinux });
    thread.run('sync', 0, () => thread.spend('blocked', 4));
    thread.spend('idle', 1);
    thread.run('peer-messages', 1, () => thread.spend('queued', 8));
    return thread.stalls();
  });
  assert.deepEqual(stalls, ['9: cpu-wait 8, peer-messages 1', '9: peer-messages 9']);
});

test('sleeping past several timers is one wake-up stall, and a timer delayed by work is none', () => {
  const thread = new ScriptedThread();
  thread.spend('idle', 30);
  for (const dueMs of [10, 12]) thread.run('timers', 0, () => thread.recorder.timerFired(dueMs));
  thread.spend('idle', 30);
  thread.run('commands', 9);
  thread.run('timers', 0, () => thread.recorder.timerFired(61));
  assert.deepEqual(thread.stalls(), ['20: wake-up 20', '9: commands 9']);
});
