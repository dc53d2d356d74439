/**
 * Repeats an update or a transaction after conflicts. Only a conflict is retried. Any error ends the call, so a write
 * with an unknown outcome is never sent twice.
 *
 * The call's deadline limits when an attempt may start. Each attempt has a whole timeout of its own, so the call ends
 * within a timeout after it. If an attempt had only the remaining time, a commit just before the deadline would end as
 * `unknown`, and in an overloaded queue no call would have enough time left to succeed.
 */
import type { CallOptions } from './call.ts';
import { describeUpdate } from './call-failure.ts';
import { Deadline } from './deadline.ts';
import { TorcError } from './errors.ts';
import type { StoreCalls } from './store-calls.ts';

/** The range of the longest pause after a conflict. Published in `docs/reference/limits.md`. */
const FIRST_BACKOFF_MS = 2;
const MAX_BACKOFF_MS = 100;

const OWN_WRITES = "The function's own writes also conflict, unless they are part of its transaction: use view.in(tx)";

/** Runs one attempt by its deadline. Returns `undefined` after a conflict. */
type RunAttempt<T> = (deadline: Deadline) => Promise<{ readonly result: T } | undefined>;

/** Create this when the call begins, because that starts its deadline. */
export class Retries {
  readonly deadline: Deadline;
  readonly #calls: StoreCalls;
  readonly #options: CallOptions;

  constructor(calls: StoreCalls, options: CallOptions) {
    this.#calls = calls;
    this.#options = options;
    this.deadline = new Deadline(calls, options);
  }

  /** Waits for this store's earlier updates of the keys, and then runs `attempt` until it returns a result. */
  untilCommitted<T>(names: readonly string[], attempt: RunAttempt<T>): Promise<T> {
    // No attempt starts after the deadline, even if the keys are free.
    this.deadline.callOptions();
    return this.#calls.inTurn(names, this.deadline, () => this.#repeat(names, attempt));
  }

  async #repeat<T>(names: readonly string[], attempt: RunAttempt<T>): Promise<T> {
    for (let conflictCount = 1; ; conflictCount += 1) {
      const committed = await attempt(new Deadline(this.#calls, this.#options));
      if (committed !== undefined) return committed.result;
      await this.pause(names, conflictCount);
    }
  }

  /** Waits before the next attempt. Throws `timed-out` at the deadline. */
  async pause(names: readonly string[], conflictCount: number): Promise<void> {
    // The pause is random, so that processes which have collided once do not collide again.
    const pauseMs = Math.random() * Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** (conflictCount - 1));
    try {
      await this.deadline.waitFor((call) => call.sleep(pauseMs));
    } catch (error) {
      if (!(error instanceof TorcError && error.code === 'timed-out')) throw error;
      const text = `the call timed out after ${conflictCount} conflicts with other writes: nothing was written`;
      throw new TorcError('timed-out', `${text} (${describeUpdate(names)}). ${OWN_WRITES}`, { cause: error });
    }
  }
}
