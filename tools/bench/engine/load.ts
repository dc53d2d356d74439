/** The workloads of the engine benchmark, run in the store's process. Each yields to the event loop regularly. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { seededRandom } from '@torc/base/distributions/random';
import { zipfian } from '@torc/base/distributions/zipf';
import type { Measurement } from './protocol.ts';
import type { BenchStore, BatchWriteMethod, GetMethod, PutMethod, ScanMethod } from './store.ts';

const batchKeys = 1000;
const batchBytes = 1024 * 1024;
const turnMs = 10;
const chunk = 64;

/**
 * Number of random keys generated in advance, which the workload cycles through. It is a power of two, so that the
 * index wraps with a mask, and large, so that repeating the sequence does not make cold keys hot.
 */
const drawn = 2 ** 20;

export interface KeySampling {
  readonly keys: number;
  readonly kind: 'uniform' | 'zipfian';
  readonly seed: number;
}

/** Generates the random key indexes before timing starts, so that the store is not charged for it. */
export function sampleKeyIndexes({ keys, kind, seed }: KeySampling): Uint32Array {
  const random = seededRandom(seed);
  const next = kind === 'zipfian' ? zipfian(keys, seed) : (): number => Math.floor(random() * keys);
  return Uint32Array.from({ length: drawn }, next);
}

/**
 * Lets a workload yield to the event loop at regular intervals. A workload that only awaits already settled promises
 * would otherwise block the loop.
 */
class Turns {
  #last = performance.now();
  #next: Promise<void> | undefined;

  isDue(now: number): boolean {
    return now - this.#last >= turnMs;
  }

  /**
   * Yields to the event loop, and starts a new time slice afterwards. All concurrent benchmark clients wait on the same
   * promise, and so share one time slice. If each client had its own, they would together block the event loop for the
   * sum of their slices.
   */
  take(): Promise<void> {
    this.#next ??= nextTurn().then(() => {
      this.#next = undefined;
      this.#last = performance.now();
    });
    return this.#next;
  }
}

/** Writes `count` keys in batches, each durable before the next begins. */
export async function runFill(way: BatchWriteMethod, valueBytes: number, count: number): Promise<Measurement> {
  const size = Math.max(1, Math.min(batchKeys, Math.floor(batchBytes / valueBytes)));
  const batch = new Uint32Array(size);
  const turns = new Turns();
  const stalls = watchEventLoopStalls();
  const began = performance.now();
  for (let first = 0; first < count; first += size) {
    const length = Math.min(size, count - first);
    for (let i = 0; i < length; i += 1) batch[i] = first + i;
    await way.putBatch(batch, 0, length);
    if (turns.isDue(performance.now())) await turns.take();
  }
  return measured(way.way, count, began, stalls());
}

/** Runs durable puts and gets from clients that each wait for a reply before sending the next request. */
export async function runClients(
  store: BenchStore,
  way: PutMethod,
  options: { readonly clients: number; readonly puts: number; readonly seconds: number; readonly numbers: Uint32Array },
): Promise<Measurement> {
  const { clients, puts, seconds, numbers } = options;
  const random = seededRandom(numbers[0] as number);
  const turns = new Turns();
  const stalls = watchEventLoopStalls();
  const began = performance.now();
  const end = began + seconds * 1000;
  let done = 0;
  const client = async (): Promise<void> => {
    for (;;) {
      const number = numbers[done & (drawn - 1)] as number;
      done += 1;
      if (puts === 1 || (puts > 0 && random() < puts)) await way.put(number);
      else store.get(number);
      const now = performance.now();
      if (now >= end) return;
      if (turns.isDue(now)) await turns.take();
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  const seen = stalls();
  return puts === 0 ? measured('get', done, began) : measured(way.way, done, began, seen);
}

export async function runGets(way: GetMethod, seconds: number, numbers: Uint32Array): Promise<Measurement> {
  const turns = new Turns();
  const began = performance.now();
  const end = began + seconds * 1000;
  let done = 0;
  for (;;) {
    const start = done & (drawn - 1);
    const pending = way.run(numbers, start, start + chunk);
    if (pending !== undefined) await pending;
    done += chunk;
    const now = performance.now();
    if (now >= end) return measured(way.way, done, began);
    if (turns.isDue(now)) await turns.take();
  }
}

/** Repeats full scans until the time is up. Each scan must find every key. */
export async function runScans(way: ScanMethod, seconds: number, keys: number): Promise<Measurement> {
  const began = performance.now();
  const end = began + seconds * 1000;
  let done = 0;
  do {
    const found = await way.run(keys);
    if (found !== keys) throw new Error(`a scan found ${found} of ${keys} keys`);
    done += found;
    await nextTurn();
  } while (performance.now() < end);
  return measured(way.way, done, began);
}

/** Starts measuring the longest stall of the event loop. The returned function stops, and returns the result. */
function watchEventLoopStalls(): () => { readonly stallMs: number } {
  const histogram = monitorEventLoopDelay({ resolution: 1 });
  histogram.enable();
  return () => {
    histogram.disable();
    return { stallMs: histogram.count === 0 ? 0 : histogram.max / 1e6 };
  };
}

function measured(way: string, operations: number, began: number, stalls?: Pick<Measurement, 'stallMs'>): Measurement {
  const seconds = (performance.now() - began) / 1000;
  return { way, operations, seconds, opsPerSec: operations / seconds, ...stalls };
}
