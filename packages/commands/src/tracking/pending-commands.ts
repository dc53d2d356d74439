/**
 * Holds back a connection's invalidations until the replies with the same keys have been written. If an invalidation
 * overtook such a reply, the client would cache a stale value and never be told.
 *
 * 1. A command is *pending* from just before it starts until its reply is in the connection's output buffer. With
 *    REDIRECT, it is pending until the reply has been written to the socket.
 * 2. An invalidation waits only for the last pending command that uses its key.
 * 3. After `MAX_WAIT_MS`, the invalidation is sent anyway, because the client may have cached the key from an earlier
 *    reply. It is sent again after the reply.
 * 4. Keys that a command has read without being tracked are invalidated after its reply.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

/** The longest time for which an invalidation is held back. Published in `docs/reference/limits.md`. */
const MAX_WAIT_MS = 250;

/** The progress of a connection's replies on their way to the socket. */
export interface ReplyProgress {
  /** The total number of replies that have entered, and left, the queue of replies that wait for other nodes. */
  readonly queuedCount: number;
  readonly dequeuedCount: number;
  /** The last log batch whose commit a reply in the output buffer is waiting for, or 0. */
  readonly awaitedBatch: number;
}

export interface InvalidationSink {
  /** Whether the invalidations go to another connection. */
  readonly isRedirected: boolean;
  sendKey(key: string): void;
  sendUntracked(keys: readonly string[]): void;
  sendNull(): void;
}

export class PendingCommand {
  /** The command's sequence number on its connection. */
  readonly number: number;
  readonly keys: string[] = [];
  /** Whether the client may cache the reply. */
  isCached = false;
  /** The declared keys of its scripts, if it has any script whose reply may be cached. */
  scriptKeys: string[] | undefined = undefined;
  /** The keys that it may have read without being tracked, and their memory. */
  untracked: string[] | undefined = undefined;
  untrackedBytes = 0;
  /** Whether a null invalidation must follow the reply. */
  needsNull = false;
  isAnswered = false;
  /** The keys whose invalidations are held back until the reply. */
  invalidated: Set<string> | undefined = undefined;
  timer: Timer | undefined = undefined;
  /** The reply is in the output once `ReplyProgress.dequeuedCount` has reached this value. */
  queuedCount = 0;
  awaitedBatch = 0;

  constructor(number: number) {
    this.number = number;
  }
}

export class PendingCommands {
  /** When the last script with a cacheable reply was answered. */
  scriptAnsweredMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  readonly #progress: ReplyProgress;
  readonly #sink: InvalidationSink;
  /** The last pending command of each key. */
  readonly #byKey = new Map<string, PendingCommand>();
  /**
   * The pending commands, oldest first. `#unsent` have their replies in the output buffer (only with REDIRECT),
   * `#queued` have theirs in the reply queue, and `#open` is the current command.
   */
  readonly #unsent: PendingCommand[] = [];
  readonly #queued: PendingCommand[] = [];
  #open: PendingCommand | undefined = undefined;
  #count = 0;

  constructor(clock: Clock, progress: ReplyProgress, sink: InvalidationSink) {
    this.#clock = clock;
    this.#progress = progress;
    this.#sink = sink;
  }

  get hasKeys(): boolean {
    return this.#byKey.size > 0;
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  /** Returns the connection's current command, creating it if necessary. A retried command keeps the same object. */
  open(): PendingCommand {
    return (this.#open ??= new PendingCommand((this.#count += 1)));
  }

  /** The keys of the connection's current command. */
  get openKeys(): readonly string[] {
    return this.#open?.keys ?? [];
  }

  addKey(command: PendingCommand, key: string): void {
    if ((this.#byKey.get(key)?.number ?? 0) >= command.number) return;
    this.#byKey.set(key, command);
    command.keys.push(key);
  }

  /** Call when the current command has its reply, or its place in the queue of replies. */
  close(): void {
    const command = this.#open;
    if (command === undefined) return;
    this.#open = undefined;
    command.queuedCount = this.#progress.queuedCount;
    this.#queued.push(command);
    this.repliesWritten();
  }

  /** Call when queued replies have moved to the output. */
  repliesWritten(): void {
    const { awaitedBatch, dequeuedCount } = this.#progress;
    const written = takeWhile(this.#queued, ({ queuedCount }) => queuedCount <= dequeuedCount);
    if (!this.#sink.isRedirected) return this.#finish(written);
    for (const command of written) {
      command.awaitedBatch = awaitedBatch;
      this.#unsent.push(command);
    }
  }

  /** Call when the output has been sent, except for the replies that wait for a batch after `committedBatch`. */
  repliesSent(committedBatch: number): void {
    const isAllSent = this.#progress.awaitedBatch === 0;
    this.#finish(takeWhile(this.#unsent, ({ awaitedBatch }) => isAllSent || awaitedBatch <= committedBatch));
  }

  /**
   * Holds back the key's invalidation. Returns false if no pending command uses the key: the caller must then send it.
   */
  holdInvalidation(key: string): boolean {
    const command = this.#byKey.get(key);
    if (command === undefined) return false;
    (command.invalidated ??= new Set()).add(key);
    command.timer ??= this.#clock.setTimer(MAX_WAIT_MS, () => this.#sendAhead(command));
    return true;
  }

  stop(): void {
    for (const { timer } of this.all()) timer?.cancel();
  }

  all(): PendingCommand[] {
    return [...this.#unsent, ...this.#queued, ...(this.#open === undefined ? [] : [this.#open])];
  }

  #sendAhead(command: PendingCommand): void {
    for (const key of command.invalidated ?? []) this.#sink.sendKey(key);
    // Repeat while earlier commands are pending, because their replies may still deliver a stale value of the key.
    const isOldest = (this.#unsent[0] ?? this.#queued[0] ?? this.#open) === command;
    command.timer = isOldest ? undefined : this.#clock.setTimer(MAX_WAIT_MS, () => this.#sendAhead(command));
  }

  #finish(commands: readonly PendingCommand[]): void {
    let needsNull = false;
    for (const command of commands) {
      command.isAnswered = true;
      command.timer?.cancel();
      if (command.scriptKeys !== undefined) this.scriptAnsweredMs = this.#clock.monotonicMs();
      needsNull ||= command.needsNull;
      for (const key of command.keys) if (this.#byKey.get(key) === command) this.#byKey.delete(key);
      if (command.invalidated !== undefined) for (const key of command.invalidated) this.#sink.sendKey(key);
      if (command.untracked !== undefined) this.#sink.sendUntracked(command.untracked);
    }
    if (needsNull) this.#sink.sendNull();
  }
}

const NONE: readonly PendingCommand[] = [];

/** Removes and returns the first commands for which `holds` is true. */
function takeWhile(commands: PendingCommand[], holds: (command: PendingCommand) => boolean): readonly PendingCommand[] {
  let count = 0;
  while (count < commands.length && holds(commands[count] as PendingCommand)) count += 1;
  return count === 0 ? NONE : commands.splice(0, count);
}
