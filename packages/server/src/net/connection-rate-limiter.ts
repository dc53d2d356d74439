/**
 * Rate-limits new connections, so that a reconnection storm does not starve connected clients. A connection waits in a
 * queue until it is admitted, and its socket is not read meanwhile. This file performs no I/O.
 *
 * 1. The number of connections admitted in any time interval is at most the rate times the interval's length, plus one
 *    burst (`BURST_MS`).
 * 2. Addresses that have authenticated before have priority. Every eighth admission still goes to another address, so
 *    that new clients do not starve.
 * 3. Each connection is admitted or rejected exactly once.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

/** Maximum time that a new connection waits for admission. Published in `docs/reference/limits.md`. */
export const MAX_CONNECTION_ADMISSION_WAIT_MS = 60_000;
/**
 * The burst size of the connection rate limiter, as a duration: at most this many milliseconds' worth of new
 * connections are admitted at once. It is small, so that a burst delays the connected clients only briefly.
 */
const BURST_MS = 20;
const UNKNOWN_CLIENT_TURN = 8;

export interface RateLimiterDeps<T> {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly perSecond: number;
  readonly admit: (connection: T) => void;
  readonly refuse: (connection: T) => void;
}

interface Waiting<T> {
  readonly connection: T;
  readonly sinceMs: number;
}

export class ConnectionRateLimiter<T> {
  /** During a call of `admit`, the time for which that connection has waited. Otherwise 0. */
  admittedAfterMs = 0;
  readonly #deps: RateLimiterDeps<T>;
  readonly #burst: number;
  readonly #known: Waiting<T>[] = [];
  readonly #unknown: Waiting<T>[] = [];
  #tokens: number;
  #filledMs: number;
  #turn = 0;
  #timer: Timer | undefined;

  constructor(deps: RateLimiterDeps<T>) {
    this.#deps = deps;
    this.#burst = Math.max(1, (deps.perSecond * BURST_MS) / 1000);
    this.#tokens = this.#burst;
    this.#filledMs = deps.clock.monotonicMs();
  }

  get waiting(): number {
    return this.#known.length + this.#unknown.length;
  }

  /**
   * Queues a new connection for admission. If the connection limit has been reached, the new connection is normally
   * rejected. But if its address has authenticated before, it replaces the newest queued connection from an address
   * that has not.
   */
  arrive(connection: T, { isKnown, hasRoom }: { readonly isKnown: boolean; readonly hasRoom: boolean }): void {
    const { clock, refuse } = this.#deps;
    if (!hasRoom) {
      const displaced = isKnown ? this.#unknown.pop() : undefined;
      if (displaced === undefined) return refuse(connection);
      refuse(displaced.connection);
    }
    (isKnown ? this.#known : this.#unknown).push({ connection, sinceMs: clock.monotonicMs() });
    if (this.#timer === undefined) this.#admitSome();
  }

  /** Stops admitting connections, and returns those that are still queued. */
  close(): T[] {
    this.#timer?.cancel();
    return [...this.#known.splice(0), ...this.#unknown.splice(0)].map(({ connection }) => connection);
  }

  #admitSome(): void {
    const { clock, perSecond, admit, refuse } = this.#deps;
    const nowMs = clock.monotonicMs();
    this.#tokens = Math.min(this.#burst, this.#tokens + ((nowMs - this.#filledMs) * perSecond) / 1000);
    this.#filledMs = nowMs;
    for (const queue of [this.#known, this.#unknown]) {
      while (nowMs - (queue[0]?.sinceMs ?? nowMs) > MAX_CONNECTION_ADMISSION_WAIT_MS)
        refuse((queue.shift() as Waiting<T>).connection);
    }
    for (; this.#tokens >= 1 && this.waiting > 0; this.#tokens -= 1) {
      const { connection, sinceMs } = this.#next();
      this.admittedAfterMs = nowMs - sinceMs;
      admit(connection);
    }
    this.admittedAfterMs = 0;
    this.#timer = this.waiting === 0 ? undefined : clock.setTimer(BURST_MS / 4, () => this.#admitSome());
  }

  #next(): Waiting<T> {
    this.#turn = (this.#turn + 1) % UNKNOWN_CLIENT_TURN;
    const [first, second] = this.#turn === 0 ? [this.#unknown, this.#known] : [this.#known, this.#unknown];
    return (first.shift() ?? second.shift()) as Waiting<T>;
  }
}
