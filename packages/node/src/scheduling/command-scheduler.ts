/**
 * Counts the waiting commands of a node, and resumes those in queues (`docs/internals/waiting.md`).
 *
 * 1. The oldest command of all open queues resumes first. Its attempt is made before the next command is chosen, so a
 *    resource wakes only as many commands as it has room for.
 * 2. Only a few commands resume in each event-loop turn, and none once the turn is full.
 * 3. The commands that a lock has delayed go before the next lock. Consecutive locks would otherwise starve them.
 */
import { assert } from '@torc/base/assert';
import type { Clock } from '@torc/base/ports/clock';
import { handleBackgroundError } from '@torc/storage/background-errors';
import { ClientPatience } from './client-patience.ts';
import { CommandQueue, type QueuedCommand } from './command-queue.ts';
import type { TurnBudget } from './turn-budget.ts';
import { type Wait, WAIT_REASONS, WaitingCommand, type WaitReason, type WaitRegistry } from './waiting-command.ts';

const RESUMES_PER_TURN = 8;

/**
 * The minimum fraction of the ready commands that resumes in a turn. A very long queue would otherwise take seconds.
 */
const MIN_RESUMED_SHARE = 1 / 32;

export class CommandScheduler {
  /** The commands that only need a turn with room for them. */
  readonly nextTurn: CommandQueue = new CommandQueue('turn', () => true);
  readonly patience: ClientPatience = new ClientPatience();
  readonly #clock: Clock;
  readonly #budget: TurnBudget;
  readonly #registry: WaitRegistry;
  readonly #counts = Object.fromEntries(WAIT_REASONS.map((reason) => [reason, 0])) as Record<WaitReason, number>;
  /** The queues that are not empty. There are two for each lock, and a few others. */
  readonly #queues = new Set<CommandQueue>();
  readonly #withPrecedence = new Set<WaitingCommand>();
  #lastArrival = 0;
  #lastWaitNumber = 0;
  #oldestLoaded = Number.POSITIVE_INFINITY;
  #isWakeSet = false;

  constructor(clock: Clock, budget: TurnBudget) {
    this.#clock = clock;
    this.#budget = budget;
    this.#registry = {
      add: (command, wait) => this.#add(command, wait),
      delete: (command, wait) => this.#delete(command, wait),
      onLoaded: ({ waitNumber }) => (this.#oldestLoaded = Math.min(this.#oldestLoaded, waitNumber)),
      onError: (error) => handleBackgroundError(clock, error),
    };
    // Without this call, new commands could fill every turn before the waiting ones.
    budget.onRenewed = () => this.#resumeReady();
  }

  /** The number of commands that wait now, by reason. */
  get counts(): Readonly<Record<WaitReason, number>> {
    return this.#counts;
  }

  /** Gives a command its arrival number. Call it before the command's first wait. */
  newCommand<Step>(): WaitingCommand<Step> {
    this.#lastArrival += 1;
    return new WaitingCommand(this.#registry, this.#lastArrival);
  }

  /** Returns the `waitNumber` of the oldest wait for the disk that has finished since the last call, or Infinity. */
  takeOldestLoaded(): number {
    const oldest = this.#oldestLoaded;
    this.#oldestLoaded = Number.POSITIVE_INFINITY;
    return oldest;
  }

  /** Whether a lock that this command opened now could delay commands that must go first. */
  mustDelayLock(arrival: number): boolean {
    const open = this.#openQueues();
    return this.#delaysLocks(open) || open.some((queue) => queue.reason === 'new-lock' && queue.hasOlderThan(arrival));
  }

  /** Examines the queues at the end of this turn. */
  wake(): void {
    if (this.#isWakeSet || this.#queues.size === 0) return;
    this.#isWakeSet = true;
    this.#clock.onTurnEnd(() => {
      this.#isWakeSet = false;
      this.#resumeReady();
    });
  }

  #add(command: WaitingCommand, { reason, queue }: Wait<unknown>): void {
    this.#counts[reason] += 1;
    this.#lastWaitNumber += 1;
    command.waitNumber = this.#lastWaitNumber;
    if (command.hasPrecedence) this.#withPrecedence.add(command);
    if (queue === undefined) return;
    queue.add(command);
    this.#queues.add(queue);
    this.wake();
  }

  #delete(command: WaitingCommand, { reason, queue, workBeganMs }: Wait<unknown>): void {
    assert(this.#counts[reason] > 0, 'each wait ends once');
    if (workBeganMs !== undefined) command.workedMs += this.#clock.monotonicMs() - workBeganMs;
    this.#counts[reason] -= 1;
    queue?.delete(command);
    if (queue?.length === 0) this.#queues.delete(queue);
    if (this.#withPrecedence.delete(command) || queue !== undefined) this.wake();
  }

  /** Each resumed command leaves its queue, which schedules the next call. */
  #resumeReady(): void {
    const readyCount = this.#openQueues().reduce((sum, { length }) => sum + length, 0);
    const maxCount = Math.max(RESUMES_PER_TURN, Math.floor(readyCount * MIN_RESUMED_SHARE));
    for (let count = 0; count < maxCount && !this.#budget.isFull; count += 1) {
      const command = this.#oldestReady();
      if (command === undefined) return;
      command.resume();
    }
  }

  #oldestReady(): QueuedCommand | undefined {
    const open = this.#openQueues();
    const delaysLocks = this.#delaysLocks(open);
    let oldest: QueuedCommand | undefined;
    for (const queue of open) {
      if (delaysLocks && queue.reason === 'new-lock') continue;
      if (queue.hasOlderThan(oldest?.arrival ?? Infinity)) oldest = queue.first;
    }
    return oldest;
  }

  #openQueues(): CommandQueue[] {
    return [...this.#queues].filter((queue) => queue.isOpen());
  }

  #delaysLocks(open: readonly CommandQueue[]): boolean {
    return this.#withPrecedence.size > 0 || open.some(({ reason }) => reason === 'key-lock');
  }
}
