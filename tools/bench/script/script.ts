/**
 * `npm run bench -- script`: the rate of a rate limiter's Lua script, on a standalone node and on a ring, beside Redis.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../cluster/contenders/contender.ts';
import { startWithTwoReplicas } from '../cluster/contenders/redis.ts';
import { startRing } from '../cluster/contenders/torc.ts';
import { runClusterLoad, sharesOf } from '../cluster/load.ts';
import { findServer } from '../redis-programs.ts';
import { startContender } from '../resp/contenders.ts';
import { mainFileOf, ringPrograms } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { ratioSpread, spreadOf } from '../spread.ts';
import { limiterLanes } from './limiter-lane.ts';
import type { ScriptBenchOptions } from './options.ts';

const SIZE = { keys: 100_000, connections: 50 };

/** The two comparisons, and the ratio to Redis that Torc aims at in each. */
const SETUPS = [
  { name: 'standalone', aim: 0.7, start: startStandalone },
  { name: 'ring', aim: 1, start: startReplicated },
] as const;

type Pair = Readonly<Record<'torc' | 'redis', Cluster>>;

interface Measurement {
  readonly opsPerSec: number;
  /** CPU time of all servers for one call. */
  readonly cpuUs: number;
}

export async function benchScript(options: ScriptBenchOptions): Promise<void> {
  const redis = findServer(options.programs, 'redis');
  if ('missing' in redis) throw new Error(redis.missing);
  const dataRoot = makeDataRoot(options.dataFolder);
  const rows: object[] = [];
  console.log(`A rate limiter's script, beside ${redis.software}`);
  for (const { name, aim, start } of SETUPS) {
    mkdirSync(join(dataRoot, name));
    const pair = await start(join(dataRoot, name), options);
    // The deepest pipeline comes first, because it warms up the JavaScript compiler much sooner.
    for (const pipeline of options.pipelines.toSorted((a, b) => b - a)) {
      const measured = await compare(pair, pipeline, options);
      console.log(`${name}, pipeline ${pipeline}: ${summary(measured)}; the aim is ${aim}`);
      rows.push({ setup: name, pipeline, ...measured });
    }
    await Promise.all([...pair.torc.servers, ...pair.redis.servers].map((server) => server.stop()));
  }
  writeResult(options.jsonFile, { bench: 'script', redis: redis.software, ...SIZE, rows });
}

async function startStandalone(dataRoot: string, { programs }: ScriptBenchOptions): Promise<Pair> {
  const start = async (name: 'torc' | 'redis-always'): Promise<Cluster> => {
    const server = await startContender({ name, dataRoot, programs, valueBytes: 0, torcMain: mainFileOf() });
    return { servers: [server], ports: [server.port], open: limiterLanes(false) };
  };
  return { torc: await start('torc'), redis: await start('redis-always') };
}

async function startReplicated(folder: string, { programs }: ScriptBenchOptions): Promise<Pair> {
  const [torcFolder, redisFolder] = [join(folder, 'torc'), join(folder, 'redis')];
  for (const one of [torcFolder, redisFolder]) mkdirSync(one);
  const torc = await startRing(await ringPrograms(torcFolder, mainFileOf()));
  const redis = await startWithTwoReplicas(redisFolder, programs.redis);
  return { torc: { ...torc, open: limiterLanes(false) }, redis: { ...redis, open: limiterLanes(true) } };
}

async function compare(
  pair: Pair,
  pipeline: number,
  options: ScriptBenchOptions,
): Promise<Record<keyof Pair, Measurement[]>> {
  const measured: Record<keyof Pair, Measurement[]> = { torc: [], redis: [] };
  await measure(pair.torc, pipeline, options.warmSeconds);
  await measure(pair.redis, pipeline, options.seconds);
  for (let round = 0; round < options.rounds; round += 1) {
    for (const name of round % 2 === 0 ? (['torc', 'redis'] as const) : (['redis', 'torc'] as const)) {
      measured[name].push(await measure(pair[name], pipeline, options.seconds));
    }
  }
  return measured;
}

async function measure(cluster: Cluster, pipeline: number, seconds: number): Promise<Measurement> {
  const cpuMs = (): number => cluster.servers.reduce((sum, server) => sum + server.cpuMs(), 0);
  const shares = await sharesOf(cluster, 'leader', SIZE);
  const beganCpuMs = cpuMs();
  const { operations, opsPerSec } = await runClusterLoad(shares, { command: 'SET', pipeline, seconds });
  return { opsPerSec, cpuUs: ((cpuMs() - beganCpuMs) * 1000) / operations };
}

function summary(measured: Record<keyof Pair, readonly Measurement[]>): string {
  const of = (name: keyof Pair, field: keyof Measurement): number[] => measured[name].map((one) => one[field]);
  const { min, median, max } = ratioSpread(of('torc', 'opsPerSec'), of('redis', 'opsPerSec'));
  const rate = Math.round(spreadOf(of('torc', 'opsPerSec')).median).toLocaleString('en-US');
  const cpu = (name: keyof Pair): string => spreadOf(of(name, 'cpuUs')).median.toFixed(1);
  const ratio = `${median.toFixed(2)} of Redis (${min.toFixed(2)} to ${max.toFixed(2)})`;
  return `${rate} per second, ${ratio}; ${cpu('torc')} µs of CPU each, Redis ${cpu('redis')}`;
}
