/**
 * Decides whether a connection may run its next command, and whether its socket is read meanwhile. It owns the
 * connection's state (`connection-state.ts`), and registers a paused connection for the event that resumes it.
 */
import { MAX_BYTES_BEFORE_LOGIN } from '@torc/commands/admin/clients/client-authenticator';
import type { ConnectionAsSeenByServer } from './connection-host.ts';
import type { ConnectionParts } from './connection-parts.ts';
import { type ConnectionState, type PauseReason, checkedStateTransition } from './connection-state.ts';
import { DepartureDetector } from './departure-detector.ts';
import { REPLY_FLUSH_THRESHOLD_BYTES } from './reply-output.ts';
import { ClientReadStallDetector } from './stall-detector.ts';

/** A connection stops running commands while the storage engine has this many bytes of writes waiting for a sync. */
const OPEN_BYTES = 8 * 1024 * 1024;

/** A paused connection reads this far ahead to find the end of its input. */
const DEPARTURE_READ_AHEAD_BYTES = 1024 * 1024;

/** Checking the turn's work budget consumes it, so only the command loop does that, and calls `yieldTurn`. */
type Obstacle = Exclude<PauseReason, 'awaiting-turn'>;

/** Room to queue more input, or to enlarge a large command's buffer. */
type MemoryNeed = 'queue' | 'buffer';

