/**
 * Virtual time: one queue of events for the whole simulated world.
 *
 * 1. Time moves only when the queue is empty of events that are due; it never goes back.
 * 2. Events run in order of time, then of their making. Two runs with the same calls are the same run.
 * 3. After every event, and before anything else, all promise continuations run (`drainMicrotasks`).
 * 4. One `run…` or `settle` at a time. Two that took turns in driving the world would do so as the machine's loop has
 *    it, and the run would not be decided by its seed; so the second one is refused.
 * 5. A turn is all events that were due when it began; then come the turn ends registered until then. A turn end that
 *    is registered meanwhile belongs to the next turn, which comes even if no event does.
 *
 * Caveat: an error that an event throws escapes from the `run…` call. Nothing is lost by it: the event is done, the
 * rest of the turn is still queued, and the next `run…` call goes on.
 */
import process from 'node:process';
import type { Timer } from '@torc/base/ports/clock';
import { type Event, EventQueue } from './event-queue.ts';

/** Nothing is left to happen, but what was waited for has not come. */
export class Stuck extends Error {
  override readonly name = 'Stuck';
}

export class Scheduler {
  readonly #queue: EventQueue = new EventQueue();
  #turnEnds: (() => void)[] = [];
  /** The remaining callbacks of the turn end that is being run. */
  #ending: (() => void)[] = [];
  #nowMs = 0;
  #sequence = 0;
  #isRunning = false;

  nowMs(): number {
    return this.#nowMs;
  }

  /** Runs `run` once at `dueMs` of virtual time, or next if that has passed. */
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

  /** Runs until nothing is left to happen. `maxTurns` bounds a world that never rests. */
  async runUntilIdle(maxTurns: number = MAX_TURNS): Promise<void> {
    if (!(await this.#run(() => false, Number.POSITIVE_INFINITY, maxTurns))) return;
    throw new Stuck(`still busy after ${maxTurns} turns`);
  }

  /** Runs until `condition` holds: true. False when nothing is left to happen, or at `limitMs` from now. */
  async runUntil(condition: () => boolean, limitMs: number = Number.POSITIVE_INFINITY): Promise<boolean> {
    await this.#run(condition, this.#nowMs + limitMs, MAX_TURNS);
    return condition();
  }

  /** Lets `ms` of virtual time pass, with everything that happens in it. */
  async runFor(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    await this.#run(() => false, endMs, MAX_TURNS);
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** Runs until `work` is settled and gives its outcome. `Stuck` when nothing is left that could settle it. */
  async settle<T>(work: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    work.then(mark, mark);
    if (!(await this.runUntil(() => settled))) throw new Stuck('nothing is left to happen, and the promise is pending');
    return work;
  }

  /** True: stopped by the condition or the turn limit. False: idle, or the next event lies beyond `endMs`. */
  async #run(stop: () => boolean, endMs: number, maxTurns: number): Promise<boolean> {
    if (this.#isRunning) throw new Error('the world is being run already: settle one promise at a time');
    this.#isRunning = true;
    try {
      return await this.#turnsUntil(stop, endMs, maxTurns);
    } finally {
      this.#isRunning = false;
    }
  }

  /** A callback that throws, or a stop, leaves other turn ends in `#ending`: they are the first thing of the next run. */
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

  /** Moves time to the next event. False: there is none up to `endMs`. */
  #beginTurn(endMs: number): boolean {
    const next = this.#queue.peek();
    if (next === undefined || next.dueMs > endMs) return false;
    this.#nowMs = next.dueMs;
    return true;
  }

  /** The next event that is due now and was made before the turn began. */
  #takeDue(madeBefore: number): Event['run'] {
    const next = this.#queue.peek();
    if (next === undefined || next.dueMs > this.#nowMs || next.sequence >= madeBefore) return undefined;
    this.#queue.pop();
    const { run } = next;
    next.run = undefined;
    return run;
  }
}

const MAX_TURNS = 10_000_000;

/** So many drains are done within one turn of the machine's own loop; then signals and messages of processes get theirs. */
const DRAINS_IN_A_ROW = 512;

let drains = 0;

/**
 * Lets every promise continuation that is ready run, however long their chain is. A fixed number of awaits would not:
 * a longer chain would then depend on how deep the code under test happens to nest.
 *
 * To be called from inside a continuation: a tick that is asked for there comes when no continuation is left, and costs
 * a fraction of a turn of the machine's loop.
 */
function drainMicrotasks(): Promise<void> {
  drains += 1;
  if (drains % DRAINS_IN_A_ROW === 0) return new Promise((resolve) => setImmediate(resolve));
  return new Promise((resolve) => process.nextTick(resolve));
}
