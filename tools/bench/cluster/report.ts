/** Formats the report of the cluster benchmark. */
import { ratioMinMedianMax, minMedianMaxOf, type MinMedianMax } from '../statistics.ts';
import { targetTable, rateText, ratioText, minMedianMaxText, renderTable, type TargetOutcome } from '../text.ts';
import type { ContenderName } from './contenders/table.ts';
import type { RingTargetResult } from './ring-targets.ts';
import {
  type ClusterMeasurement,
  type ClusterResult,
  type ClusterWorkload,
  LOAD_GENERATORS,
  workloadName,
} from './workloads.ts';

type Peer = Exclude<ContenderName, 'torc'>;

interface Aim extends Pick<ClusterWorkload, 'clients' | 'command'> {
  readonly against: Peer;
  readonly byPipeline: Readonly<Record<number, number>>;
}

/**
 * The performance targets for CPU efficiency. Each compares Torc with the store `against`, by dividing that store's CPU
 * time per operation by Torc's. `byPipeline` maps a pipeline depth to the minimum value that this ratio must reach.
 */
const AIMS: readonly Aim[] = [
  { against: 'redis-wait', clients: 'leader', command: 'SET', byPipeline: { 1: 1, 16: 1.5, 100: 2 } },
  { against: 'redis-wait', clients: 'leader', command: 'GET', byPipeline: { 1: 0.9, 16: 1, 100: 1.2 } },
  { against: 'redis-wait', clients: 'one-node', command: 'SET', byPipeline: { 1: 0.7, 16: 1, 100: 1 } },
  { against: 'redis-wait', clients: 'one-node', command: 'GET', byPipeline: { 1: 0.7, 16: 1, 100: 1 } },
  { against: 'etcd', clients: 'leader', command: 'SET', byPipeline: { 1: 6, 16: 20 } },
  { against: 'etcd', clients: 'leader', command: 'GET', byPipeline: { 1: 6, 16: 20 } },
];

/**
 * The CPU usage, as a fraction of one core, at which the load generator counts as the bottleneck. The threshold is
 * below 1 because even a saturated generator spends some time waiting to be woken up.
 */
const FULL = 0.8;

export interface ClusterReportHeader {
  readonly nodes: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly servers: readonly ContenderName[];
  readonly warmOperations: Readonly<Partial<Record<ContenderName, number>>>;
}

export function clusterReport(
  { nodes, rounds, seconds, servers, warmOperations }: ClusterReportHeader,
  results: readonly ClusterResult[],
): string {
  const parts = [
    `${nodes} nodes: ${rounds} rounds of ${seconds} s each. Figures are median (least - most) of the rounds\n`,
    loadText(servers, results),
    '\nProcessor time of all nodes for one operation, in us\n\n',
    spreadTable(
      servers,
      results,
      (one) => one.cpuMicros,
      (micros) => micros.toFixed(1),
    ),
    '\nMedian latency of a pipeline, in us\n\n',
    spreadTable(
      servers,
      results,
      (one) => one.p50Ms * 1000,
      (micros) => micros.toFixed(0),
    ),
    '\nOperations a second\n\n',
    spreadTable(servers, results, (one) => one.opsPerSec, rateText),
    '\nMedians: p99 latency of a pipeline in ms; bytes in write calls for one operation (bytes to the disk)\n\n',
    costTable(servers, results),
    errorText(servers, results),
    clientText(servers, results),
    ratioTables(servers, results),
    `\nOperations of the warm-up: ${servers.map((name) => `${name} ${rateText(warmOperations[name] ?? 0)}`).join(', ')}\n`,
  ];
  return parts.join('');
}

export function ringTargetsReport(verdicts: readonly RingTargetResult[]): string {
  if (verdicts.length === 0) return '';
  const rows = verdicts.map((verdict) => [
    verdict.met ? 'met' : 'MISSED',
    verdict.name,
    `<= ${verdict.atMost}`,
    minMedianMaxText(verdict.ratio, ratioText),
  ]);
  return `Aims for clients at any node\n\n${renderTable(['', 'ratio', 'aim', 'median (least - most)'], rows)}\n`;
}

/**
 * Describes the load for the report. There is one line for each way in which clients connect to the nodes. It gives the
 * number of connections, and the load generator used for each store.
 */
function loadText(servers: readonly ContenderName[], results: readonly ClusterResult[]): string {
  const lines = results.map(({ clients, connections, servers: measured }) => {
    const generators = LOAD_GENERATORS.flatMap((generator) => {
      const names = servers.filter((name) => measured[name]?.[0]?.generator === generator);
      return names.length === 0 ? [] : [`${generator} load for ${names.join(', ')}`];
    });
    return `  ${clients}: ${connections} ${connections === 1 ? 'connection' : 'connections'}; ${generators.join('; ')}\n`;
  });
  return [...new Set(lines)].join('');
}

