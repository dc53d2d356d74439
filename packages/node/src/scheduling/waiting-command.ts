/**
 * A command that could not finish in its first attempt (`docs/internals/waiting.md`). Its owner is a connection, a
 * forwarded request or a call of the library. The owner has the command's deadline, and cancels the command when that
 * passes or the client leaves.
 *
 * 1. A command has at most one wait at a time, and keeps its arrival number through all of them.
 * 2. Each wait ends once: with a call of `onResume` or `onError`, or with `cancel`.
 * 3. The scheduler refers to a command only during a wait, so the owner may drop it at any other time.
 */
import { assert } from '@torc/base/assert';
import type { CommandQueue, QueuedCommand } from './command-queue.ts';

export const WAIT_REASONS = [
  'disk',
  'turn',
  'memory',
  'key-lock',
  'new-lock',
  'long-run',
  'preparation',
  'transaction',
  'pause',
  'sender',
] as const;

export type WaitReason = (typeof WAIT_REASONS)[number];

/** A wait ends when the queue or the promise allows it, or when the owner calls `resume`. */
export interface Wait<Step> {
  readonly reason: WaitReason;
  readonly queue?: CommandQueue;
  /** Resolves to the next step. */
  readonly until?: Promise<Step | undefined> | undefined;
  /** The next step, unless `until` ends the wait. */
  readonly next?: Step | undefined;
  /** Present if the command waits for its own work: the monotonic time at which that began. */
  readonly workBeganMs?: number | undefined;
  /** Stops the awaited work, or frees its result. It must be idempotent. */
  readonly release?: () => void;
}

export function waitIn<Step>(queue: CommandQueue, next: Step): Wait<Step> {
  return { reason: queue.reason, queue, next };
}

/** The part of `CommandScheduler` that its commands call. */
export interface WaitRegistry {
  add(command: WaitingCommand, wait: Wait<unknown>): void;
  delete(command: WaitingCommand, wait: Wait<unknown>): void;
  /** Called when the command's keys have been read from disk. */
  onLoaded(command: WaitingCommand): void;
  readonly onError: (error: unknown) => void;
}

/** These waits are short and depend on no lock, so new locks can wait for them without a deadlock. */
const KEEPS_PRECEDENCE: ReadonlySet<WaitReason> = new Set(['disk', 'turn', 'sender']);

/** The waits in which other commands or an operator delay a command. */
const QUEUES: ReadonlySet<WaitReason> = new Set(['turn', 'memory', 'key-lock', 'new-lock', 'transaction', 'pause']);

export class WaitingCommand<Step = unknown> implements QueuedCommand {
  readonly arrival: number;
  /** The position of the latest wait among all waits on this node, in the order in which they began. */
  waitNumber = 0;
  /** The point at which the next attempt continues. */
  step: Step | undefined = undefined;
  /** Whether a lock has delayed the command, which therefore goes before new locks. */
  hasPrecedence = false;
  /** The duration of the finished waits that had a `workBeganMs`. It counts as execution time. */
  workedMs = 0;
  /** Makes the next attempt. The owner must set it in the turn in which the first wait begins. */
  onResume: () => void = requireOwner;
  /** Receives an exception of the awaited work. */
  onError: (error: unknown) => void;
  readonly #registry: WaitRegistry;
  #wait: Wait<Step> | undefined = undefined;
  #release: (() => void) | undefined = undefined;
  #hasStarted = false;

  constructor(registry: WaitRegistry, arrival: number) {
    this.#registry = registry;
    this.arrival = arrival;
    this.onError = registry.onError;
  }

  /** Undefined between two waits, and after the last one. */
  get reason(): WaitReason | undefined {
    return this.#wait?.reason;
  }

  /** Whether `cancel` would leave no effect. A preparation, such as a flush, continues regardless. */
  get isCancellable(): boolean {
    return this.#wait !== undefined && this.#wait.reason !== 'preparation';
  }

  /** Whether the command waits for others, and has not begun a long run or preparation that `cancel` would waste. */
  get isQueued(): boolean {
    return this.#wait !== undefined && !this.#hasStarted && QUEUES.has(this.#wait.reason);
  }

  wait(wait: Wait<Step>): this {
    assert(this.#wait === undefined, 'a command has one wait at a time');
    this.#wait = wait;
    // A wait that keeps the step, such as the result of a long run, also keeps the way to free it.
    this.#release = wait.release ?? (wait.next === this.step ? this.#release : undefined);
    this.step = wait.next;
    this.#hasStarted ||= wait.reason === 'long-run' || wait.reason === 'preparation';
    this.hasPrecedence &&= KEEPS_PRECEDENCE.has(wait.reason);
    this.#registry.add(this, wait);
    const resumed = wait.until?.then(
      (step) => {
        if (this.#wait !== wait) return;
        this.step = step;
        this.resume();
      },
      (error: unknown) => (this.#wait === wait ? this.#fail(error) : this.#registry.onError(error)),
    );
    void resumed?.then(undefined, this.#registry.onError);
    return this;
  }

  /** Ends the wait, and makes the next attempt. */
  resume(): void {
    const { reason } = this;
    assert(reason !== undefined, 'only a waiting command can resume');
    if (reason === 'disk') this.#registry.onLoaded(this);
    this.#endWait();
    this.hasPrecedence ||= reason === 'key-lock' || reason === 'new-lock';
    this.onResume();
    if (this.#wait === undefined) this.hasPrecedence = false;
  }

  /** Calls `attempt` after each wait. Settles with its result or exception once it has begun no further wait. */
  repeat<T>(attempt: () => T | Promise<T> | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      this.onError = reject;
      this.onResume = () => {
        const outcome = new Promise<T>((settle) => settle(attempt() as T | Promise<T>));
        if (this.#wait !== undefined) return;
        this.#release?.();
        resolve(outcome);
      };
    });
  }

  /** Ends the wait, if there is one, without another attempt. A long run stops, and its keys are unlocked. */
  cancel(): void {
    this.#endWait();
    this.#release?.();
  }

  #fail(error: unknown): void {
    this.cancel();
    this.onError(error);
  }

  #endWait(): void {
    if (this.#wait !== undefined) this.#registry.delete(this, this.#wait);
    this.#wait = undefined;
  }
}

function requireOwner(): void {
  assert(false, 'a waiting command has an owner');
}
