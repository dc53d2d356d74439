/**
 * Limits the fraction of a node's time that is spent rejecting commands that have waited too long to run.
 *
 * An overloaded connection recovers only if the node reads its backlog of commands and rejects them. But clients can
 * send commands faster than the node can reject them, which would leave no time to run any. Above the limit,
 * connections therefore stop reading ahead. The unread commands stay in the sockets, and TCP flow control slows the
 * clients down.
 */

/**
 * Maximum fraction of time spent rejecting commands. The real cost is about twice this, because the time to read the
 * commands and send the errors is not measured.
 */
const MAX_SHARE = 0.25;

export class LoadSheddingTimeLimit {
  readonly #burstMs: number;
  /**
   * The time at which rejecting commands will again have taken no more than `MAX_SHARE` of the node's time, if there
   * are no further rejections. Each rejection moves this time later.
   */
  #repaidMs = 0;

  /**
   * `burstMs` is roughly the period over which the time spent rejecting commands is averaged. Averaging allows a short
   * burst, such as rejecting all the commands that queued up during one stall.
   */
  constructor(burstMs: number) {
    this.#burstMs = burstMs;
  }

  isExceeded(nowMs: number): boolean {
    return this.#repaidMs - nowMs > this.#burstMs;
  }

  spent(beganMs: number, nowMs: number): void {
    // Cap the measured duration, so that a pause of the whole process is not counted as time spent rejecting commands.
    const tookMs = Math.min(nowMs - beganMs, this.#burstMs);
    this.#repaidMs = Math.max(this.#repaidMs, beganMs) + tookMs / MAX_SHARE;
  }
}
