/**
 * The benchmark's adapter for Torc. It runs a node in this process, without network servers.
 *
 * A write does the same work as a SET, including computing its timestamp and version vector. It counts as complete once
 * it is durable. Writes are scheduled as in Torc's RESP server: each event-loop turn does a limited amount of work, and
 * a write waits if its key's current record must first be loaded from disk.
 *
 * Reads are synchronous, even from disk. Their values are verified without being copied.
 */
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import type { ScanResumePoint } from '@torc/node/store/record-walk';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import { SystemClock } from '@torc/server/ports/clock-system';
import { NativeCompressor } from '@torc/server/ports/compressor-native';
import { DirectoryLock } from '@torc/server/directory/directory-lock';
import { FsDisk } from '@torc/server/ports/disk-fs';
import { WorkerExecutor } from '@torc/server/ports/executor-worker';
import { SystemRandom } from '@torc/server/ports/random-system';
import { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { scanLiveKeyValues } from '@torc/testkit/scan-values';
import { MAX_LOOK_AHEAD_COMMANDS } from '@torc/wire/resp/look-ahead-parser';
import { DataSet, keyBytes } from '../data.ts';
import type { BenchStore, BatchWriteMethod, GetMethod, OpenOptions, PutMethod, ScanMethod } from '../store.ts';
import { torcOptions } from './torc-options.ts';

const db = 0;

/**
 * A pending write batch that exceeds this size is committed at once, instead of at the end of the event-loop turn.
 * Torc's RESP server does the same.
 */
const commitBytes = 256 * 1024;

/** How many upcoming keys to prefetch. It equals the number that Torc's server prefetches from a client's pipeline. */
const keysAhead = MAX_LOOK_AHEAD_COMMANDS - 1;

const NONE = new Uint32Array(0);

export async function openTorc(options: OpenOptions): Promise<BenchStore> {
  const lock = await DirectoryLock.acquire(options.folder);
  const disk = new FsDisk(options.folder, lock.lockGuard.require);
  const clock = new SystemClock();
  const durability = new Durability();
  // Flushes and compactions run in one worker thread, as they do in a Torc server.
  const jobs = { module: import.meta.resolve('@torc/server/engine-jobs'), settings: { root: options.folder } };
  const executor = new WorkerExecutor({ ...jobs, threads: 1 });
  const files = { disk, compressor: new NativeCompressor(), executor };
  const ports = { clock, random: new SystemRandom(), probe: NO_OP_PROBE, ...files };
  const node = await composeNode(ports, durability, torcOptions(options.budgetBytes));
  const release = async (): Promise<void> => {
    await executor.close();
    clock.close();
    lock.release();
  };
  return new TorcStore(node, durability, new DataSet(options.valueBytes), release);
}

/** Lets writes wait until their log batch is durable. All writes of one batch share one promise. */
class Durability implements CommitLogBatchListener {
  #done = 0;
  #waiting: { readonly batch: number; readonly promise: Promise<void>; readonly resolve: () => void }[] = [];

  durable(batch: number): void {
    this.#done = batch;
    let resolved = 0;
    for (const waiter of this.#waiting) {
      if (waiter.batch > batch) break;
      waiter.resolve();
      resolved += 1;
    }
    if (resolved > 0) this.#waiting = this.#waiting.slice(resolved);
  }

  refused(): void {
    throw new Error('the disk is full: the bench cannot go on');
  }

  stopped(error: Error): void {
    throw error;
  }

  of(batch: number): Promise<void> {
    if (this.#done >= batch) return Promise.resolve();
    const last = this.#waiting.at(-1);
    if (last?.batch === batch) return last.promise;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push({ batch, promise, resolve });
    return promise;
  }
}

class TorcStore implements BenchStore {
  readonly name = 'torc';
  readonly fills: readonly BatchWriteMethod[];
  readonly puts: readonly PutMethod[];
  readonly gets: readonly GetMethod[];
  readonly scans: readonly ScanMethod[];
  readonly #node: TorcNode;
  readonly #durability: Durability;
  readonly #data: DataSet;
  readonly #release: () => Promise<void>;
  readonly #key = new Uint8Array(keyBytes);
  readonly #value: Uint8Array;
  readonly #next = new ValueVersionToWrite();
  readonly #view = new KeyReadResultView();
  /**
   * The index of the key that the callbacks `#getOne` and `#writeOne` operate on. Passing it in a field avoids
   * allocating a closure per operation.
   */
  #number = 0;
  readonly #getOne = (): void => this.#check(this.#number);
  readonly #writeOne = (): void => this.#write(this.#number);

  constructor(node: TorcNode, durability: Durability, data: DataSet, release: () => Promise<void>) {
    this.#node = node;
    this.#durability = durability;
    this.#data = data;
    this.#release = release;
    this.#value = new Uint8Array(data.valueBytes);
    this.fills = [{ way: 'write', putBatch: (numbers, start, end) => this.#putBatch(numbers, start, end) }];
    this.puts = [{ way: 'write', put: (number) => this.#put(number) }];
    this.gets = [{ way: 'read', run: (numbers, start, end) => this.#getAll(numbers, start, end) }];
    this.scans = [{ way: 'scan', run: (limit) => this.#scan(limit) }];
  }

  get(number: number): void {
    this.#number = number;
    this.#node.withLoaded(this.#getOne);
  }

  async close(): Promise<void> {
    await this.#node.close();
    await this.#release();
  }

  #check(number: number): void {
    const view = this.#view;
    this.#data.writeKey(number, this.#key, 0);
    const found = this.#node.keyspace.read(db, this.#key, 0, keyBytes, view);
    this.#data.check(number, found ? view.bytes : undefined, view.valueStart, view.valueEnd);
  }

  #write(number: number): void {
    this.#data.writeKey(number, this.#key, 0);
    this.#data.writeValue(number, this.#value, 0);
    this.#next.value(this.#value, 0, this.#value.length, 0);
    this.#node.keyspace.write(db, this.#key, 0, keyBytes, this.#next);
  }

  async #put(number: number): Promise<void> {
    const batch = this.#tryWrite(number) ? this.#node.engine.openBatch : await this.#writeLoaded(number);
    await this.#durability.of(batch);
  }

  async #putBatch(numbers: Uint32Array, start: number, end: number): Promise<void> {
    const node = this.#node;
    let batch = 0;
    for (let i = start; i < end; i += 1) {
      const number = numbers[i] as number;
      if (!node.turnBudget.mayGoOn(this.#value.length)) await node.engine.pause();
      batch = this.#tryWrite(number)
        ? node.engine.openBatch
        : await this.#writeLoaded(number, numbers.subarray(i + 1, end));
      if (node.engine.openBytes >= commitBytes) node.engine.commitSoon();
    }
    await this.#durability.of(batch);
  }

  /** Returns false if the key has to be loaded first. */
  #tryWrite(number: number): boolean {
    try {
      this.#write(number);
      return true;
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
      return false;
    }
  }

  /**
   * Loads a key's current record from disk, then writes the key. `number` is the key's index in the data set. `behind`
   * has the indexes of the keys that will be written next, so that their records can be prefetched. Resolves to the
   * number of the log batch that contains the write.
   */
  async #writeLoaded(number: number, behind: Uint32Array = NONE): Promise<number> {
    const ahead = (): EngineKey[] => Array.from(behind.subarray(0, keysAhead), (next) => this.#keyOf(next));
    await this.#node.load([this.#keyOf(number)], ahead);
    this.#number = number;
    this.#node.withLoaded(this.#writeOne);
    return this.#node.engine.openBatch;
  }

  #keyOf(number: number): EngineKey {
    const key = new Uint8Array(keyBytes);
    this.#data.writeKey(number, key, 0);
    return new EngineKey().pointAt(db, key, 0, keyBytes);
  }

  #getAll(numbers: Uint32Array, start: number, end: number): void {
    this.#node.withLoaded(() => {
      for (let i = start; i < end; i += 1) this.#check(numbers[i] as number);
    });
  }

  /** Scans in pages, as a client would. */
  async #scan(limit: number): Promise<number> {
    const pageKeys = 1000;
    const data = this.#data;
    let count = 0;
    let place: ScanResumePoint | undefined;
    do {
      const maxKeys = Math.min(pageKeys, limit - count);
      place = await scanLiveKeyValues(this.#node, db, place, maxKeys, (key, start, end, value, from, to) => {
        data.checkPair(key, start, end, value, from, to);
        count += 1;
      });
    } while (place !== undefined && count < limit);
    return count;
  }
}
