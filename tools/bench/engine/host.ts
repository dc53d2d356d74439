/** Runs in a store's process, and executes the benchmark's requests one at a time. */
import { mkdirSync, rmSync } from 'node:fs';
import { seededRandom } from '@torc/base/distributions/random';
import { sampleKeyIndexes, runClients, runFill, runGets, runScans } from './load.ts';
import type {
  StoreStatistics,
  FillMeasurement,
  FillRequest,
  Measurement,
  OpenMeasurement,
  Operation,
  Requests,
  WorkloadRequest,
} from './protocol.ts';
import { workloads, type WorkloadName } from './workloads.ts';
import type { BenchStore, BatchWriteMethod, OpenOptions } from './store.ts';
import { openStore, type StoreName } from './stores/names.ts';
import { deviceWrittenBytes, diskBytes, residentBytes, waitUntilIdle, writtenBytes } from './usage.ts';

type Handlers = {
  readonly [Name in Operation]: (request: Requests[Name]['request']) => Promise<Requests[Name]['result']>;
};

export class StoreRequestHandler {
  readonly handlers: Handlers = {
    open: (request) => this.#open(request),
    fill: ({ from, to }) => this.#fill(to - from, (i) => from + i),
    verify: ({ from, to }) => {
      for (let number = from; number < to; number += 1) this.#opened.get(number);
      return Promise.resolve(to - from);
    },
    overwrite: ({ keys, count, seed }) => {
      const random = seededRandom(seed);
      return this.#fill(count, () => Math.floor(random() * keys));
    },
    warm: (request) => this.#warm(request),
    measure: (request) => this.#measure(request, this.#fastest.get(request.row) ?? 0),
    measureFill: (request) => this.#measureFill(request),
    settle: () => waitUntilIdle().then(() => this.#figures()),
    figures: () => Promise.resolve(this.#figures()),
    close: () => this.#close(),
  };
  #store: BenchStore | undefined;
  #options: OpenOptions | undefined;
  /** For each workload, the index of the fastest of the store's alternative APIs (`ways`). */
  readonly #fastest = new Map<WorkloadName, number>();

  async #open(request: Requests['open']['request']): Promise<OpenMeasurement> {
    const began = performance.now();
    const store = await this.#openStore(request.store, request);
    const openMs = performance.now() - began;
    if (request.probe !== undefined) store.get(request.probe);
    return { openMs, firstGetMs: performance.now() - began };
  }

  async #openStore(name: StoreName, options: OpenOptions): Promise<BenchStore> {
    mkdirSync(options.folder, { recursive: true });
    this.#store = await openStore(name, options);
    this.#options = options;
    return this.#store;
  }

  #fill(count: number, numberAt: (i: number) => number): Promise<Measurement> {
    const [way] = this.#opened.fills;
    return runFill(way as BatchWriteMethod, this.#openedWith.valueBytes, count, numberAt);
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
      const before = this.#figures();
      const { parts = 1, keys, valueBytes } = request;
      const partCpuMs: number[] = [];
      const results: Measurement[] = [];
      for (let part = 0; part < parts; part += 1) {
        const from = Math.round((keys * part) / parts);
        const to = Math.round((keys * (part + 1)) / parts);
        const cpu = process.cpuUsage();
        results.push(await runFill(at(store.fills, way), valueBytes, to - from, (i) => from + i));
        await waitUntilIdle();
        const { user, system } = process.cpuUsage(cpu);
        partCpuMs.push((user + system) / 1000);
      }
      globalThis.gc?.();
      const after = this.#figures();
      for (let number = 0; number < request.keys; number += 97) store.get(number);
      return {
        ...together(results),
        ...(parts === 1 ? {} : { partCpuMs }),
        memoryBytes: after.rssBytes - before.rssBytes,
        writtenBytes: after.writtenBytes - before.writtenBytes,
        diskBytes: after.diskBytes,
      };
    });
  }

  async #withEmpty<Result>(request: FillRequest, run: (store: BenchStore) => Promise<Result>): Promise<Result> {
    rmSync(request.folder, { recursive: true, force: true });
    const store = await this.#openStore(request.store, request);
    try {
      return await run(store);
    } finally {
      await this.#close();
      rmSync(request.folder, { recursive: true, force: true });
    }
  }

  #figures(): StoreStatistics {
    const own = this.#store?.writtenBytes?.();
    const device = deviceWrittenBytes(this.#openedWith.folder);
    return {
      rssBytes: residentBytes(process.pid).now,
      writtenBytes: writtenBytes(),
      ...(own === undefined ? {} : { storeWrittenBytes: own }),
      ...(device === undefined ? {} : { deviceWrittenBytes: device }),
      diskBytes: diskBytes(this.#openedWith.folder),
    };
  }

  async #close(): Promise<StoreStatistics> {
    const store = this.#opened;
    this.#store = undefined;
    await store.close();
    return this.#figures();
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

function together(results: readonly Measurement[]): Measurement {
  const [first] = results as [Measurement, ...Measurement[]];
  if (results.length === 1) return first;
  const operations = results.reduce((sum, result) => sum + result.operations, 0);
  const seconds = results.reduce((sum, result) => sum + result.seconds, 0);
  return { way: first.way, operations, seconds, opsPerSec: operations / seconds };
}

function fastestOf(tried: readonly Measurement[]): number {
  const best = Math.max(...tried.map(({ opsPerSec }) => opsPerSec));
  return tried.findIndex(({ opsPerSec }) => opsPerSec === best);
}
