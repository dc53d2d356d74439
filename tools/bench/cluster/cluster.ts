/**
 * `npm run bench -- cluster`: three nodes of each, side by side in alternating rounds, with what an operation costs in processor
 * time and bytes. The table goes to stdout, progress to stderr, the numbers of every round to a JSON file.
 */
import { progressText } from '../../progress.ts';
import { runLoad } from '../load.ts';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { etcdVersion, startCluster, type Cluster, type ClusterName } from './contenders.ts';
import type { ClusterCommand } from './lane.ts';
import { fillCluster, runClusterLoad, sharesOf, type ClusterLoad, type LoadResult } from './load.ts';
import type { ClusterOptions } from './options.ts';
import { clusterReport } from './report.ts';
import { usageOf, usedBetween } from './usage.ts';

const KEYS = 100_000;
const VALUE_BYTES = 100;
/**
 * A compiler wants operations, not seconds, and the code that runs once a batch wants many pipelines. A slow contender
 * stops at the time limit.
 */
const WARM = { operations: 1_500_000, pipelines: 250_000, stepSeconds: 2, mostSeconds: 50 };

export interface ClusterRow {
  readonly command: ClusterCommand;
  readonly pipeline: number;
}

export interface ClusterMeasured extends LoadResult {
  /** Of all its servers, for one operation. */
  readonly cpuMicros: number;
  readonly writtenBytes: number;
  readonly diskBytes: number;
  /** Operations a second under redis-benchmark, all connections to one node; without WAIT. Torc's alone, and where no write was answered UNKNOWN. */
  readonly redisBenchmark: number | undefined;
}

export interface ClusterResult extends ClusterRow {
  /** For each contender as many as there were rounds. */
  readonly servers: Readonly<Partial<Record<ClusterName, readonly ClusterMeasured[]>>>;
}

export async function benchCluster(asked: ClusterOptions): Promise<void> {
  const etcd = etcdVersion();
  const options = etcd === undefined ? { ...asked, servers: asked.servers.filter((name) => name !== 'etcd') } : asked;
  const dataRoot = makeDataRoot(options.dataFolder);
  const say = (line: string): void => void process.stderr.write(`${line}\n`);
  const machine = describeMachine(dataRoot);
  const rows = options.commands.flatMap((command) =>
    options.pipelines.map((pipeline): ClusterRow => ({ command, pipeline })),
  );
  const results = await measure(options, rows, dataRoot, say);
  process.stdout.write(clusterReport(options, machine, results, etcd));
  const { rounds, seconds, connections } = options;
  const heading = { rounds, seconds, connections, keys: KEYS, valueBytes: VALUE_BYTES, etcd: etcd ?? 'not installed' };
  writeResult(options.jsonFile, { bench: 'cluster', machine, ...heading, measurements: results });
  say(`numbers: ${options.jsonFile}`);
}

async function measure(
  options: ClusterOptions,
  rows: readonly ClusterRow[],
  dataRoot: string,
  say: (line: string) => void,
): Promise<readonly ClusterResult[]> {
  const { findsLeaders, servers, torcMain, profileFolder, rounds } = options;
  const nodeFlags = profileFolder === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profileFolder}`];
  const clusters: Cluster[] = [];
  try {
    for (const name of servers)
      clusters.push(await startCluster({ name, dataRoot, torcMain, nodeFlags, findsLeaders }));
    for (const cluster of clusters) {
      say(`warm-up: ${cluster.name}`);
      await fillCluster(cluster, KEYS, VALUE_BYTES);
      await warmUp(options, rows, cluster);
    }
    const results = rows.map((row) => ({ ...row, servers: {} as Partial<Record<ClusterName, ClusterMeasured[]>> }));
    const beganMs = performance.now();
    let done = 0;
    for (let round = 0; round < rounds; round += 1) {
      for (const { servers: measured, ...row } of results) {
        const said: string[] = [];
        for (const cluster of round % 2 === 0 ? clusters : clusters.toReversed()) {
          const one = await measureOne(options, row, cluster);
          (measured[cluster.name] ??= []).push(one);
          said.push(`${cluster.name} ${Math.round(one.opsPerSec)}`);
        }
        done += 1;
        const progress = progressText(done / (rounds * results.length), performance.now() - beganMs, new Date());
        say(`round ${round + 1} of ${rounds}: ${row.command} P${row.pipeline}: ${said.join(', ')} (${progress})`);
      }
    }
    return results;
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

/** The rows take turns, as they do later: a compiler begins anew when the work changes. */
async function warmUp(options: ClusterOptions, rows: readonly ClusterRow[], cluster: Cluster): Promise<void> {
  const done = rows.map((row) => ({ row, operations: 0 }));
  // Redis and etcd are compiled already.
  const steps = cluster.name === 'torc' && !options.isQuick ? WARM.mostSeconds / WARM.stepSeconds : 1;
  for (let step = 0; step < steps; step += 1) {
    for (const each of done) {
      if (each.operations >= Math.min(WARM.operations, WARM.pipelines * each.row.pipeline)) continue;
      const load = loadOf(options, each.row, WARM.stepSeconds);
      each.operations += (await runClusterLoad(cluster.open, await sharesOf(cluster, load), load)).operations;
    }
  }
}

async function measureOne(options: ClusterOptions, row: ClusterRow, cluster: Cluster): Promise<ClusterMeasured> {
  const pids = cluster.servers.map(({ pid }) => pid);
  const load = loadOf(options, row, options.seconds);
  const shares = await sharesOf(cluster, load);
  const before = usageOf(pids);
  const result = await runClusterLoad(cluster.open, shares, load);
  const { cpuSeconds, writtenBytes, diskBytes } = usedBetween(before, usageOf(pids));
  const { operations } = result;
  return {
    ...result,
    cpuMicros: (cpuSeconds * 1e6) / operations,
    writtenBytes: writtenBytes / operations,
    diskBytes: diskBytes / operations,
    redisBenchmark:
      cluster.name === 'torc' && !options.findsLeaders
        ? await underRedisBenchmark(options, row, cluster, result)
        : undefined,
  };
}

async function underRedisBenchmark(
  { connections, seconds }: ClusterOptions,
  row: ClusterRow,
  cluster: Cluster,
  { opsPerSec }: LoadResult,
): Promise<number | undefined> {
  const requests = Math.max(connections * row.pipeline * 4, Math.ceil(opsPerSec * seconds));
  const load = { ...row, valueBytes: VALUE_BYTES, connections, keys: KEYS, requests };
  // The row has its processor time already, over all the nodes and not over one.
  const endpoint = { port: cluster.ports[0] as number, cpuMs: () => 0 };
  try {
    return (await runLoad(endpoint, load)).opsPerSec;
  } catch (error) {
    // It ends with the first error that it is answered, and a ring that is short of time answers some.
    process.stderr.write(`redis-benchmark gave up: ${(error as Error).message.trim().split('\n').at(-1)}\n`);
    return undefined;
  }
}

function loadOf({ connections }: ClusterOptions, row: ClusterRow, seconds: number): ClusterLoad {
  return { ...row, valueBytes: VALUE_BYTES, connections, keys: KEYS, seconds };
}
