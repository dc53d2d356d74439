/** `npm run bench -- commands`: the rate of every data command on a standalone node, beside Redis and Kvrocks. */
import { join } from 'node:path';
import { type Cluster, respCluster } from '../contenders/contender.ts';
import { requireRedis } from '../contenders/redis-programs.ts';
import { startKvrocks, startRedis } from '../contenders/redis.ts';
import { startTorc } from '../contenders/torc.ts';
import { type Measurement, runAlternatingRounds, stopPair, type TorcAndRedis } from '../pair.ts';
import { mainFileOf, profileFlags } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { ratioText, renderTable } from '../text.ts';
import { CaseLoad, type Workload } from './case-load.ts';
import { casesOf, SUITES } from './cases.ts';
import type { CommandsBenchOptions } from './options.ts';
import { ErrorReplyReceived } from './pipelined-connection.ts';
import { SIZES } from './template.ts';

/** Measurements that are not counted. They warm a server up, and find the number of requests for a round. */
const TRIALS = 3;
const MAX_NAME_LENGTH = 60;

interface Row {
  readonly name: string;
  readonly opsPerSec: number;
  /** Torc's rate over that of each other server that has the command. */
  readonly ratios: Readonly<{ redis?: number; kvrocks?: number }>;
  readonly cpuUs: Readonly<{ torc: number; redis?: number }>;
  /** The blocks that Torc read from its tables for each request, in the counted rounds. */
  readonly diskReads: number;
}

export async function benchCommands(options: CommandsBenchOptions): Promise<void> {
  const { programs } = options;
  const redis = requireRedis(programs);
  const dataRoot = makeDataRoot(options.dataFolder);
  const pair: TorcAndRedis = {
    torc: respCluster([
      await startTorc(options.torc ?? mainFileOf(), join(dataRoot, 'torc'), [], profileFlags(options.profile)),
    ]),
    redis: respCluster([await startRedis(programs.redis, 'always', join(dataRoot, 'redis'))]),
    ...(options.withKvrocks && {
      kvrocks: respCluster([await startKvrocks(programs.kvrocks, true, join(dataRoot, 'kvrocks'))]),
    }),
  };
  const workloads = workloadsOf(options);
  const rows: Row[] = [];
  for (const workload of workloads) {
    const row = await compare(pair, workload, options);
    console.error(`${rows.push(row)} of ${workloads.length}: ${ratioTextOrDash(row.ratios.redis)} ${row.name}`);
  }
  await stopPair(pair);
  rows.sort((a, b) => (a.ratios.redis ?? Number.MAX_VALUE) - (b.ratios.redis ?? Number.MAX_VALUE));
  console.log(`A standalone node beside ${redis}, with a pipeline of ${options.pipeline}\n${reportOf(rows)}`);
  writeResult(options.jsonFile, { bench: 'commands', redis, pipeline: options.pipeline, rows });
}

function workloadsOf({ only, pipeline, sizes, suites }: CommandsBenchOptions): Workload[] {
  const workloads = SUITES.filter(({ name }) => suites.includes(name))
    .flatMap((suite) => casesOf(suite).map((one) => ({ ...one, suite, pipeline })))
    .filter(({ call }) => only?.test(call) ?? true)
    .flatMap((one) => SIZES.filter(({ name }) => sizes.includes(name)).map((size) => ({ ...one, size })));
  if (workloads.length === 0) throw new Error('no call of these suites matches --only');
  return workloads;
}

async function compare(all: TorcAndRedis, workload: Workload, options: CommandsBenchOptions): Promise<Row> {
  const name = `${workload.size.name} ${workload.call}`.slice(0, MAX_NAME_LENGTH);
  const loads = new Map<Cluster, CaseLoad>();
  for (const [server, cluster] of Object.entries(all)) {
    const call = cluster === all.torc ? workload.call : (workload.elsewhere ?? workload.call);
    const load = new CaseLoad(cluster, { ...workload, call });
    try {
      await load.fill();
      for (let trial = 0; trial < TRIALS; trial += 1) await load.measure(options.seconds);
      loads.set(cluster, load);
    } catch (error) {
      const mayLackCommand = cluster === all.kvrocks || (cluster === all.redis && workload.suite.needsModule === true);
      if (!(error instanceof ErrorReplyReceived) || !mayLackCommand)
        throw new Error(`${name} on ${server}: ${String(error)}`, { cause: error });
    }
  }
  const torcLoad = loads.get(all.torc) as CaseLoad;
  torcLoad.resetDiskReads();
  const able = Object.entries(all).filter(([, cluster]) => loads.has(cluster));
  const pair = Object.fromEntries(able) as Partial<TorcAndRedis> & Pick<TorcAndRedis, 'torc'>;
  const { torc, redis, kvrocks } = await runAlternatingRounds(pair, options.rounds, (cluster) =>
    (loads.get(cluster) as CaseLoad).measure(options.seconds),
  );
  const rates = (rounds: readonly Measurement[]): number[] => rounds.map(({ opsPerSec }) => opsPerSec);
  const ratio = (other: readonly Measurement[]): number => ratioMinMedianMax(rates(torc), rates(other)).median;
  const cpuUs = (rounds: readonly Measurement[]): number => minMedianMaxOf(rounds.map((one) => one.cpuUs)).median;
  return {
    name,
    opsPerSec: minMedianMaxOf(rates(torc)).median,
    ratios: { ...(redis && { redis: ratio(redis) }), ...(kvrocks && { kvrocks: ratio(kvrocks) }) },
    cpuUs: { torc: cpuUs(torc), ...(redis && { redis: cpuUs(redis) }) },
    diskReads: torcLoad.diskReadsPerRequest,
  };
}

function reportOf(rows: readonly Row[]): string {
  const table = renderTable(
    ['call', 'per second', 'torc / redis', 'torc / kvrocks', 'CPU time in µs: torc; redis', 'disk reads'],
    rows.map(({ name, opsPerSec, ratios, cpuUs, diskReads }) => [
      name,
      Math.round(opsPerSec).toLocaleString('en-US'),
      ratioTextOrDash(ratios.redis),
      ratioTextOrDash(ratios.kvrocks),
      `${cpuUs.torc.toFixed(1)}; ${cpuUs.redis?.toFixed(1) ?? '-'}`,
      diskReads.toFixed(2),
    ]),
  );
  const summaries = (['redis', 'kvrocks'] as const).flatMap((other) => {
    const ratios = rows.flatMap((row) => row.ratios[other] ?? []);
    if (ratios.length === 0) return [];
    const mean = Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
    const { min, max } = minMedianMaxOf(ratios);
    return `${ratios.length} cases over ${other}: geometric mean ${ratioText(mean)}, from ${ratioText(min)} to ${ratioText(max)}`;
  });
  return table + summaries.join('\n');
}

function ratioTextOrDash(ratio: number | undefined): string {
  return ratio === undefined ? '-' : ratioText(ratio);
}
