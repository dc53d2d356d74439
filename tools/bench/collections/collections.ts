/**
 * `npm run bench -- collections`: the rates of commands on the five types, on a standalone node beside Redis and
 * Kvrocks.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../contenders/contender.ts';
import {
  findKvrocks,
  runAlternatingRounds,
  type Measurement,
  measureWithCpuTime,
  type TorcAndRedis,
  startStandalonePair,
  startSyncedKvrocks,
  stopPair,
  summaryOf,
} from '../pair.ts';
import { runRedisBenchmark } from '../load/redis-benchmark.ts';
import { requireRedis } from '../contenders/redis-programs.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import type { CollectionsBenchOptions } from './options.ts';
import { type CollectionWorkload, WORKLOADS } from './workloads.ts';

const CONNECTIONS = 50;
const WARM_PIPELINE = 32;

export async function benchCollections(options: CollectionsBenchOptions): Promise<void> {
  const redis = requireRedis(options.programs);
  const kvrocks = findKvrocks(options.programs);
  const dataRoot = makeDataRoot(options.dataFolder);
  const rows: object[] = [];
  console.log(`Collections on a standalone node, beside ${redis}${kvrocks === undefined ? '' : ` and ${kvrocks}`}`);
  for (const name of options.rows) {
    // Each row gets new servers, so that it does not pay for the compaction of another row's data.
    const folder = join(dataRoot, name);
    mkdirSync(folder);
    const row = WORKLOADS[name] as CollectionWorkload;
    const load = new RowLoad(row, options);
    let pair = await startStandalonePair(folder, options.programs);
    if (kvrocks !== undefined) {
      pair = { ...pair, kvrocks: await startSyncedKvrocks(folder, options.programs, (cluster) => load.fill(cluster)) };
    }
    await load.warmUp(pair);
    for (const pipeline of options.pipelines.toSorted((a, b) => b - a)) {
      const measured = await load.compare(pair, pipeline);
      console.log(`${name}, pipeline ${pipeline}: ${summaryOf(measured)}`);
      rows.push({ row: name, pipeline, ...measured });
    }
    await stopPair(pair);
  }
  writeResult(options.jsonFile, { bench: 'collections', redis, kvrocks, connections: CONNECTIONS, rows });
}

class RowLoad {
  readonly #row: CollectionWorkload;
  readonly #options: CollectionsBenchOptions;
  #newKeys = 0;

  constructor(row: CollectionWorkload, options: CollectionsBenchOptions) {
    this.#row = row;
    this.#options = options;
  }

  async fill(cluster: Cluster): Promise<void> {
    const { fill } = this.#row;
    if (fill !== undefined) await this.#run(cluster, [fill], WARM_PIPELINE, this.#options.warmRequests);
  }

  async warmUp(pair: TorcAndRedis): Promise<void> {
    const { commands, writes } = this.#row;
    const { warmRequests } = this.#options;
    for (const cluster of [pair.torc, pair.redis]) {
      await this.fill(cluster);
      if (cluster === pair.torc)
        await this.#run(cluster, commands, WARM_PIPELINE, writes ? warmRequests : warmRequests / 5);
    }
  }

  /**
   * Torc and Redis get the same number of requests, which a trial on each of them determines. Kvrocks could take
   * minutes for that number, so its own trial determines its number.
   */
  async compare(pair: TorcAndRedis, pipeline: number): Promise<TorcAndRedis<Measurement[]>> {
    const { commands } = this.#row;
    const { rounds, seconds, warmRequests } = this.#options;
    const trial = await runAlternatingRounds(pair, 1, (cluster) =>
      this.#run(cluster, commands, pipeline, warmRequests / (cluster === pair.kvrocks ? 1000 : 10)),
    );
    const rate = Math.max(...[...trial.torc, ...trial.redis].map(({ opsPerSec }) => opsPerSec));
    const rateOf = (cluster: Cluster): number =>
      cluster === pair.kvrocks ? (trial.kvrocks?.[0]?.opsPerSec ?? 0) : rate;
    return runAlternatingRounds(pair, rounds, (cluster) =>
      this.#run(cluster, commands, pipeline, (rateOf(cluster) * seconds) / commands.length),
    );
  }

  #run(cluster: Cluster, commands: readonly string[], pipeline: number, atLeast: number): Promise<Measurement> {
    const { fill, range } = this.#row;
    const key = fill === undefined ? `key:${(this.#newKeys += 1)}` : 'key';
    const requests = Math.ceil(atLeast / (pipeline * CONNECTIONS)) * pipeline * CONNECTIONS;
    return measureWithCpuTime(cluster, async () => {
      let seconds = 0;
      for (const line of commands) {
        const command = line.replace('KEY', key).split(' ');
        const load = { command, pipeline, valueBytes: 1, connections: CONNECTIONS, keys: range, requests };
        const result = await runRedisBenchmark(this.#options.programs.benchmark, cluster.ports[0] as number, load);
        seconds += requests / result.opsPerSec;
      }
      const operations = requests * commands.length;
      return { operations, opsPerSec: operations / seconds };
    });
  }
}
