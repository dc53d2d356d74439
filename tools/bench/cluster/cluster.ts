/**
 * `npm run bench -- cluster`: three nodes of each contender, side by side in alternating rounds, with the cost of an
 * operation in processor time and bytes. The report goes to stdout, progress to stderr, every round to a JSON file.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { progressText } from '../../progress.ts';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText } from '../text.ts';
import type { Cluster } from './contenders/contender.ts';
import { type ClusterName, contenders } from './contenders/table.ts';
import { fillCluster, runClusterLoad, sharesOf, VALUE_BYTES } from './load.ts';
import type { ClusterOptions } from './options.ts';
import { clusterReport } from './report.ts';
import { type ClusterMeasured, type ClusterResult, type ClusterRow, rowName } from './rows.ts';
import { usageOf, usedBetween } from './usage.ts';

/** So many pipelines warm a row up, even if they hold fewer operations than the contender asks for. */
const WARM_PIPELINES = 250_000;
const WARM_STEP_SECONDS = 2;

export async function benchCluster(options: ClusterOptions): Promise<void> {
  const software = findContenders(options);
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const clusters = new Map<ClusterName, Cluster>();
  const warmOperations: Partial<Record<ClusterName, number>> = {};
  for (const name of software.keys()) {
    say(`start and warm-up: ${name}`);
    mkdirSync(join(dataRoot, name));
    const cluster = await contenders[name].start(join(dataRoot, name), options);
    clusters.set(name, cluster);
    await fillCluster(cluster, options.keys);
    warmOperations[name] = await warmUp(options, name, cluster);
  }
  const measurements = await measure(options, [...clusters]);
  const { rounds, seconds, connections, keys } = options;
  const heading = {
    rounds,
    seconds,
    connections,
    keys,
    valueBytes: VALUE_BYTES,
    servers: [...clusters.keys()],
    warmOperations,
  };
  const versions = [...software.values()].join(', ');
  process.stdout.write(`${clusterReport(heading, measurements)}\n${machineText(machine, versions)}`);
  writeResult(options.jsonFile, { bench: 'cluster', machine, software: versions, ...heading, measurements });
  say(`numbers: ${options.jsonFile}`);
  await Promise.all([...clusters.values()].flatMap(({ servers }) => servers.map((server) => server.stop())));
}

/** The contenders that can run here, with their versions. */
function findContenders(options: ClusterOptions): ReadonlyMap<ClusterName, string> {
  const software = new Map<ClusterName, string>();
  for (const name of options.servers) {
    const found = contenders[name].find(options);
    if ('software' in found) software.set(name, found.software);
    else process.stdout.write(`${name} is skipped: ${found.missing}\n`);
  }
  if (software.size === 0) throw new Error('none of the servers can run here');
  return software;
}

/** The rows take turns, as they do later: a compiler begins anew when the work changes. Returns the operations done. */
async function warmUp(options: ClusterOptions, name: ClusterName, cluster: Cluster): Promise<number> {
  const { warmOperations } = contenders[name];
  const rows = options.rows.map((row) => ({ row, left: Math.min(warmOperations, WARM_PIPELINES * row.pipeline) }));
  let done = 0;
  for (let spent = 0; spent < options.warmSeconds; spent += WARM_STEP_SECONDS) {
    for (const each of rows.filter(({ left }) => left > 0)) {
      const { operations } = await measureOne({ ...options, seconds: WARM_STEP_SECONDS }, each.row, cluster);
      each.left -= operations;
      done += operations;
    }
  }
  const cold = rows.filter(({ left }) => left > 0).map(({ row }) => rowName(row));
  if (cold.length > 0) process.stdout.write(`Beware: --warm cut the warm-up of ${name} short in ${cold.join(', ')}\n`);
  return done;
}

async function measure(
  options: ClusterOptions,
  clusters: readonly (readonly [ClusterName, Cluster])[],
): Promise<readonly ClusterResult[]> {
  const { rounds, rows } = options;
  const results = rows.map((row) => ({ ...row, servers: {} as Partial<Record<ClusterName, ClusterMeasured[]>> }));
  const beganMs = performance.now();
  let done = 0;
  for (let round = 0; round < rounds; round += 1) {
    for (const { servers, ...row } of results) {
      const rates: string[] = [];
      for (const [name, cluster] of round % 2 === 0 ? clusters : clusters.toReversed()) {
        const one = await measureOne(options, row, cluster);
        if (one.operations === 0) throw new Error(`${name} gave no right reply in ${rowName(row)}`);
        (servers[name] ??= []).push(one);
        rates.push(`${name} ${Math.round(one.opsPerSec)}`);
      }
      done += 1;
      const progress = progressText(done / (rounds * rows.length), performance.now() - beganMs, new Date());
      say(`round ${round + 1} of ${rounds}: ${rowName(row)}: ${rates.join(', ')} (${progress})`);
    }
  }
  return results;
}

async function measureOne(options: ClusterOptions, row: ClusterRow, cluster: Cluster): Promise<ClusterMeasured> {
  const pids = cluster.servers.map(({ pid }) => pid);
  const shares = await sharesOf(cluster, row.clients, options);
  const before = usageOf(pids);
  const result = await runClusterLoad(shares, { ...row, seconds: options.seconds });
  const { cpuSeconds, writtenBytes, diskBytes } = usedBetween(before, usageOf(pids));
  const { operations } = result;
  return {
    ...result,
    cpuMicros: (cpuSeconds * 1e6) / operations,
    writtenBytes: writtenBytes / operations,
    diskBytes: diskBytes / operations,
  };
}

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