function spreadTable(
  servers: readonly ContenderName[],
  results: readonly ClusterResult[],
  value: (one: ClusterMeasurement) => number,
  show: (value: number) => string,
): string {
  return renderTable(
    ['row', ...servers],
    results.map((result) => [
      workloadName(result),
      ...servers.map((name) => minMedianMaxText(of(result, name, value), show)),
    ]),
  );
}

function costTable(servers: readonly ContenderName[], results: readonly ClusterResult[]): string {
  return renderTable(
    ['row', ...servers.flatMap((name) => [`${name} p99`, `${name} bytes`])],
    results.map((result) => {
      const median = (name: ContenderName, digits: number, value: (one: ClusterMeasurement) => number): string =>
        of(result, name, value)?.median.toFixed(digits) ?? '-';
      const cells = servers.flatMap((name) => [
        median(name, 2, (one) => one.p99Ms),
        `${median(name, 0, (one) => one.writtenBytes)} (${median(name, 0, (one) => one.diskBytes)})`,
      ]);
      return [workloadName(result), ...cells];
    }),
  );
}

function errorText(servers: readonly ContenderName[], results: readonly ClusterResult[]): string {
  const lines = results.flatMap((result) =>
    servers.flatMap((name) => {
      const errors = (result.servers[name] ?? []).reduce((sum, one) => sum + one.errors, 0);
      return errors === 0
        ? []
        : [`Beware: ${errors} operations of ${name} in ${workloadName(result)} were answered wrongly\n`];
    }),
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

/** Reports the load generator's own CPU cost, and the workloads in which it was the bottleneck. */
function clientText(servers: readonly ContenderName[], results: readonly ClusterResult[]): string {
  const rows = results.map((result) => [
    workloadName(result),
    ...servers.map((name) => {
      if (result.servers[name] === undefined) return '-';
      const micros = of(result, name, (one) => one.clientMicros)?.median ?? 0;
      const share = of(result, name, (one) => (one.clientMicros * one.opsPerSec) / 1e6)?.median ?? 0;
      const cost = of(result, name, (one) => one.clientMicros / one.cpuMicros)?.median ?? 0;
      return `${micros.toFixed(1)} / ${ratioText(cost)} / ${ratioText(share)}${share >= FULL || cost >= 1 ? ' !' : ''}`;
    }),
  ]);
  const heading =
    "The load's processor time: us for one operation / over the servers' time / share of a core\n" +
    'With a ! it cost more than the servers or filled its thread: trust processor time there, not the rate';
  return `\n${heading}\n\n${renderTable(['row', ...servers], rows)}`;
}

function ratioTables(servers: readonly ContenderName[], results: readonly ClusterResult[]): string {
  const peers = servers.filter((name): name is Peer => name !== 'torc');
  if (peers.length === 0 || peers.length === servers.length) return '';
  const rows = results.map((result) => [
    workloadName(result),
    ...peers.flatMap((against) =>
      [byRate, byTime].map((worth) => minMedianMaxText(ratioOf(result, against, worth), ratioText)),
    ),
  ]);
  const ratios = renderTable(
    ['row', ...peers.flatMap((against) => [`rate: torc / ${against}`, `cpu: ${against} / torc`])],
    rows,
  );
  const verdicts = verdictsOf(results);
  const aims = verdicts.length === 0 ? '' : `\nAims, by processor time\n\n${targetTable(verdicts)}`;
  return `\nRatios within each round\n\n${ratios}${aims}`;
}

function of(
  result: ClusterResult,
  name: ContenderName,
  value: (one: ClusterMeasurement) => number,
): MinMedianMax | undefined {
  const measured = result.servers[name];
  return measured === undefined ? undefined : minMedianMaxOf(measured.map(value));
}

function verdictsOf(results: readonly ClusterResult[]): readonly TargetOutcome[] {
  return AIMS.flatMap(({ against, clients, command, byPipeline }) =>
    results
      .filter((result) => result.clients === clients && result.command === command)
      .flatMap((result) => {
        const atLeast = byPipeline[result.pipeline];
        const over = ratioOf(result, against, byTime);
        if (atLeast === undefined || over === undefined) return [];
        return [{ met: over.median >= atLeast, row: workloadName(result), against, atLeast, ratio: over }];
      }),
  );
}

type Worth = (one: ClusterMeasurement) => number;

const byRate: Worth = ({ opsPerSec }) => opsPerSec;
const byTime: Worth = ({ cpuMicros }) => 1 / cpuMicros;

function ratioOf({ servers }: ClusterResult, against: Peer, worth: Worth): MinMedianMax | undefined {
  const { torc, [against]: peer } = servers;
  if (torc === undefined || peer === undefined) return undefined;
  return ratioMinMedianMax(torc.map(worth), peer.map(worth));
}
