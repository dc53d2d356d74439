/**
 * `npm run bench -- cluster`: starts a cluster of each store under comparison, measures them in interleaved rounds, and
 * reports the cost of an operation in CPU time and bytes. Cluster sizes run one after the other, because idle nodes use
 * CPU time too. The report goes to stdout, progress to stderr, and every round to a JSON file.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { progressText } from '../../progress.ts';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText } from '../text.ts';
import { requireRedisBenchmark } from './redis-benchmark-driver.ts';
import { type ContenderName, contenderNames, contenders } from './contenders/table.ts';
import { RunningContender, chooseLoadGenerator } from './running-contender.ts';
import { fillCluster, VALUE_BYTES } from './load.ts';
import type { ClusterOptions } from './options.ts';
import { clusterReport, ringTargetsReport } from './report.ts';
import { checkRingTargets } from './ring-targets.ts';
import {
  type ClusterMeasurement,
  type ClusterResult,
  type ClusterWorkload,
  DEFAULT_NODES,
  type PlannedWorkload,
  workloadName,
} from './workloads.ts';

/**
 * The maximum number of pipelines that a workload sends during warm-up. The warm-up ends at this limit even if it has
 * not reached the store's target number of operations (`warmOperations`).
 */
const WARM_PIPELINES = 250_000;
const WARM_STEP_SECONDS = 2;

type WarmOperations = Partial<Record<ContenderName, number>>;

export async function benchCluster(options: ClusterOptions): Promise<void> {
  const { planned, software } = findContenders(options);
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot, options.programs.redis);
  const { rounds, seconds, keys } = options;
  const measurements: ClusterResult[] = [];
  const warmOperations: WarmOperations = {};
  for (const nodes of new Set(planned.map(({ row }) => row.nodes))) {
    const rows = planned.filter(({ row }) => row.nodes === nodes);
    const { results, warmed } = await benchSize(options, nodes, rows, join(dataRoot, String(nodes)));
    const heading = { nodes, rounds, seconds, servers: serversIn(rows), warmOperations: warmed };
    process.stdout.write(`${clusterReport(heading, results)}\n`);
    measurements.push(...results);
    for (const name of heading.servers) warmOperations[name] = (warmOperations[name] ?? 0) + (warmed[name] ?? 0);
  }
  const aims = checkRingTargets(measurements, options.commit);
  process.stdout.write(`${ringTargetsReport(aims)}${machineText(machine, software)}`);
  const load = { rounds, seconds, connections: planned[0]?.row.connections, keys, valueBytes: VALUE_BYTES };
  const content = { machine, software, ...load, servers: serversIn(planned), warmOperations, aims, measurements };
  writeResult(options.jsonFile, { bench: 'cluster', ...content });
  say(`numbers: ${options.jsonFile}`);
}

/**
 * Removes the stores that cannot run on this machine from the planned workloads, and lists the versions of the rest.
 */
function findContenders(options: ClusterOptions): { planned: readonly PlannedWorkload[]; software: string } {
  const software = new Map<ContenderName, string>();
  for (const name of serversIn(options.rows)) {
    const found = contenders[name].find(options);
    if ('software' in found) software.set(name, found.software);
    else process.stdout.write(`${name} is skipped: ${found.missing}\n`);
  }
  const planned = options.rows
    .map(({ row, servers }) => ({ row, servers: servers.filter((name) => software.has(name)) }))
    .filter(({ servers }) => servers.length > 0);
  if (planned.length === 0) throw new Error('none of the servers can run these rows here');
  const driven = planned.map(({ row }) => row).filter((row) => chooseLoadGenerator(row, options.generator) !== 'own');
  const generator = driven.length === 0 ? [] : [requireRedisBenchmark(options.programs.benchmark, driven)];
  return { planned, software: [...new Set(software.values()), ...generator].join(', ') };
}

