/**
 * The load generator of the autoscaler demo. It sends requests at an adjustable rate and detects lost writes.
 *
 * Every write uses a new key, so that a later write cannot hide the loss of an earlier one. Reads only request keys
 * whose write was acknowledged.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { TorcError } from '@torc/client/api/errors';
import type { Store } from '@torc/client/api/store';

const TICK_MS = 20;
const MAX_IN_FLIGHT = 1000;
const WRITE_SHARE = 0.25;
const CHECKED_AT_ONCE = 200;

type Client = Pick<Store, 'get' | 'put'>;

export class VerifyingLoadGenerator {
  /** Requests per second. */
  rate = 0;
  answered = 0;
  failed = 0;
  /** Keys whose write was acknowledged, but for which a read did not return the written value. */
  readonly lost: Set<number> = new Set();
  firstFailure: string | undefined;
  slowestMs = 0;
  readonly written: number[] = [];
  readonly #clients: readonly Client[];
  readonly #inFlight = new Set<Promise<void>>();
  #nextKey = 0;
  #requestCount = 0;

  /** The clients send requests in turn. */
  constructor(clients: readonly Client[]) {
    this.#clients = clients;
  }

  async run(stop: AbortSignal): Promise<void> {
    let due = 0;
    for (let lastMs = performance.now(); !stop.aborted; await sleep(TICK_MS)) {
      const nowMs = performance.now();
      due = Math.min(due + (this.rate * (nowMs - lastMs)) / 1000, MAX_IN_FLIGHT);
      lastMs = nowMs;
      for (; due >= 1 && this.#inFlight.size < MAX_IN_FLIGHT; due -= 1) {
        const key = this.written[Math.floor(Math.random() * this.written.length)];
        const work = key === undefined || Math.random() < WRITE_SHARE ? this.#write() : this.#read(key);
        const request: Promise<void> = this.#count(work).finally(() => this.#inFlight.delete(request));
        this.#inFlight.add(request);
      }
    }
    await Promise.all(this.#inFlight);
  }

  /** Reads back every written key at the `strict` level. */
  async checkAll(): Promise<void> {
    for (let from = 0; from < this.written.length; from += CHECKED_AT_ONCE) {
      const keys = this.written.slice(from, from + CHECKED_AT_ONCE);
      await Promise.all(keys.map((key) => this.#count(this.#read(key, 'strict'))));
    }
  }

  #nextClient(): Client {
    this.#requestCount += 1;
    return this.#clients[this.#requestCount % this.#clients.length] as Client;
  }

  async #write(): Promise<void> {
    const key = this.#nextKey;
    this.#nextKey += 1;
    await this.#nextClient().put(`demo:${key}`, valueOf(key));
    this.written.push(key);
  }

  async #read(key: number, level: 'quorum' | 'strict' = 'quorum'): Promise<void> {
    if (String(await this.#nextClient().get(`demo:${key}`, { level })) !== valueOf(key)) this.lost.add(key);
  }

  async #count(request: Promise<void>): Promise<void> {
    const beganMs = performance.now();
    try {
      await request;
      this.answered += 1;
      this.slowestMs = Math.max(this.slowestMs, performance.now() - beganMs);
    } catch (error) {
      if (!(error instanceof TorcError)) throw error;
      this.failed += 1;
      this.firstFailure ??= `${error.code}: ${error.message}`;
    }
  }
}

function valueOf(key: number): string {
  return `value ${key} `.padEnd(100, '.');
}
