/** `npm run bench -- profile`: the processor time of nodes under load, by area of the code. */
import { root } from '../../root.ts';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Cluster, respCluster } from '../contenders/contender.ts';
import { startRing, startTorc } from '../contenders/torc.ts';
import { fillCluster, runClusterLoad, openLoadConnections } from '../load/closed-loop.ts';
import { type Workload, workloadName } from '../throughput/workloads.ts';
import { describeMachine } from '../machine.ts';
import { PERF_FLAGS, runPerf, perfRecord, requirePerf } from './perf.ts';
import { ringText, mainFileOf, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText, rateText, renderTable } from '../text.ts';
import { CODE_AREAS, percentByArea, type SampledFunction, parsePerfReport } from './areas.ts';
import type { ProfileOptions, Setup } from './options.ts';

/** Samples are attributed to packages by their paths, which the bundle does not have. */
const SOURCES = mainFileOf(root);

const SIZE = { keys: 100_000, connections: 50 };

interface Profiled {
  readonly name: string;
  readonly opsPerSec: number;
  readonly sampled: readonly SampledFunction[];
}

export async function benchProfile(options: ProfileOptions): Promise<void> {
  requirePerf();
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const profiles: Profiled[] = [];
  for (const setup of options.setups) {
    const folder = join(dataRoot, setup);
    mkdirSync(folder);
    const cluster = await start(setup, folder, options);
    await fillCluster(cluster, SIZE.keys);
    for (const command of options.commands) {
      for (const pipeline of options.pipelines) {
        const row = { command, pipeline, clients: setup === 'one-node' ? setup : 'leader' } as const;
        const name = `${workloadName(row)}${setup === 'lone' ? ' lone' : ''}`;
        process.stderr.write(`${name}\n`);
        profiles.push({ name, ...(await profile(cluster, row, options, join(folder, 'perf.data'))) });
      }
    }
    await Promise.all(cluster.servers.map((server) => server.stop()));
  }
  process.stdout.write(`Rows without "lone" are from ${ringText(options)}\n`);
  process.stdout.write(`${report(profiles, options.functions)}\n${machineText(machine, machine.runtime)}`);
  const rows = profiles.map(({ sampled, ...row }) => ({ ...row, percent: percentByArea(sampled) }));
  writeResult(options.jsonFile, { bench: 'profile', machine, options, rows });
}

async function start(setup: Setup, folder: string, options: ProfileOptions): Promise<Cluster> {
  if (setup !== 'lone') return startRing(await ringNodeCommands(folder, SOURCES, options, PERF_FLAGS));
  return respCluster([await startTorc(SOURCES, join(folder, 'data'), [], PERF_FLAGS)]);
}

async function profile(
  cluster: Cluster,
  row: Pick<Workload, 'command' | 'pipeline' | 'clients'>,
  { seconds, warmSeconds }: ProfileOptions,
  file: string,
): Promise<Omit<Profiled, 'name'>> {
  await runClusterLoad(await openLoadConnections(cluster, row.clients, SIZE), { ...row, seconds: warmSeconds });
  const shares = await openLoadConnections(cluster, row.clients, SIZE);
  const pids = cluster.servers.map(({ pid }) => pid);
  const [{ opsPerSec }] = await Promise.all([
    runClusterLoad(shares, { ...row, seconds }),
    perfRecord({ pids, perSecond: 2000, seconds, file }),
  ]);
  return { opsPerSec, sampled: parsePerfReport(await runPerf('report', '-i', file, '--sort', 'dso,sym', '--stdio')) };
}

function report(profiles: readonly Profiled[], functions: number): string {
  const shares = profiles.map(({ name, opsPerSec, sampled }) => {
    const percents = percentByArea(sampled);
    return [name, rateText(opsPerSec), ...CODE_AREAS.map((area) => percents[area].toFixed(0))];
  });
  const lists = (functions === 0 ? [] : profiles).map(({ name, sampled }) =>
    renderTable(
      ['%', 'area', name],
      sampled.slice(0, functions).map((one) => [one.percent.toFixed(1), one.area, one.name.slice(0, 100)]),
    ),
  );
  return [
    'Processor time of all nodes, in percent\n',
    renderTable(['', 'a second', ...CODE_AREAS], shares),
    ...lists,
  ].join('\n');
}
