/**
 * The load generator of `torc bench`. It keeps a fixed number of requests in flight on each connection, using the
 * client library that applications use. On a ring, each request goes directly to a replica of its key.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '@torc/base/distributions/random';
import { zipfian } from '@torc/base/distributions/zipf';
import { TorcError } from '@torc/client/api/errors';
import type { Store } from '@torc/client/api/store';
import { BenchValueGenerator } from './bench-values.ts';
import type { BenchStatistics } from './bench-statistics.ts';
import type { RequestPacer } from './request-pacer.ts';

export interface LoadGeneratorOptions {
  readonly keys: number;
  readonly distribution: 'uniform' | 'zipfian';
  /** The fraction of requests that are reads, from 0 to 1. */
  readonly reads: number;
  readonly valueBytes: number;
  readonly pipeline: number;
  readonly prefix: string;
  readonly verify: boolean;
  readonly seed: number;
  /** Maximum number of retries of a failed request. */
  readonly retries: number;
}

/** Backoff after a failure, so that a node is not flooded when it comes back up. */
const PAUSE_MS = 50;

export class LoadGenerator {
  readonly #stores: readonly Store[];
  readonly #options: LoadGeneratorOptions;
  readonly #figures: BenchStatistics;
  readonly #values = new BenchValueGenerator();
  readonly #nextKey: () => number;
  readonly #random: () => number;
  /** Marks the keys that have an acknowledged write, and therefore must have a value. */
  readonly #isWritten: Uint8Array;
  #writes = 0;

  constructor(stores: readonly Store[], options: LoadGeneratorOptions, figures: BenchStatistics) {
    const { keys, distribution, verify, seed } = options;
    this.#stores = stores;
    this.#options = options;
    this.#figures = figures;
    this.#random = seededRandom(seed + 1);
    const uniform = seededRandom(seed);
    this.#nextKey = distribution === 'zipfian' ? zipfian(keys, seed) : () => Math.floor(uniform() * keys);
    this.#isWritten = new Uint8Array(verify ? keys : 0);
  }

  /** Writes every key once. Rejects on the first error. */
  async fill(stop: AbortSignal, onProgress: (done: number) => void): Promise<void> {
    let next = 0;
    await this.#runConcurrently(async (store) => {
      while (next < this.#options.keys && !stop.aborted) {
        next += 1;
        await this.#write(store, next - 1);
        onProgress(next);
      }
    });
  }

  /** Sends requests until `pace` ends the run, then waits for those in flight. */
  async run(pace: RequestPacer): Promise<void> {
    const { reads, retries } = this.#options;
    await this.#runConcurrently(async (store) => {
      for (let fromMs = await pace.next(); fromMs !== undefined; fromMs = await pace.next()) {
        const isRead = this.#random() < reads;
        const key = this.#nextKey();
        for (let retriesLeft = retries; retriesLeft >= 0; retriesLeft -= 1) {
          try {
            await (isRead ? this.#read(store, key) : this.#write(store, key));
            this.#figures.recordLatency(isRead ? 'reads' : 'writes', performance.now() - fromMs);
            break;
          } catch (error) {
            if (!(error instanceof TorcError)) throw error;
            if (retriesLeft > 0) this.#figures.retries += 1;
            else this.#figures.recordFailure(error.code, error.message);
            await sleep(PAUSE_MS);
          }
        }
      }
    });
  }

  async #runConcurrently(work: (store: Store) => Promise<void>): Promise<void> {
    const { pipeline } = this.#options;
    await Promise.all(this.#stores.flatMap((store) => Array.from({ length: pipeline }, () => work(store))));
  }

  async #write(store: Store, key: number): Promise<void> {
    this.#writes += 1;
    await store.put(this.#name(key), this.#values.make(key, this.#writes, this.#options.valueBytes));
    if (this.#options.verify) this.#isWritten[key] = 1;
  }

  async #read(store: Store, key: number): Promise<void> {
    const mustBeThere = this.#isWritten[key] === 1;
    const { values } = await store.read(this.#name(key));
    if (values.length === 0) this.#figures.missed += 1;
    if (!this.#options.verify) return;
    if (values.length > 0 || mustBeThere) this.#figures.checked += 1;
    if (values.length === 0 && mustBeThere)
      this.#figures.recordIncorrect(`${this.#name(key)} was written but has no value`);
    for (const value of values) {
      const wrong = this.#values.findMismatch(key, value);
      if (wrong !== undefined) this.#figures.recordIncorrect(`${this.#name(key)}: ${wrong}`);
    }
  }

  #name(key: number): string {
    return `${this.#options.prefix}${key}`;
  }
}
