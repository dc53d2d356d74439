/**
 * The interface that every store in the engine benchmark implements, so that the same code measures them all. Keys are
 * given as indexes into the data set, which `data.ts` converts to bytes. Every value that is read is verified.
 *
 * A store may offer several APIs for the same operation. The code calls each such API a "way". The benchmark tries each
 * API during the warm-up, and measures the fastest.
 */
import type { StoreName } from './stores/names.ts';

export interface OpenOptions {
  readonly folder: string;
  /** The size of the store's cache. */
  readonly budgetBytes: number;
  readonly valueBytes: number;
}

/**
 * One of a store's APIs for writing a single key. A put resolves when the key is durable, and many may be in flight.
 */
export interface PutMethod {
  readonly way: string;
  put(number: number): Promise<void>;
}

/**
 * One of a store's APIs for reading many keys, sequentially if the store is synchronous. It rejects if a value is
 * missing or wrong.
 */
export interface GetMethod {
  readonly way: string;
  run(numbers: Uint32Array, start: number, end: number): void | Promise<void>;
}

/** One of a store's APIs for writing a batch of keys. It resolves when all of them are durable. */
export interface BatchWriteMethod {
  readonly way: string;
  putBatch(numbers: Uint32Array, start: number, end: number): Promise<void>;
}

/**
 * One of a store's APIs for scanning from the first key, in the store's order. It reads at most `limit` keys, and
 * returns how many it read.
 */
export interface ScanMethod {
  readonly way: string;
  run(limit: number): number | Promise<number>;
}

export interface BenchStore {
  readonly name: StoreName;
  readonly fills: readonly BatchWriteMethod[];
  readonly puts: readonly PutMethod[];
  readonly gets: readonly GetMethod[];
  readonly scans: readonly ScanMethod[];
  /** Reads and checks one key synchronously. Used by the mixed workloads. */
  get(number: number): void;
  close(): Promise<void>;
}
