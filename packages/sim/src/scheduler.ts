/**
 * Virtual time: a single event queue for the whole simulation.
 *
 * 1. Time advances only when no event is due, and never goes back.
 * 2. Events run in order of due time, then of creation. The same calls therefore produce the same run.
 * 3. After each event, all promise continuations run before anything else (`drainMicrotasks`).
 * 4. The methods that run events, such as `runFor`, `runUntil` and `settle`, must not overlap; a second call throws.
 *    The real event loop would interleave the two calls, and the seed would no longer determine the run.
 * 5. A simulated event-loop turn runs all events that were due when it began, then the turn-end callbacks registered so
 *    far. A callback registered by another turn-end callback runs in the next turn, which happens even if there are no
 *    events.
 *
 * Caveat: an error thrown by an event propagates to the caller of the method that ran it. No events are lost: the rest
 * of the turn stays queued, and the next call continues with it.
 */
import process from 'node:process';
import type { Timer } from '@torc/base/ports/clock';
import { type Event, EventQueue } from './event-queue.ts';

/** Thrown when a wait cannot finish: no events are left, or the turn limit was reached. */
export class SimulationStuckError extends Error {
  override readonly name = 'SimulationStuckError';
}

export class Scheduler {
  readonly #queue: EventQueue = new EventQueue();
  #turnEnds: (() => void)[] = [];
  /** Callbacks registered for the end of the current simulated event-loop turn that have not run yet. */
  #ending: (() => void)[] = [];
  #nowMs = 0;
  #sequence = 0;
  #isRunning = false;

  nowMs(): number {
    return this.#nowMs;
  }

  /** Runs `run` once at virtual time `dueMs`, or as soon as possible if that time has passed. */
  at(dueMs: number, run: () => void): Timer {
    const event: Event = { dueMs: Math.max(dueMs, this.#nowMs), sequence: this.#sequence++, run };
    this.#queue.push(event);
    return {
      cancel(): void {
        event.run = undefined;
      },
    };
  }

  onTurnEnd(callback: () => void): void {
    this.#turnEnds.push(callback);
  }

  /** Runs until no events are left. Throws `SimulationStuckError` after `maxTurns` turns. */
  async runUntilIdle(maxTurns: number = MAX_TURNS): Promise<void> {
    if (!(await this.#run(() => false, Number.POSITIVE_INFINITY, maxTurns))) return;
    throw new SimulationStuckError(`still busy after ${maxTurns} turns`);
  }

  /** Runs until `condition` holds, and returns true. Returns false if no events are left, or after `limitMs`. */
  async runUntil(condition: () => boolean, limitMs: number = Number.POSITIVE_INFINITY): Promise<boolean> {
    await this.#run(condition, this.#nowMs + limitMs, MAX_TURNS);
    return condition();
  }

  /** Advances virtual time by `ms`, running all events that become due. */
  async runFor(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    await this.#run(() => false, endMs, MAX_TURNS);
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** Runs until `work` settles, and returns its result. Throws `SimulationStuckError` if events or turns run out. */
  async settle<T>(work: Promise<T>, maxTurns: number = MAX_TURNS): Promise<T> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    work.then(mark, mark);
    const hasEvents = await this.#run(() => settled, Number.POSITIVE_INFINITY, maxTurns);
    if (settled) return work;
    const reason = hasEvents ? `${maxTurns} turns have passed` : 'no events are left';
    throw new SimulationStuckError(`the promise is still pending at ${this.#nowMs} ms, but ${reason}`);
  }

  /**
   * Runs events. Returns true when `stop` returns true or after `maxTurns` simulated event-loop turns, and false if no
   * further event is due by `endMs`.
   */
  async #run(stop: () => boolean, endMs: number, maxTurns: number): Promise<boolean> {
    if (this.#isRunning) throw new Error('the scheduler is already running: settle one promise at a time');
    this.#isRunning = true;
    try {
      return await this.#turnsUntil(stop, endMs, maxTurns);
    } finally {
      this.#isRunning = false;
    }
  }

  /**
   * Runs simulated event-loop turns until `stop` returns true or a limit is reached. If a turn is cut short by `stop`
   * or by an exception, its remaining end-of-turn callbacks stay in `#ending`, and the next call runs them first.
   */
  async #turnsUntil(stop: () => boolean, endMs: number, maxTurns: number): Promise<boolean> {
    await Promise.resolve();
    await drainMicrotasks();
    if (stop()) return true;
    for (let turn = 0; turn < maxTurns; turn++) {
      if (this.#ending.length === 0 && this.#turnEnds.length > 0) {
        this.#ending = this.#turnEnds;
        this.#turnEnds = [];
      }
      const isEnd = this.#ending.length > 0;
      if (!isEnd && !this.#beginTurn(endMs)) return false;
      const madeBefore = this.#sequence;
      for (;;) {
        const run = isEnd ? this.#ending.shift() : this.#takeDue(madeBefore);
        if (run === undefined) break;
        run();
        await drainMicrotasks();
        if (stop()) return true;
      }
    }
    return true;
  }

  /**
   * Begins a simulated event-loop turn, advancing time to the next event. Returns false if no event is due by `endMs`.
   */
  #beginTurn(endMs: number): boolean {
    const next = this.#queue.peek();
    if (next === undefined || next.dueMs > endMs) return false;
    this.#nowMs = next.dueMs;
    return true;
  }

  /** Dequeues the next event that is due and was created before the current simulated event-loop turn began. */
  #takeDue(madeBefore: number): Event['run'] {
    const next = this.#queue.peek();
    if (next === undefined || next.dueMs > this.#nowMs || next.sequence >= madeBefore) return undefined;
    this.#queue.pop();
    const { run } = next;
    next.run = undefined;
    return run;
  }
}

export const MAX_TURNS = 10_000_000;

/**
 * After this many calls to `drainMicrotasks`, the scheduler yields to the real event loop, so that signals and messages
 * from other processes are handled.
 */
const DRAINS_IN_A_ROW = 512;

let drains = 0;

/**
 * Waits until all ready promise continuations have run, however long their chains are. A fixed number of awaits would
 * make the result depend on how deeply the code under test nests its promises.
 *
 * Must be called from a continuation. A `nextTick` requested there runs once the microtask queue is empty, and is much
 * cheaper than a turn of the real event loop.
 */
function drainMicrotasks(): Promise<void> {
  drains += 1;
  if (drains % DRAINS_IN_A_ROW === 0) return new Promise((resolve) => setImmediate(resolve));
  return new Promise((resolve) => process.nextTick(resolve));
}
