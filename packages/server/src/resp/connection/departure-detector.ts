/**
 * Notices that a connection's client has left while its commands wait (`docs/internals/waiting.md#clients-that-leave`).
 * TCP does not tell a client that has gone from one that has only finished sending, but their timing does:
 *
 * 1. A client that closes the connection after waiting for a reply has `left`. None of its commands starts any more.
 * 2. A client that closes it directly after its commands has `closed` it, and wants them to run. They do, until other
 *    clients or a failover delay one by `CLOSED_CLIENT_WAIT_MS`.
 * 3. The close can be timed only if the socket is being read, so a connection that stays paused is read ahead.
 * 4. A connection that has waited as long to be admitted runs nothing until it is seen to be still open.
 *
 * It also defers a command that is queued on this node while other clients give up (`ClientPatience`).
 */
import { CLOSED_CLIENT_WAIT_MS } from '@torc/ring/request';
import type { ConnectionParts } from './connection-parts.ts';
import { GAVE_UP_TICKS, POLLED_TICKS, type WatchedConnection } from './departure-timer.ts';
import type { FlowControl } from './flow-control.ts';

/** Most pauses are shorter, and reading ahead would only copy their input. */
const LONG_PAUSE_TICKS = 2;

export class DepartureDetector implements WatchedConnection {
  /** Whether the connection has been paused for so long that its socket must be read. */
  needsReading = false;
  /** Set while rule 4 holds the connection. */
  isUnconfirmed = false;
  readonly #parts: ConnectionParts;
  readonly #flow: FlowControl;
  #inputMs = 0;
  #inputTick = 0;
  #readingSinceTick = 0;
  #pausedSinceTick = 0;
  /** The first of the consecutive ticks that have found the connection waiting for its turn. */
  #turnWait: { readonly tick: number; readonly ms: number } | undefined;
  #isWatched = false;
  /** A connection is deferred at most once between two inputs. */
  #deferral: 'allowed' | 'active' | 'over' = 'allowed';

  constructor(parts: ConnectionParts, flow: FlowControl) {
    this.#parts = parts;
    this.#flow = flow;
  }

  /** `maxWaitMs` is the time for which the new connection may have been queued. */
  onAdmitted(maxWaitMs: number): void {
    if (maxWaitMs < CLOSED_CLIENT_WAIT_MS) return;
    this.isUnconfirmed = true;
    this.needsReading = true;
    this.#flow.hold();
  }

  onInput(): void {
    const { departureTimer } = this.#parts.host;
    this.#inputTick = departureTimer.mark();
    this.#inputMs = departureTimer.tickedMs;
    if (this.#deferral === 'over') this.#deferral = 'allowed';
  }

  onReadingResumed(): void {
    this.#readingSinceTick = this.#parts.host.departureTimer.mark();
  }

  /** `isNew` is false if the connection has not run since its previous pause. */
  onPaused(isNew: boolean): void {
    const { departureTimer } = this.#parts.host;
    if (isNew) {
      this.#pausedSinceTick = departureTimer.tickCount;
      this.#turnWait = undefined;
    }
    if (this.#isWatched || !this.#waitsForNode) return;
    this.#isWatched = true;
    departureTimer.watch(this);
  }

  /** Call when the input has ended or the socket has closed. Returns whether the client has left. */
  onClosed(): boolean {
    const { blocked, call, host, output, ring, socket } = this.#parts;
    const { session } = call;
    if (session.departure === 'left') return true;
    const { tickCount } = host.departureTimer;
    const hasWaited =
      tickCount - this.#inputTick >= GAVE_UP_TICKS && tickCount - this.#readingSinceTick >= POLLED_TICKS;
    // A client that gets no replies, or has yet to read them, was not waiting for one.
    const hasGivenUp = hasWaited && session.replies === 'on' && (socket.destroyed || !output.isBlocked);
    const hasLeft = hasGivenUp || this.isUnconfirmed;
    if (hasGivenUp && session.departure === undefined && (ring.any || this.#waitsForNode)) {
      const nowMs = host.clock.monotonicMs();
      host.node.scheduler.patience.onGaveUp(nowMs - this.#inputMs, nowMs);
    }
    session.departure = hasLeft ? 'left' : socket.destroyed ? 'reset' : 'closed';
    if (hasLeft && (ring.any || blocked.isActive)) call.ringHost?.leaders.onClientLeft();
    return hasLeft;
  }

  check(nowMs: number): boolean {
    const { call, connection, dispatcher, host } = this.#parts;
    const { departure, lastInputMs } = call.session;
    const turnDelayMs = this.#turnDelayMs(nowMs);
    if (departure === 'closed' && (dispatcher.isQueued ? nowMs - lastInputMs : turnDelayMs) >= CLOSED_CLIENT_WAIT_MS)
      connection.closer.withdrawCommands();
    const pausedTicks = host.departureTimer.tickCount - this.#pausedSinceTick;
    if (!this.isUnconfirmed) this.#updateDeferral(nowMs);
    else if (pausedTicks > POLLED_TICKS) {
      // The first poll has read the commands, and the second would have read the close.
      this.isUnconfirmed = false;
      host.scheduler.resumeNextTurn(connection, false);
    }
    this.#isWatched = this.#waitsForNode;
    if (!this.#isWatched) this.needsReading = false;
    else if (!this.needsReading && pausedTicks >= LONG_PAUSE_TICKS) {
      this.needsReading = true;
      this.#flow.updateReading();
    }
    return this.#isWatched;
  }

  /** The sockets of blocked clients, and of clients with unread replies, are read anyway. */
  get #waitsForNode(): boolean {
    const { isPaused, state } = this.#flow;
    return isPaused && state !== 'blocked' && state !== 'awaiting-client';
  }

  /** How long other clients have kept this connection from running. A single stall of the node does not count. */
  #turnDelayMs(nowMs: number): number {
    const { tickCount } = this.#parts.host.departureTimer;
    if (this.#flow.state !== 'awaiting-turn') this.#turnWait = undefined;
    else this.#turnWait ??= { tick: tickCount, ms: nowMs };
    const wait = this.#turnWait;
    return wait !== undefined && tickCount - wait.tick >= GAVE_UP_TICKS ? nowMs - wait.ms : 0;
  }

  #updateDeferral(nowMs: number): void {
    const { call, connection, dispatcher, host } = this.#parts;
    const { patience } = host.node.scheduler;
    const waitedMs = nowMs - this.#inputMs;
    const awaitsTurn = this.#flow.state === 'awaiting-turn';
    if (this.#deferral === 'active') {
      if (this.#waitsForNode && !patience.endsDeferral(waitedMs, nowMs)) return;
      this.#deferral = 'over';
      if (awaitsTurn) host.scheduler.resumeNextTurn(connection, false);
      else dispatcher.endDeferral();
      return;
    }
    const isQueued = awaitsTurn || (dispatcher.isQueued && dispatcher.isUnderWay);
    if (!isQueued || this.#deferral === 'over' || call.session.departure !== undefined) return;
    if (!patience.isRunningOut(waitedMs, nowMs)) return;
    this.#deferral = 'active';
    patience.onDeferred(nowMs);
    if (awaitsTurn) host.scheduler.forget(connection);
    else dispatcher.defer();
  }
}
