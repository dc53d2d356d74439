/**
 * A load whose requests arrive at a fixed rate, however slowly the ring answers. Like an application, it has a pool of
 * connections with one request each. A request that finds no free connection is dropped, and none is retried.
 */
import type { LoadCounts } from '../checkers/liveness.ts';
import { LoadConnection, type LoadTarget } from './load-connection.ts';
import type { Workload } from './workload.ts';

const TICK_MS = 10;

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

  /** Offers requests for a time, and counts those that end in it. */
  async offer(perSecond: number, durationMs: number): Promise<LoadCounts> {
    const beganMs = this.#target.nowMs();
    const counts = (this.#counts = emptyCounts());
    for (let offered = 0; counts.durationMs < durationMs; ) {
      await this.#target.sleep(TICK_MS);
      counts.durationMs = this.#target.nowMs() - beganMs;
      for (; offered < (perSecond * counts.durationMs) / 1000; offered += 1) this.#send();
    }
    this.#counts = emptyCounts();
    return counts;
  }

  /** Keeps a fixed number of requests pending instead, which measures the capacity. */
  async saturate(concurrency: number, durationMs: number): Promise<LoadCounts> {
    this.#concurrency = concurrency;
    for (let count = this.#pendingCount; count < concurrency; count += 1) this.#send();
    const counts = await this.offer(0, durationMs);
    this.#concurrency = 0;
    return counts;
  }

  close(): void {
    for (const connection of this.#all) connection.close();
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
    const error = await this.#workload.request(connection);
    this.#pendingCount -= 1;
    this.#free.add(connection);
    if (error === undefined) this.#counts.succeeded += 1;
    else this.#countError(error);
    this.#counts.maxLatencyMs = Math.max(this.#counts.maxLatencyMs, this.#target.nowMs() - beganMs);
    if (this.#pendingCount < this.#concurrency) this.#send();
  }

  #countError(code: string): void {
    this.#counts.errors[code] = (this.#counts.errors[code] ?? 0) + 1;
  }
}

function emptyCounts(): LoadCounts {
  return { durationMs: 0, succeeded: 0, dropped: 0, errors: {}, maxLatencyMs: 0 };
}
