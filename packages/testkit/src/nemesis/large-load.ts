/** Clients that send large transactions, scripts and commands, while others read the same keys (`large-keys.ts`). */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { NemesisClient } from './client.ts';
import { FLUSHED_DB_NUMBER, FlushedDatabaseChecker } from './flushed-database.ts';
import { LARGE_COLLECTION_OPERATIONS, type LargeCollectionOperation, LargeCollectionChecker } from './large-keys.ts';

/** The mean pause between the calls of a client, and between the reads that observe them. */
const THINK_MS = 2000;
const OBSERVE_MS = 200;
const FLUSH_THINK_MS = 10_000;

export interface LargeCollectionLoadOptions {
  readonly clients: number;
  /** The number of members in each of the two sorted sets; a multiple of 400. The other sizes follow from it. */
  readonly size: number;
  /** Whether a further client keeps filling and flushing a database (`flushed-database.ts`). */
  readonly flushes?: boolean;
}

export interface LargeCollectionCallStats {
  answered: number;
  /** Calls that were rejected, or whose outcome is unknown. */
  failed: number;
  slowestMs: number;
}

export class LargeCollectionLoad {
  readonly counts: ReadonlyMap<LargeCollectionOperation | 'FLUSHDB', LargeCollectionCallStats>;
  readonly #ports: readonly number[];
  readonly #random: Random;
  readonly #keys: readonly LargeCollectionChecker[];
  readonly #flushed: FlushedDatabaseChecker | undefined;
  #loops: Promise<void>[] = [];
  #isRunning = true;

  constructor(
    ports: readonly number[],
    random: Random,
    { clients, size, flushes = false }: LargeCollectionLoadOptions,
  ) {
    this.#ports = ports;
    this.#random = random;
    this.#keys = Array.from({ length: clients }, (_, n) => new LargeCollectionChecker(`large${n}`, size));
    this.#flushed = flushes ? new FlushedDatabaseChecker() : undefined;
    const names = [...LARGE_COLLECTION_OPERATIONS, ...(flushes ? (['FLUSHDB'] as const) : [])];
    this.counts = new Map(names.map((name) => [name, { answered: 0, failed: 0, slowestMs: 0 }]));
  }

  get violations(): string[] {
    return [...this.#keys.flatMap(({ violations }) => violations), ...(this.#flushed?.violations ?? [])];
  }

  get hasAnswers(): boolean {
    return [...this.counts.values()].some(({ answered }) => answered > 0);
  }

  /** Creates the collections. Call it before faults begin. */
  async create(): Promise<void> {
    using client = this.#client('creator', true);
    for (const keys of this.#keys) await keys.create(client);
  }

  begin(): void {
    this.#loops = this.#keys.flatMap((keys, n) => [this.#call(keys, n), this.#observe(keys, n)]);
    if (this.#flushed !== undefined) this.#loops.push(this.#flush(this.#flushed));
  }

  async finish(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  /** Runs the final checks, which add to `violations`. Call it after all faults have healed. */
  async judge(): Promise<void> {
    using client = this.#client('judge', true);
    for (const keys of this.#keys) {
      await keys.judge(client);
      await keys.observeText(client);
    }
    client.db = FLUSHED_DB_NUMBER;
    await this.#flushed?.observe(client, Number.POSITIVE_INFINITY);
  }

  async #call(keys: LargeCollectionChecker, index: number): Promise<void> {
    const random = this.#random.fork(`pauses ${index}`);
    for (let turn = 0; this.#isRunning; turn += 1) {
      // Each call has a new connection, and so a random coordinator.
      using client = this.#client(`caller ${index} ${turn}`, turn % 2 === 0);
      const name = LARGE_COLLECTION_OPERATIONS[
        (2 * index + turn) % LARGE_COLLECTION_OPERATIONS.length
      ] as LargeCollectionOperation;
      const count = this.counts.get(name) as LargeCollectionCallStats;
      const beganMs = performance.now();
      const outcomes = await keys.call(name, client, this.#ports);
      for (const outcome of outcomes) count[outcome === 'answered' ? 'answered' : 'failed'] += 1;
      if (outcomes.includes('answered')) {
        count.slowestMs = Math.max(count.slowestMs, Math.round(performance.now() - beganMs));
      }
      await sleep(random.fraction() * 2 * THINK_MS);
    }
  }

  async #flush(database: FlushedDatabaseChecker): Promise<void> {
    const random = this.#random.fork('flushes');
    const count = this.counts.get('FLUSHDB') as LargeCollectionCallStats;
    for (let turn = 0; this.#isRunning; turn += 1) {
      using client = this.#client(`flusher ${turn}`, true);
      client.db = FLUSHED_DB_NUMBER;
      const beganMs = performance.now();
      const isAnswered = (await database.call(client)) === 'answered';
      count[isAnswered ? 'answered' : 'failed'] += 1;
      if (isAnswered) count.slowestMs = Math.max(count.slowestMs, Math.round(performance.now() - beganMs));
      await database.observe(client, 1);
      await sleep(random.fraction() * 2 * FLUSH_THINK_MS);
      await database.observe(client, 3);
    }
  }

  async #observe(keys: LargeCollectionChecker, index: number): Promise<void> {
    const random = this.#random.fork(`reads ${index}`);
    using client = this.#client(`observer ${index}`, true);
    while (this.#isRunning) {
      const isAnswered = (await keys.observe(client)) && (await keys.observeText(client));
      if (!isAnswered || random.below(20) === 0) client.close();
      await sleep(random.fraction() * 2 * OBSERVE_MS);
    }
  }

  #client(name: string, isStrict: boolean): NemesisClient {
    const client = new NemesisClient(this.#ports, this.#random.fork(name), isStrict);
    client.expectsLongRuns = true;
    client.allowsBusy = true;
    return client;
  }
}
