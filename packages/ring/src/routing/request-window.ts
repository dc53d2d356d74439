/**
 * Estimates how many routed requests a node should have in progress: as many as it completes within their latency at a
 * light load, plus `QUEUE_MS`. By Little's law, load then adds about `QUEUE_MS` to that latency. The excess waits in
 * the clients' sockets, where no deadline runs.
 */

/** A leader runs all requests that have arrived in one turn, which must end well before it is suspected. */
const QUEUE_MS = 100;

/** Both are published in `docs/reference/limits.md`. A load below the minimum counts as light. */
export const MIN_WINDOW_SIZE = 256;
const MAX_WINDOW_SIZE = 8192;

/** A longer latency is due to a failover or a long command, not to distance. */
const MAX_LATENCY_MS = 500;
const LATENCY_SAMPLES = 128;

/** Replies come in batches, so a heavy load has ended only when it has been light for this long. */
const CALM_MS = 1000;

export class RequestWindow {
  /** Decays exponentially, with the allowed latency as its time constant. */
  #completedCount = 0;
  /** Moving average over the requests that began at a light load. */
  #latencyMs = 0;
  /** The last request that began before the current heavy load, or `Infinity` if there is no such load. */
  #lastLightSerial = Infinity;
  #heavyAtMs = 0;
  #nowMs = 0;

  isFilledBy(requestCount: number): boolean {
    return requestCount >= MIN_WINDOW_SIZE && requestCount >= Math.min(this.#completedCount, MAX_WINDOW_SIZE);
  }

  /** Serial numbers must increase. `requestCount` includes this request. */
  onStarted(serial: number, requestCount: number): void {
    if (requestCount < MIN_WINDOW_SIZE) return;
    // A window at its minimum measures again, because the leader may have moved further away.
    const isMinimal = this.#completedCount < MIN_WINDOW_SIZE && requestCount < 2 * MIN_WINDOW_SIZE;
    this.#lastLightSerial = isMinimal ? serial : Math.min(this.#lastLightSerial, serial);
    this.#heavyAtMs = this.#nowMs;
  }

  onAnswered(serial: number, latencyMs: number): void {
    this.#completedCount += 1;
    if (serial > this.#lastLightSerial) return;
    this.#latencyMs += (Math.min(latencyMs, MAX_LATENCY_MS) - this.#latencyMs) / LATENCY_SAMPLES;
  }

  tick(nowMs: number): void {
    this.#completedCount *= Math.exp(-Math.max(0, nowMs - this.#nowMs) / (this.#latencyMs + QUEUE_MS));
    this.#nowMs = nowMs;
    if (nowMs - this.#heavyAtMs > CALM_MS) this.#lastLightSerial = Infinity;
  }
}
