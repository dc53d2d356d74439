/**
 * Decides which commands of a connection have been queued for too long and must be rejected. The algorithm is
 * controlled delay (CoDel).
 *
 * 1. Normally a command may be queued for the whole latency budget, so a burst or a short stall causes no rejections.
 * 2. Once a command has exceeded the budget, the connection has a persistent backlog (a *standing queue*), and the
 *    queueing timeout is shortened. Admitted commands are then answered in time, and the others are rejected early.
 *    Commands left over from the connection's last time slice (the *excess*) get the shortest timeout. Commands that
 *    arrived since then get a longer one. Otherwise a node with long event-loop turns would reject nearly everything.
 * 3. The short timeouts apply only while commands are late and more pile up behind them. A client that waits for its
 *    replies keeps the full timeout. Any other client regains it once it has slowed down for one latency budget.
 * 4. While commits are slow, a connection that is waiting for a commit starts no further commands. A command cannot be
 *    rejected once it has started, so waiting commands must stay in this queue instead of entering the commit log.
 */

/**
 * While a connection has a persistent backlog, a newly arrived command may wait for only this fraction of the latency
 * budget. `EXCESS_SHARE` is the fraction for commands left over from the connection's last time slice.
 */
const STANDING_SHARE = 0.25;
const EXCESS_SHARE = 0.05;

/**
 * Commits count as lagging once a log batch has waited to be committed for longer than this fraction of the latency
 * budget.
 */
const COMMIT_SHARE = 0.1;

/**
 * Data that arrives within this interval is recorded as one arrival, so the number of recorded arrivals is bounded by
 * the waiting time.
 */
const GRAIN_MS = 1;

interface Arrival {
  /** The total bytes received on the connection, up to and including this arrival. */
  end: number;
  readonly atMs: number;
}

export class AdmissionControl {
  readonly #budgetMs: number;
  /** The arrivals whose bytes may still be unprocessed, oldest first. */
  readonly #arrivals: Arrival[] = [];
  #receivedBytes = 0;
  /**
   * The offset in the connection's input up to which data had arrived when the connection last used up its time slice.
   * Unprocessed commands before this offset did not fit into that slice. While the connection is overloaded, they are
   * rejected after a shorter time in the queue than newer commands (see `EXCESS_SHARE`).
   */
  #excessEnd = 0;
  #refusedMs: number = Number.NEGATIVE_INFINITY;
  /**
   * The last time at which data arrived while the connection was idle, with no unanswered command. `#piledUpMs`, below,
   * is the last time at which data arrived when the connection had already been busy for some time.
   */
  #answeredMs = 0;
  #piledUpMs: number = Number.NEGATIVE_INFINITY;

  constructor(budgetMs: number) {
    this.#budgetMs = budgetMs;
  }

  /**
   * Records received bytes. `waitingBytes` is the number of earlier bytes that are still unprocessed. `isOwing` is true
   * if replies to earlier commands are outstanding.
   */
  arrived(sizeBytes: number, waitingBytes: number, isOwing: boolean, nowMs: number): void {
    this.#forget(this.#receivedBytes - waitingBytes + 1);
    if (waitingBytes === 0 && !isOwing) this.#answeredMs = nowMs;
    // Treat the connection as having a backlog only if it has been busy for some time. A single long pipeline of
    // commands arrives in several reads in quick succession, and must not be mistaken for a backlog.
    else if (nowMs - this.#answeredMs > this.#budgetMs * EXCESS_SHARE) this.#piledUpMs = nowMs;
    this.#receivedBytes += sizeBytes;
    const last = this.#arrivals.at(-1);
    if (last !== undefined && nowMs - last.atMs < GRAIN_MS) last.end = this.#receivedBytes;
    else this.#arrivals.push({ end: this.#receivedBytes, atMs: nowMs });
  }

  /**
   * Whether a command has been queued for too long. `behindBytes` is the number of bytes received after the command.
   * The queueing time is measured from the arrival of the command's last byte, so the time that a slow client takes to
   * send the command does not count.
   */
  isLate(behindBytes: number, nowMs: number): boolean {
    const end = this.#receivedBytes - behindBytes;
    this.#forget(end);
    const isStanding = nowMs - Math.min(this.#refusedMs, this.#piledUpMs) < this.#budgetMs;
    const standingShare = end <= this.#excessEnd ? EXCESS_SHARE : STANDING_SHARE;
    return nowMs - (this.#arrivals[0]?.atMs ?? nowMs) > this.#budgetMs * (isStanding ? standingShare : 1);
  }

  /**
   * Call when the connection has used up its time slice. If the connection is overloaded, the commands that are still
   * unprocessed will be rejected after a shorter time in the queue than commands that arrive later.
   */
  shareEnded(): void {
    this.#excessEnd = this.#receivedBytes;
  }

  /** Treats the unprocessed commands as if they had just arrived. */
  restart(nowMs: number): void {
    this.#arrivals.splice(0, Infinity, { end: this.#receivedBytes, atMs: nowMs });
    this.#answeredMs = nowMs;
    this.#piledUpMs = Number.NEGATIVE_INFINITY;
  }

  commitsLag(committingSinceMs: number, nowMs: number): boolean {
    return nowMs - committingSinceMs > this.#budgetMs * COMMIT_SHARE;
  }

  /** Records that a command was rejected because it had waited too long. */
  refused(nowMs: number): void {
    this.#refusedMs = nowMs;
  }

  /** Discards the arrival times of data that ends before offset `byte` in the connection's input. */
  #forget(byte: number): void {
    while (this.#arrivals.length > 0 && (this.#arrivals[0] as Arrival).end < byte) this.#arrivals.shift();
  }
}
