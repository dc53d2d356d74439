/**
 * Generates load with redis-benchmark: one process per target node, or a single process in cluster mode.
 * redis-benchmark takes a request count instead of a duration, so the count is derived from the throughput of the
 * workload's previous run.
 */
import type { Cluster } from '../contenders/contender.ts';
import { versionOf } from '../machine.ts';
import { runRedisBenchmark } from '../load/redis-benchmark.ts';
import { installCommand } from '../contenders/redis-programs.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { type LoadResult, VALUE_BYTES } from '../load/closed-loop.ts';
import type { Workload } from './workloads.ts';
import { childrenCpuSeconds } from '../usage.ts';

const SLOTS = 16_384;
/**
 * The minimum number of pipelines that each connection sends in one redis-benchmark run. The first run of a workload
 * sends exactly this many.
 */
const MIN_PIPELINES = 20;
/**
 * The number of SETs sent per key when the store is filled before a measurement. redis-benchmark chooses keys at
 * random, so one SET per key would miss many of them. With five, more than 99 % of the keys are written at least once.
 */
const FILL_FACTOR = 5;

/** Returns the program's name and version. Throws if it is missing, or too old for one of the workloads. */
export function requireRedisBenchmark(program: string, rows: readonly Workload[]): string {
  const version = versionOf(program);
  const remedy = `Run: ${installCommand('redis')}`;
  if (version === undefined) throw new Error(`redis-benchmark is not installed. ${remedy}`);
  if (Number.parseInt(version, 10) < 8 && rows.some(isClusterMode))
    throw new Error(`cluster clients need redis-benchmark 8, not ${version}: 7.0 uses one slot per node. ${remedy}`);
  return `redis-benchmark ${version}`;
}

export class RedisBenchmarkDriver {
  readonly #program: string;
  readonly #ports: readonly number[];
  readonly #flags: readonly string[];
  readonly #keys: number;
  readonly #lastOpsPerSec = new Map<Workload, number>();
  #hasClusterKeys = false;

  constructor(program: string, { ports, redisBenchmarkFlags = [] }: Cluster, keys: number) {
    this.#program = program;
    this.#ports = ports;
    this.#flags = redisBenchmarkFlags;
    this.#keys = keys;
  }

  /**
   * Prepares a workload for measurement. In cluster mode, redis-benchmark uses key names that contain hash tags, so
   * those keys are written first. If the workload has not run before, it is run briefly to estimate its throughput.
   */
  async prepare(row: Workload): Promise<void> {
    if (isClusterMode(row) && !this.#hasClusterKeys) {
      const fill: Workload = { ...row, command: 'SET', pipeline: 100 };
      await this.#run(fill, Math.ceil((FILL_FACTOR * this.#keys) / (fill.connections * fill.pipeline)));
      this.#hasClusterKeys = true;
    }
    if (!this.#lastOpsPerSec.has(row)) await this.run(row, 0);
  }

  async run(row: Workload, seconds: number): Promise<LoadResult> {
    const operations = (this.#lastOpsPerSec.get(row) ?? 0) * seconds;
    const pipelines = Math.max(MIN_PIPELINES, Math.ceil(operations / (row.connections * row.pipeline)));
    const result = await this.#run(row, pipelines);
    this.#lastOpsPerSec.set(row, result.opsPerSec);
    return result;
  }

  async #run(row: Workload, pipelinesPerConnection: number): Promise<LoadResult> {
    const { command, pipeline } = row;
    const ports = row.clients === 'any-node' ? this.#ports.slice(0, row.connections) : this.#ports.slice(0, 1);
    // In cluster mode, redis-benchmark builds each key from a random slot's hash tag and a random number below `keys`.
    // That gives `keys` distinct keys in every slot, so divide the desired total by the number of slots.
    const keys = isClusterMode(row) ? Math.max(1, Math.round(this.#keys / SLOTS)) : this.#keys;
    const beganMs = performance.now();
    const cpuBefore = childrenCpuSeconds();
    const results = await Promise.all(
      ports.map((port, index) => {
        const connections = Math.ceil((row.connections - index) / ports.length);
        const requests = connections * pipelinesPerConnection * pipeline;
        const load = { command, pipeline, valueBytes: VALUE_BYTES, connections, keys, requests };
        return runRedisBenchmark(this.#program, port, load, [
          ...this.#flags,
          ...(isClusterMode(row) ? ['--cluster'] : []),
        ]);
      }),
    );
    const operations = row.connections * pipelinesPerConnection * pipeline;
    const elapsedRate = (operations * 1000) / (performance.now() - beganMs);
    return {
      operations,
      errors: 0,
      // The program's own rate excludes its start, but it covers only one process, and is coarse in cluster mode.
      opsPerSec: row.clients === 'one-node' ? (results[0]?.opsPerSec ?? 0) : elapsedRate,
      p50Ms: minMedianMaxOf(results.map(({ p50Ms }) => p50Ms)).median,
      p99Ms: minMedianMaxOf(results.map(({ p99Ms }) => p99Ms)).median,
      clientMicros: ((childrenCpuSeconds() - cpuBefore) * 1e6) / operations,
    };
  }
}

function isClusterMode({ clients }: Workload): boolean {
  return clients === 'cluster' || clients === 'leader';
}
