/** Compares Torc with Redis under one load, in rounds that alternate between the two. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from './cluster/contenders/contender.ts';
import { startWithTwoReplicas } from './cluster/contenders/redis.ts';
import { startRing } from './cluster/contenders/torc.ts';
import { respConnectionOpener } from './cluster/resp-connection.ts';
import type { RedisPrograms } from './redis-programs.ts';
import { startContender } from './resp/contenders.ts';
import { mainFileOf, ringNodeCommands } from './ring.ts';
import { totalCpuMs } from './server-process.ts';
import { ratioMinMedianMax, minMedianMaxOf } from './statistics.ts';

export type TorcAndRedis<T = Cluster> = Readonly<Record<'torc' | 'redis', T>>;

export interface Measurement {
  readonly opsPerSec: number;
  /** CPU time of all servers for one operation. */
  readonly cpuUs: number;
}

/** A standalone node, and redis-server at appendfsync always. */
export async function startStandalonePair(dataRoot: string, programs: RedisPrograms): Promise<TorcAndRedis> {
  const start = async (name: 'torc' | 'redis-always'): Promise<Cluster> => {
    const server = await startContender({ name, dataRoot, programs, valueBytes: 0, torcMain: mainFileOf() });
    return { servers: [server], ports: [server.port], open: respConnectionOpener(false) };
  };
  return { torc: await start('torc'), redis: await start('redis-always') };
}

/** A ring of three nodes that start with these flags, and redis-server with two replicas. */
export async function startReplicatedPair(
  folder: string,
  programs: RedisPrograms,
  flags: readonly string[] = [],
): Promise<TorcAndRedis> {
  const [torcFolder, redisFolder] = [join(folder, 'torc'), join(folder, 'redis')];
  for (const one of [torcFolder, redisFolder]) mkdirSync(one);
  const nodes = await ringNodeCommands(torcFolder, mainFileOf());
  const torc = await startRing(nodes.map((node) => ({ ...node, args: [...node.args, ...flags] })));
  return { torc, redis: await startWithTwoReplicas(redisFolder, programs.redis) };
}

export async function stopPair({ torc, redis }: TorcAndRedis): Promise<void> {
  await Promise.all([...torc.servers, ...redis.servers].map((server) => server.stop()));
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

export async function runAlternatingRounds(
  pair: TorcAndRedis,
  rounds: number,
  measure: (cluster: Cluster) => Promise<Measurement>,
): Promise<TorcAndRedis<Measurement[]>> {
  const measured: TorcAndRedis<Measurement[]> = { torc: [], redis: [] };
  for (let round = 0; round < rounds; round += 1) {
    for (const name of round % 2 === 0 ? (['torc', 'redis'] as const) : (['redis', 'torc'] as const)) {
      measured[name].push(await measure(pair[name]));
    }
  }
  return measured;
}

export function summaryOf(measured: TorcAndRedis<readonly Measurement[]>): string {
  const of = (name: keyof TorcAndRedis, field: keyof Measurement): number[] => measured[name].map((one) => one[field]);
  const { min, median, max } = ratioMinMedianMax(of('torc', 'opsPerSec'), of('redis', 'opsPerSec'));
  const rate = Math.round(minMedianMaxOf(of('torc', 'opsPerSec')).median).toLocaleString('en-US');
  const cpu = (name: keyof TorcAndRedis): string => minMedianMaxOf(of(name, 'cpuUs')).median.toFixed(1);
  const ratio = `${median.toFixed(2)} of Redis (${min.toFixed(2)} to ${max.toFixed(2)})`;
  return `${rate} per second, ${ratio}; ${cpu('torc')} µs of CPU each, Redis ${cpu('redis')}`;
}
