/** Compares Torc with Redis, and optionally Kvrocks, under one load, in rounds that alternate between them. */
import { join } from 'node:path';
import { type Cluster, respCluster } from './contenders/contender.ts';
import { startRedis, startWithTwoReplicas } from './contenders/redis.ts';
import { startRing, startTorc } from './contenders/torc.ts';
import type { RedisPrograms } from './contenders/redis-programs.ts';
import { type BenchRing, mainFileOf, ringNodeCommands } from './ring.ts';
import { totalCpuMs } from './server-process.ts';
import { ratioMinMedianMax, minMedianMaxOf } from './statistics.ts';

export type TorcAndRedis<T = Cluster> = Readonly<Record<'torc' | 'redis', T> & { kvrocks?: T }>;

export interface Measurement {
  readonly opsPerSec: number;
  /** CPU time of all servers for one operation. */
  readonly cpuUs: number;
}

/** A standalone node, and redis-server at appendfsync always. */
export async function startStandalonePair(dataRoot: string, programs: RedisPrograms): Promise<TorcAndRedis> {
  return {
    torc: respCluster([await startTorc(mainFileOf(), join(dataRoot, 'torc'))]),
    redis: respCluster([await startRedis(programs.redis, 'always', join(dataRoot, 'redis'))]),
  };
}

/** A ring of three nodes, and redis-server with two replicas. */
export async function startReplicatedPair(
  folder: string,
  programs: RedisPrograms,
  layout: BenchRing,
): Promise<TorcAndRedis> {
  return {
    torc: await startRing(await ringNodeCommands(join(folder, 'torc'), mainFileOf(), layout)),
    redis: await startWithTwoReplicas(join(folder, 'redis'), programs.redis),
  };
}

export async function stopPair(pair: TorcAndRedis): Promise<void> {
  await Promise.all(
    Object.values(pair)
      .flatMap(({ servers }) => servers)
      .map((server) => server.stop()),
  );
}

/** Runs a load, and adds the CPU time that the servers used meanwhile. */
export async function measureWithCpuTime(
  cluster: Cluster,
  load: () => Promise<{ readonly operations: number; readonly opsPerSec: number }>,
): Promise<Measurement> {
  const beganCpuMs = totalCpuMs(cluster.servers);
  const { operations, opsPerSec } = await load();
  return { opsPerSec, cpuUs: ((totalCpuMs(cluster.servers) - beganCpuMs) * 1000) / operations };
}

export async function runAlternatingRounds<Servers extends Partial<TorcAndRedis>>(
  pair: Servers,
  rounds: number,
  measure: (cluster: Cluster) => Promise<Measurement>,
): Promise<{ [Name in keyof Servers]: Measurement[] }> {
  const measured: { -readonly [Name in keyof TorcAndRedis]?: Measurement[] } = {};
  const names = ['kvrocks', 'torc', 'redis'] as const;
  for (let round = 0; round < rounds; round += 1) {
    for (const name of round % 2 === 0 ? names : names.toReversed()) {
      const cluster = pair[name];
      if (cluster !== undefined) (measured[name] ??= []).push(await measure(cluster));
    }
  }
  return measured as { [Name in keyof Servers]: Measurement[] };
}

export function summaryOf(measured: TorcAndRedis<readonly Measurement[]>): string {
  const of = (name: keyof TorcAndRedis, field: keyof Measurement): number[] =>
    (measured[name] ?? []).map((one) => one[field]);
  const rate = Math.round(minMedianMaxOf(of('torc', 'opsPerSec')).median).toLocaleString('en-US');
  const cpu = (name: keyof TorcAndRedis): string => minMedianMaxOf(of(name, 'cpuUs')).median.toFixed(1);
  const ratio = (name: keyof TorcAndRedis, title: string): string => {
    const { min, median, max } = ratioMinMedianMax(of('torc', 'opsPerSec'), of(name, 'opsPerSec'));
    return `${median.toFixed(2)} of ${title} (${min.toFixed(2)} to ${max.toFixed(2)})`;
  };
  const [ratios, cpus] = [[ratio('redis', 'Redis')], [`Redis ${cpu('redis')}`]];
  if (measured.kvrocks !== undefined) {
    ratios.push(ratio('kvrocks', 'Kvrocks'));
    cpus.push(`Kvrocks ${cpu('kvrocks')}`);
  }
  return `${rate} per second, ${ratios.join(', ')}; ${cpu('torc')} µs of CPU each, ${cpus.join(', ')}`;
}
