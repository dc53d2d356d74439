/**
 * Decides when connections send their replies, and when paused ones run commands again. Replies are sent together at
 * the end of an event-loop turn, once their write batch has committed or failed, or once other nodes have answered all
 * of a connection's commands.
 */
import type { Clock } from '@torc/base/ports/clock';
import { NO_TASK_TIMER, TASK } from '@torc/base/ports/task-timer';
import type { TorcNode } from '@torc/node/node';
import { ConnectionResumeQueue } from './connection-resume-queue.ts';

/**
 * When the buffered replies of all connections reach this size, they are sent without waiting for the end of the
 * event-loop turn, so that clients can proceed.
 */
const FLUSH_BYTES = 64 * 1024;

/** The part of a connection's `ReplyOutput` that the scheduler uses. */
export interface ScheduledOutput {
  readonly reply: { readonly end: number };
  readonly holds: boolean;
  isWaiting: boolean;
  release(batch: number): void;
  refuse(batch: number, isAbandoned: boolean): void;
}

export interface ScheduledConnection {
  /** Whether the connection will be flushed at the end of the event-loop turn. */
  dirty: boolean;
  readonly output: ScheduledOutput;
  /** Ends a pause if possible. This runs commands, so it must not be called from a commit log callback. */
  resume(): void;
  /** Sends the replies that no longer wait for a commit. A closing connection is closed once no replies remain. */
  flush(): void;
}

export class ConnectionScheduler {
  readonly #node: TorcNode;
  readonly #clock: Clock;
  readonly #mayReply: (() => boolean) | undefined;
  readonly #waiting: ScheduledOutput[] = [];
  readonly #paused = new ConnectionResumeQueue<ScheduledConnection>();
  #resumeIsSet = false;
  #dirty: ScheduledConnection[] = [];
  #spare: ScheduledConnection[] = [];
  #dirtyBytes = 0;
  #flushIsSet = false;

  /** No reply is sent while `mayReply` returns false. */
  constructor(node: TorcNode, clock: Clock, mayReply: (() => boolean) | undefined) {
    this.#node = node;
    this.#clock = clock;
    this.#mayReply = mayReply;
    node.engine.log.beforeTurnCommit(this.#flushIndependentReplies);
  }

  /**
   * Schedules the connection's `flush` for the end of the event-loop turn. The replies of a turn are then sent
   * together, and a client is woken once for all of its replies.
   */
  sendLater(connection: ScheduledConnection): void {
    if (this.#node.engine.openBytes >= this.#node.engine.log.pace.limits.earlyBytes) this.#node.engine.commitSoon();
    if (connection.dirty) return;
    connection.dirty = true;
    if (!this.#flushIsSet) {
      this.#flushIsSet = true;
      this.#clock.onTurnEnd(this.#turnEnd);
    }
    this.#dirty.push(connection);
    this.#dirtyBytes += connection.output.reply.end;
    if (this.#dirtyBytes >= FLUSH_BYTES) this.#flushNow();
  }

  sendNow(connection: ScheduledConnection): void {
    if (this.#mayReply?.() !== false) connection.flush();
  }

  /** Registers an output whose replies wait for a write batch, to be notified when a batch commits or fails. */
  waitForCommit(output: ScheduledOutput): void {
    if (output.isWaiting) return;
    output.isWaiting = true;
    this.#waiting.push(output);
  }

  /** Schedules the connection to resume in a later event-loop turn, after a write batch commits or fails. */
  resumeAfterCommit(connection: ScheduledConnection): void {
    this.#paused.add(connection, false);
  }

  /**
   * Schedules the connection to resume in the next event-loop turn, because this turn has reached its work limit.
   * `hadShare` is true if the connection has already run commands in this turn. It then resumes after the connections
   * that have not.
   */
  resumeNextTurn(connection: ScheduledConnection, hadShare: boolean): void {
    this.#paused.add(connection, hadShare);
    this.#resumeLater();
  }

  /** Sends the replies that waited for a batch, and lets the paused connections resume. */
  committed(batch: number): void {
    if (this.#waiting.length > 0) this.#release(batch);
    if (!this.#paused.isEmpty) this.#resumeLater();
  }

  #release(batch: number): void {
    let kept = 0;
    for (const output of this.#waiting) {
      output.release(batch);
      if (output.holds) this.#waiting[kept++] = output;
      else output.isWaiting = false;
    }
    this.#waiting.length = kept;
  }

  /** Applies `ReplyOutput.refuse` to all replies that wait for a batch, and lets the paused connections resume. */
  refuse(batch: number, isAbandoned: boolean): void {
    for (const output of this.#waiting) output.refuse(batch, isAbandoned);
    this.#resumeLater();
  }

  forget(connection: ScheduledConnection): void {
    this.#paused.delete(connection);
  }

  /** Resumes the paused connections at the end of this event-loop turn. */
  #resumeLater(): void {
    if (this.#resumeIsSet || this.#paused.isEmpty) return;
    this.#resumeIsSet = true;
    this.#clock.onTurnEnd(this.#resume);
  }

  readonly #resume = (): void => {
    this.#resumeIsSet = false;
    const { turnBudget } = this.#node;
    // Send the ready replies first, so that they are not delayed by the commands of the resumed connections.
    this.#flushNow();
    const tasks = this.#clock.tasks ?? NO_TASK_TIMER;
    const outer = tasks.enter(TASK.commands);
    const areAll = this.#paused.run(
      (connection) => connection.resume(),
      () => !turnBudget.isOver,
      () => this.#flushNow(),
    );
    tasks.leave(outer);
    // If the connections resumed above have used up this event-loop turn's work budget, start a new budget, so that
    // newly arrived commands can still run.
    if (turnBudget.isOver) turnBudget.beginShare();
    if (!areAll) this.#resumeLater();
  };

  readonly #turnEnd = (): void => {
    this.#flushIsSet = false;
    this.#flushNow();
  };

  #flushNow(): void {
    if (this.#mayReply?.() === false) return;
    const dirty = this.#dirty;
    this.#dirty = this.#spare;
    this.#spare = dirty;
    this.#dirtyBytes = 0;
    for (let i = 0; i < dirty.length; i += 1) {
      const connection = dirty[i] as ScheduledConnection;
      connection.dirty = false;
      connection.flush();
    }
    dirty.length = 0;
  }

  /** Sends the replies of the connections that wait for no commit, so that reads do not wait for others' syncs. */
  readonly #flushIndependentReplies = (): void => {
    if (this.#dirty.length === 0 || this.#mayReply?.() === false) return;
    for (const connection of this.#dirty) if (!connection.output.holds) connection.flush();
  };
}
