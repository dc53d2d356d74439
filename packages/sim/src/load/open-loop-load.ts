/**
 * A load whose requests arrive at a fixed rate, however slowly the ring answers. Like an application, it has a pool of
 * connections with one request each. A request that finds no free connection is dropped. A request is repeated only if
 * its client has a timeout, and has given up on it.
 */
import type { LoadCounts } from '../checkers/liveness.ts';
import { GAVE_UP, LoadConnection, type LoadTarget } from './load-connection.ts';
import type { Workload } from './workload.ts';

const TICK_MS = 10;
const LAST_REPLY_MS = 5000;

export class OpenLoopLoad {
  readonly #target: LoadTarget;
  readonly #workload: Workload;
  readonly #all: readonly LoadConnection[];
  /** Least recently used first, which spreads the requests over the nodes. */
  readonly #free: Set<LoadConnection>;
  #counts = emptyCounts();
  #pendingCount = 0;
  /** In a closed loop, the number of requests to keep pending. */
  #concurrency = 0;
  #timeoutMs: number | undefined = undefined;
  #errorsFromMs: number | undefined;

  /** If the workload has workers, they get a third of the connections. */
  constructor(target: LoadTarget, workload: Workload, connectionCount: number) {
    this.#target = target;
    this.#workload = workload;
    this.#all = Array.from({ length: connectionCount }, (_, at) => new LoadConnection(target, at));
    const workers = workload.runWorker === undefined ? [] : this.#all.slice(0, connectionCount / 3);
    this.#free = new Set(this.#all.slice(workers.length));
    for (const worker of workers) void workload.runWorker?.(worker, target, (error) => this.#countError(error));
  }

  get pendingCount(): number {
    return this.#pendingCount;
  }

  /** Makes the clients disconnect and try again after this time, from their next request on. Workers keep waiting. */
  setTimeout(timeoutMs: number | undefined): void {
    this.#timeoutMs = timeoutMs;
  }

  /** A pending pipeline may have got its errors long ago. From now on, it counts as failed only if it gets another. */
  forgetEarlierErrors(): void {
    this.#errorsFromMs = this.#target.nowMs();
  }

  /** Offers requests for a time. Like the next two methods, it counts those that have ended since the last call. */
  async offer(perSecond: number, durationMs: number): Promise<LoadCounts> {
    const beganMs = this.#target.nowMs();
    for (let offered = 0, elapsedMs = 0; elapsedMs < durationMs;) {
      await this.#target.sleep(TICK_MS);
      elapsedMs = this.#target.nowMs() - beganMs;
      for (; offered < (perSecond * elapsedMs) / 1000; offered += 1) this.#send();
    }
    return this.#takeCounts(beganMs);
  }

  /** Keeps a fixed number of requests pending instead, and waits for the last ones. This measures the capacity. */
  async saturate(concurrency: number, durationMs: number): Promise<LoadCounts> {
    const beganMs = this.#target.nowMs();
    this.#concurrency = concurrency;
    for (let count = this.#pendingCount; count < concurrency; count += 1) this.#send();
    await this.#target.sleep(durationMs);
    this.#concurrency = 0;
    return { ...(await this.drain(LAST_REPLY_MS)), durationMs: this.#target.nowMs() - beganMs };
  }

  /** Waits for the pending requests. Queued jobs are stored data, not waiting commands, so each has its own timeout. */
  async drain(timeoutMs: number): Promise<LoadCounts> {
    const beganMs = this.#target.nowMs();
    for (let sinceMs = beganMs; this.#pendingCount > 0 && this.#target.nowMs() < sinceMs + timeoutMs;) {
      const before = this.#pendingCount;
      await this.#target.sleep(TICK_MS);
      if (this.#workload.runWorker !== undefined && this.#pendingCount < before) sinceMs = this.#target.nowMs();
    }
    return this.#takeCounts(beganMs);
  }

  close(): void {
    for (const connection of this.#all) connection.close();
  }

  #takeCounts(beganMs: number): LoadCounts {
    const counts = { ...this.#counts, durationMs: this.#target.nowMs() - beganMs };
    this.#counts = emptyCounts();
    return counts;
  }

  #send(): void {
    for (const connection of this.#free) {
      if (connection.isReady) return void this.#request(connection);
    }
    this.#counts.dropped += 1;
  }

  async #request(connection: LoadConnection): Promise<void> {
    const beganMs = this.#target.nowMs();
    this.#free.delete(connection);
    this.#pendingCount += 1;
    const error = await this.#attempt(connection);
    this.#pendingCount -= 1;
    this.#free.add(connection);
    const fromMs = this.#errorsFromMs;
    const isEarlier = fromMs !== undefined && beganMs <= connection.lastErrorMs && connection.lastErrorMs < fromMs;
    if (error === undefined) this.#counts.succeeded += 1;
    else if (!isEarlier) this.#countError(error);
    this.#counts.maxLatencyMs = Math.max(this.#counts.maxLatencyMs, this.#target.nowMs() - beganMs);
    if (this.#pendingCount < this.#concurrency) this.#send();
  }

  async #attempt(connection: LoadConnection): Promise<string | undefined> {
    for (;;) {
      connection.timeoutMs = this.#timeoutMs;
      const error = await this.#workload.request(connection);
      if (error !== GAVE_UP) return error;
      this.#counts.abandoned += 1;
    }
  }

  #countError(code: string): void {
    this.#counts.errors[code] = (this.#counts.errors[code] ?? 0) + 1;
  }
}

function emptyCounts(): LoadCounts {
  return { durationMs: 0, succeeded: 0, dropped: 0, abandoned: 0, errors: {}, maxLatencyMs: 0 };
}