function serversIn(rows: readonly PlannedWorkload[]): readonly ContenderName[] {
  return contenderNames.filter((name) => rows.some(({ servers }) => servers.includes(name)));
}

async function benchSize(
  options: ClusterOptions,
  nodes: number,
  planned: readonly PlannedWorkload[],
  folder: string,
): Promise<{ results: readonly ClusterResult[]; warmed: WarmOperations }> {
  const entrants = new Map<ContenderName, RunningContender>();
  const warmed: WarmOperations = {};
  for (const name of serversIn(planned)) {
    say(`start and warm-up: ${name}, ${nodes} nodes`);
    mkdirSync(join(folder, name), { recursive: true });
    const cluster = await contenders[name].start(join(folder, name), options, nodes);
    await fillCluster(cluster, options.keys);
    const entrant = new RunningContender(cluster, options);
    entrants.set(name, entrant);
    const rows = planned.filter(({ servers }) => servers.includes(name)).map(({ row }) => row);
    // Scale the warm-up time with the number of nodes. Each node has to JIT-compile its own code, and all nodes share
    // one machine's CPUs, so a larger cluster takes longer to warm up.
    warmed[name] = await warmUp(name, entrant, rows, (options.warmSeconds * nodes) / DEFAULT_NODES);
  }
  const results = await measure(options, planned, entrants);
  await Promise.all([...entrants.values()].map((entrant) => entrant.stop()));
  return { results, warmed };
}

/**
 * Warms up a store, and returns the number of operations sent. It alternates between the workloads, because switching
 * workloads triggers JIT recompilation, which should happen before the measurements.
 */
async function warmUp(
  name: ContenderName,
  entrant: RunningContender,
  rows: readonly ClusterWorkload[],
  seconds: number,
): Promise<number> {
  const { warmOperations } = contenders[name];
  const progress = rows.map((row) => ({ row, left: Math.min(warmOperations, WARM_PIPELINES * row.pipeline) }));
  let done = 0;
  for (let spent = 0; spent < seconds; spent += WARM_STEP_SECONDS) {
    for (const each of progress.filter(({ left }) => left > 0)) {
      const { operations } = await entrant.measure(each.row, WARM_STEP_SECONDS);
      each.left -= operations;
      done += operations;
    }
  }
  const cold = progress.filter(({ left }) => left > 0).map(({ row }) => workloadName(row));
  if (cold.length > 0) process.stdout.write(`Beware: --warm cut the warm-up of ${name} short in ${cold.join(', ')}\n`);
  return done;
}

async function measure(
  { rounds, seconds }: ClusterOptions,
  planned: readonly PlannedWorkload[],
  entrants: ReadonlyMap<ContenderName, RunningContender>,
): Promise<readonly ClusterResult[]> {
  const rows = planned.map((each) => ({
    ...each,
    measured: {} as Partial<Record<ContenderName, ClusterMeasurement[]>>,
  }));
  const beganMs = performance.now();
  let done = 0;
  for (let round = 0; round < rounds; round += 1) {
    const inOrder = <Item>(items: readonly Item[]): readonly Item[] => (round % 2 === 0 ? items : items.toReversed());
    for (const { row, servers, measured } of inOrder(rows)) {
      const rates: string[] = [];
      for (const name of inOrder(servers)) {
        const one = await (entrants.get(name) as RunningContender).measure(row, seconds);
        if (one.operations === 0) throw new Error(`${name} gave no right reply in ${workloadName(row)}`);
        (measured[name] ??= []).push(one);
        rates.push(`${name} ${Math.round(one.opsPerSec)}`);
      }
      done += 1;
      const progress = progressText(done / (rounds * rows.length), performance.now() - beganMs, new Date());
      say(`round ${round + 1} of ${rounds}: ${workloadName(row)}: ${rates.join(', ')} (${progress})`);
    }
  }
  return rows.map(({ row, measured }) => ({ ...row, servers: measured }));
}

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
