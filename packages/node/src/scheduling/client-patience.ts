/**
 * Estimates for how long this node's clients wait before they give up, from those that have just done so.
 *
 * If a queue is longer than its clients' timeout, its oldest command is always about to be abandoned, and running it is
 * wasted. A command that gets near that timeout is therefore *deferred*: it leaves its queue, and the newer commands
 * behind it start in time. It returns once its client has outlasted the others, or once the queues are short again.
 */

/** A departure counts for between one and two such periods. */
const PERIOD_MS = 1000;

/** A command is deferred from this fraction of the shortest wait on, which leaves the rest for running and replying. */
const EARLIEST_SHARE = 0.5;

/** A client that has waited for this multiple of the longest wait counts as patient. */
const LATEST_SHARE = 1.25;

interface Departures {
  shortestMs: number;
  longestMs: number;
}

export class ClientPatience {
  #current = noDepartures();
  #previous = noDepartures();
  #periodEndMs = -Infinity;
  #deferredMs = -Infinity;

  /** Records that a client has left after waiting for a reply. */
  onGaveUp(waitedMs: number, nowMs: number): void {
    this.#advance(nowMs);
    this.#current.shortestMs = Math.min(this.#current.shortestMs, waitedMs);
    this.#current.longestMs = Math.max(this.#current.longestMs, waitedMs);
  }

  /** Whether the client of a command that has waited for this long is likely to leave before the reply. */
  isRunningOut(waitedMs: number, nowMs: number): boolean {
    this.#advance(nowMs);
    const longestMs = Math.max(this.#current.longestMs, this.#previous.longestMs);
    return waitedMs >= EARLIEST_SHARE * this.#shortestMs && waitedMs < LATEST_SHARE * longestMs;
  }

  onDeferred(nowMs: number): void {
    this.#deferredMs = nowMs;
  }

  /** Whether a deferred command returns to its queue. */
  endsDeferral(waitedMs: number, nowMs: number): boolean {
    return !this.isRunningOut(waitedMs, nowMs) || nowMs - this.#deferredMs >= EARLIEST_SHARE * this.#shortestMs;
  }

  get #shortestMs(): number {
    return Math.min(this.#current.shortestMs, this.#previous.shortestMs);
  }

  #advance(nowMs: number): void {
    if (nowMs < this.#periodEndMs) return;
    this.#previous = nowMs < this.#periodEndMs + PERIOD_MS ? this.#current : noDepartures();
    this.#current = noDepartures();
    this.#periodEndMs = nowMs + PERIOD_MS;
  }
}

function noDepartures(): Departures {
  return { shortestMs: Infinity, longestMs: 0 };
}
