/** Runs in a store's process, and executes the benchmark's requests one at a time. */
import { mkdirSync, rmSync } from 'node:fs';
import { sampleKeyIndexes, runClients, runFill, runGets, runScans } from './load.ts';
import type { FillMeasurement, FillRequest, Measurement, Operation, Requests, WorkloadRequest } from './protocol.ts';
import { workloads, type WorkloadName } from './workloads.ts';
import type { BenchStore, OpenOptions } from './store.ts';
import { openStore, type StoreName } from './stores/names.ts';
import { diskBytes, waitUntilIdle, writtenBytes } from './usage.ts';

type Handlers = {
  readonly [Name in Operation]: (request: Requests[Name]['request']) => Promise<Requests[Name]['result']>;
};

export class StoreRequestHandler {
  readonly handlers: Handlers = {
    open: (request) => this.#openStore(request.store, request).then(() => undefined),
    fill: ({ keys }) => runFill(at(this.#opened.fills, 0), this.#openedWith.valueBytes, keys),
    warm: (request) => this.#warm(request),
    measure: (request) => this.#measure(request, this.#fastest.get(request.row) ?? 0),
    measureFill: (request) => this.#measureFill(request),
    settle: () => waitUntilIdle(),
  };
  #store: BenchStore | undefined;
  #options: OpenOptions | undefined;
  /** For each workload, the index of the fastest of the store's alternative APIs (`ways`). */
  readonly #fastest = new Map<WorkloadName, number>();

  async #openStore(name: StoreName, options: OpenOptions): Promise<BenchStore> {
    mkdirSync(options.folder, { recursive: true });
    this.#store = await openStore(name, options);
    this.#options = options;
    return this.#store;
  }

  async #warm(request: WorkloadRequest): Promise<readonly Measurement[]> {
    const { work, puts } = workloads[request.row];
    const store = this.#opened;
    const all = work === 'get' ? store.gets : work === 'scan' ? store.scans : store.puts;
    // Select the store APIs to try. The warm-up times each one to find the fastest. For a mixed read/write workload,
    // only the write API varies. If such a workload has no writes, the choice makes no difference, so try only the
    // first.
    const ways = work === 'mixed' && puts === 0 ? all.slice(0, 1) : all;
    const tried: Measurement[] = [];
    for (let way = 0; way < ways.length; way += 1) {
      // Run twice: the first run warms up the JIT compiler.
      await this.#measure({ ...request, seconds: request.seconds / 2 }, way);
      tried.push(await this.#measure(request, way));
    }
    this.#fastest.set(request.row, fastestOf(tried));
    return tried;
  }

  async #measure({ row, keys, seconds, seed }: WorkloadRequest, way: number): Promise<Measurement> {
    const { work, clients, puts, draw } = workloads[row];
    const store = this.#opened;
    if (work === 'scan') return runScans(at(store.scans, way), seconds, keys);
    const numbers = sampleKeyIndexes({ keys, kind: draw, seed });
    const result =
      work === 'get'
        ? await runGets(at(store.gets, way), seconds, numbers)
        : await runClients(store, at(store.puts, way), { clients, puts, seconds, numbers });
    // Wait for the store's background work, which must not run while another store is measured.
    if (puts > 0) await waitUntilIdle();
    return result;
  }

  async #measureFill(request: FillRequest): Promise<FillMeasurement> {
    if (request.compare) {
      const ways = await this.#withEmpty(request, (store) => Promise.resolve(store.fills.length));
      const tried: Measurement[] = [];
      for (let way = 0; way < ways; way += 1) {
        tried.push(await this.#fillEmpty({ ...request, keys: Math.ceil(request.keys / 10) }, way));
      }
      this.#fastest.set('fill', fastestOf(tried));
    }
    return this.#fillEmpty(request, this.#fastest.get('fill') ?? 0);
  }

  #fillEmpty(request: FillRequest, way: number): Promise<FillMeasurement> {
    return this.#withEmpty(request, async (store) => {
      globalThis.gc?.();
      const before = { rss: process.memoryUsage.rss(), written: writtenBytes() };
      const measurement = await runFill(at(store.fills, way), request.valueBytes, request.keys);
      await waitUntilIdle();
      globalThis.gc?.();
      const costs = {
        memoryBytes: process.memoryUsage.rss() - before.rss,
        writtenBytes: writtenBytes() - before.written,
        diskBytes: diskBytes(request.folder),
      };
      for (let number = 0; number < request.keys; number += 97) store.get(number);
      return { ...measurement, ...costs };
    });
  }

  async #withEmpty<Result>(request: FillRequest, run: (store: BenchStore) => Promise<Result>): Promise<Result> {
    rmSync(request.folder, { recursive: true, force: true });
    const store = await this.#openStore(request.store, request);
    try {
      return await run(store);
    } finally {
      this.#store = undefined;
      await store.close();
      rmSync(request.folder, { recursive: true, force: true });
    }
  }

  get #opened(): BenchStore {
    if (this.#store === undefined) throw new Error('no store is open');
    return this.#store;
  }

  get #openedWith(): OpenOptions {
    if (this.#options === undefined) throw new Error('no store was opened');
    return this.#options;
  }
}

function at<Way>(ways: readonly Way[], way: number): Way {
  const found = ways[way];
  if (found === undefined) throw new RangeError(`there is no way ${way}`);
  return found;
}

function fastestOf(tried: readonly Measurement[]): number {
  const best = Math.max(...tried.map(({ opsPerSec }) => opsPerSec));
  return tried.findIndex(({ opsPerSec }) => opsPerSec === best);
}