export class FlowControl {
  readonly departure: DepartureDetector;
  #state: ConnectionState = 'running';
  #isReading = true;
  /** The kinds of memory that the connection has asked for. */
  readonly #awaits: Record<MemoryNeed, boolean> = { queue: false, buffer: false };
  readonly #parts: ConnectionParts;
  readonly #stall: ClientReadStallDetector<ConnectionAsSeenByServer>;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    this.departure = new DepartureDetector(parts, this);
    this.#stall = new ClientReadStallDetector(parts.host, parts.connection);
  }

  get state(): ConnectionState {
    return this.#state;
  }

  get isPaused(): boolean {
    return this.#state !== 'running' && this.#state !== 'closing';
  }

  /** Whether the connection holds its input only because the client is not sending or reading. */
  get waitsForClient(): boolean {
    const state = this.#state;
    return !this.isPaused || state === 'blocked' || (state === 'awaiting-client' && !this.#lacksMemory);
  }

  /** Whether the node has no memory for more of the connection's input. A paused connection is then not read. */
  get #lacksMemory(): boolean {
    return this.#awaits.buffer || (this.#awaits.queue && !this.#parts.input.mayQueue);
  }

  /** Returns the reason why the next command cannot run now, if there is one. */
  obstacle(): Obstacle | undefined {
    const { blocked, dispatcher, host, output, ring } = this.#parts;
    if (dispatcher.isWaiting) return 'awaiting-work';
    if (blocked.isActive) return 'blocked';
    // Replies are sent in order, so the replies to further commands would only pile up in memory.
    if (ring.any ? ring.mustWait() : ring.isWaiting) return 'awaiting-ring';
    if (output.isBehind) return 'awaiting-client';
    const isFull =
      output.holdsTooManyMessages ||
      output.reply.end >= REPLY_FLUSH_THRESHOLD_BYTES ||
      host.node.engine.openBytes >= OPEN_BYTES;
    if (isFull) return 'awaiting-commit';
    // After any other pause the buffered commands run, because that frees memory.
    return this.#state === 'awaiting-memory' && this.#lacksMemory ? 'awaiting-memory' : undefined;
  }

  /** Only `awaiting-commit` needs the server. The other pauses end with an event of the connection itself. */
  pause(reason: Obstacle): void {
    this.#enterPause(reason);
    if (reason === 'awaiting-commit') this.#parts.host.scheduler.resumeAfterCommit(this.#parts.connection);
  }

  /** Pauses until the next event-loop turn. `hadShare` says whether the connection has run commands in this one. */
  yieldTurn(hadShare: boolean): void {
    this.#enterPause('awaiting-turn');
    this.#parts.host.scheduler.resumeNextTurn(this.#parts.connection, hadShare);
  }

  /** Pauses a connection that is running, until the caller schedules it to resume. */
  hold(): void {
    this.#enterPause('awaiting-turn');
  }

  /** Stops reading the socket until more input may be queued. If the connection is paused, that pause ends as usual. */
  waitToQueue(): void {
    this.#waitForMemory('queue');
  }

  /** Like `waitToQueue`, until the buffer of a large command may grow. A connection can wait for both at once. */
  waitForBuffer(): void {
    this.#waitForMemory('buffer');
  }

  #waitForMemory(need: MemoryNeed): void {
    const { connection, input } = this.#parts;
    const wasWaiting = this.#awaits[need];
    this.#awaits[need] = true;
    if (this.#state === 'running') this.#enterPause('awaiting-memory');
    if (wasWaiting) return;
    const wake = (): void => {
      this.#awaits[need] = false;
      if (this.#state === 'awaiting-memory') connection.resume();
      else this.updateReading();
    };
    if (need === 'queue') input.whenMayQueue(wake);
    else input.whenBufferMayGrow(wake);
  }

  /** Called when a blocking command has its reply. The connection is still running if the command never waited. */
  unblock(): void {
    if (this.#state !== 'blocked') return;
    this.#enter('awaiting-turn');
    this.#parts.host.scheduler.resumeNextTurn(this.#parts.connection, false);
  }

  /** Ends a pause unless there is still an obstacle. If it returns true, the caller must run the buffered commands. */
  tryResume(): boolean {
    if (!this.isPaused || this.#parts.socket.destroyed || this.departure.isUnconfirmed) return false;
    const obstacle = this.obstacle();
    if (obstacle === undefined) this.#enter('running');
    else this.pause(obstacle);
    return obstacle === undefined;
  }

  /**
   * Runs no further commands, but keeps reading the socket. Closing a socket with unread input causes a TCP reset,
   * which could discard replies that the client has not received yet.
   */
  stopCommands(): void {
    this.#enter('closing');
    this.resumeReading();
  }

  resumeReading(): void {
    if (!this.#isReading) this.departure.onReadingResumed();
    this.#isReading = true;
    this.#parts.socket.resume();
  }

  socketDrained(): void {
    this.#stall.end();
  }

  socketClosed(): void {
    this.#enter('closing');
    this.#stall.end();
  }

  /**
   * Decides whether a paused connection keeps reading its socket. Reading continues if the client is not reading
   * replies, because it may be blocked sending a long pipeline.
   */
  updateReading(): void {
    if (!this.isPaused) return;
    const { host, input, output, socket } = this.#parts;
    const isFull = input.waitingBytes >= host.maxWaitingBytes;
    const { isBlocked } = output;
    if (!this.#lacksMemory && (isBlocked ? !isFull : this.#readsAhead())) this.resumeReading();
    else {
      this.#isReading = false;
      socket.pause();
    }
    if (isBlocked && isFull) this.#stall.begin();
    else this.#stall.end();
  }

  /** Reading ahead detects a waiting client's disconnection, and records arrival times for the latency budget. */
  #readsAhead(): boolean {
    const { blocked, call, dispatcher, host, input, loadShedder } = this.#parts;
    if (blocked.isActive) return input.waitingBytes <= blocked.readAheadBytes;
    if (call.session.account === undefined)
      return this.departure.isUnconfirmed && input.waitingBytes < MAX_BYTES_BEFORE_LOGIN;
    const isDelayed = this.departure.needsReading || dispatcher.isQueued;
    const watchesClient = isDelayed && input.waitingBytes < DEPARTURE_READ_AHEAD_BYTES;
    if (!watchesClient && loadShedder?.mayReadAhead() !== true) return false;
    const { bytes, maxBytes } = host.node.workMemory.queued;
    return bytes < maxBytes / 2;
  }

  #enterPause(reason: PauseReason): void {
    const { loadShedder, ring } = this.#parts;
    const wasRunning = this.#state === 'running';
    this.#enter(reason);
    this.departure.onPaused(wasRunning);
    if (loadShedder !== undefined) loadShedder.scope = ring.isWaiting ? 'ring' : 'node';
    this.updateReading();
  }

  #enter(state: ConnectionState): void {
    this.#state = checkedStateTransition(this.#state, state);
  }
}
