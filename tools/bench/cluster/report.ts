/** The report of the bench of clusters. Pure text. */
import type { Machine } from '../machine.ts';
import { ratioSpread, spreadOf, type Spread } from '../spread.ts';
import { aimTable, machineText, rate, ratio, spread, table, type Verdict } from '../text.ts';
import type { ClusterMeasured, ClusterResult } from './cluster.ts';
import type { ClusterName } from './contenders.ts';
import type { ClusterCommand } from './lane.ts';

type Peer = Exclude<ClusterName, 'torc'>;

interface Aim {
  readonly against: Peer;
  readonly command: ClusterCommand;
  readonly pipeline: number;
  readonly atLeast: number;
}

/** The aims: the peer's processor time for an operation, divided by Torc's. */
const AIMS: readonly Aim[] = [
  { against: 'redis-wait', command: 'SET', pipeline: 1, atLeast: 1 },
  { against: 'redis-wait', command: 'SET', pipeline: 16, atLeast: 1.5 },
  { against: 'redis-wait', command: 'SET', pipeline: 100, atLeast: 2 },
  { against: 'redis-wait', command: 'GET', pipeline: 1, atLeast: 0.9 },
  { against: 'redis-wait', command: 'GET', pipeline: 16, atLeast: 1 },
  { against: 'redis-wait', command: 'GET', pipeline: 100, atLeast: 1.2 },
  { against: 'etcd', command: 'SET', pipeline: 1, atLeast: 6 },
  { against: 'etcd', command: 'SET', pipeline: 16, atLeast: 20 },
  { against: 'etcd', command: 'GET', pipeline: 1, atLeast: 6 },
  { against: 'etcd', command: 'GET', pipeline: 16, atLeast: 20 },
];

/** With so much of a core the load is what sets a rate: the rest goes into waking up. */
const FULL = 0.8;

export interface ClusterHeading {
  readonly rounds: number;
  readonly seconds: number;
  readonly connections: number;
  readonly servers: readonly ClusterName[];
}

export function clusterReport(
  { rounds, seconds, connections, servers }: ClusterHeading,
  machine: Machine,
  results: readonly ClusterResult[],
  etcd: string | undefined,
): string {
  const parts = [
    `Three nodes: ${connections} connections, ${rounds} rounds of ${seconds} s each. Operations a second: median (least - most)\n\n`,
    rateTable(servers, results),
    '\nLatency of a pipeline, p50 / p99 in ms; for one operation: processor time of all three in us, bytes written by all three (to the disk)\n\n',
    costTable(servers, results),
    errorText(servers, results),
    clientText(servers, results),
    ratioText(servers, results),
    etcd === undefined ? '\netcd did not take part: it is not installed (Debian: etcd-server)\n' : '',
    `\n${machineText(machine, `${machine.runtime} for Torc, redis-server ${machine.redis}, etcd ${etcd ?? 'not installed'}`)}`,
  ];
  return parts.join('');
}

function rateTable(servers: readonly ClusterName[], results: readonly ClusterResult[]): string {
  const hasTorc = results.some((result) => underRedisBenchmark(result) !== undefined);
  return table(
    ['row', ...servers, ...(hasTorc ? ['torc, redis-benchmark on one node'] : [])],
    results.map((result) => [
      rowName(result),
      ...servers.map((name) =>
        spread(
          of(result, name, (one) => one.opsPerSec),
          rate,
        ),
      ),
      ...(hasTorc ? [spread(underRedisBenchmark(result), rate)] : []),
    ]),
  );
}

/** Of the rounds in which it came to its end. */
function underRedisBenchmark({ servers }: ClusterResult): Spread | undefined {
  const rates = (servers.torc ?? []).flatMap(({ redisBenchmark }) => redisBenchmark ?? []);
  return rates.length === 0 ? undefined : spreadOf(rates);
}

function costTable(servers: readonly ClusterName[], results: readonly ClusterResult[]): string {
  return table(
    ['row', ...servers.flatMap((name) => [`${name} p50 / p99`, `${name} cpu`, `${name} bytes`])],
    results.map((result) => {
      const median = (name: ClusterName, digits: number, value: (one: ClusterMeasured) => number): string =>
        of(result, name, value)?.median.toFixed(digits) ?? '-';
      const cells = servers.flatMap((name) => [
        `${median(name, 2, (one) => one.p50Ms)} / ${median(name, 2, (one) => one.p99Ms)}`,
        median(name, 1, (one) => one.cpuMicros),
        `${median(name, 0, (one) => one.writtenBytes)} (${median(name, 0, (one) => one.diskBytes)})`,
      ]);
      return [rowName(result), ...cells];
    }),
  );
}

function errorText(servers: readonly ClusterName[], results: readonly ClusterResult[]): string {
  const lines = results.flatMap((result) =>
    servers.flatMap((name) => {
      const errors = (result.servers[name] ?? []).reduce((sum, one) => sum + one.errors, 0);
      return errors === 0
        ? []
        : [`Beware: ${errors} operations of ${name} in ${rowName(result)} were answered with an error\n`];
    }),
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

/** What the load itself cost, and where it was the slower side. */
function clientText(servers: readonly ClusterName[], results: readonly ClusterResult[]): string {
  const rows = results.map((result) => [
    rowName(result),
    ...servers.map((name) => {
      const micros = of(result, name, (one) => one.clientMicros)?.median ?? 0;
      const share = of(result, name, (one) => (one.clientMicros * one.opsPerSec) / 1e6)?.median ?? 0;
      return `${micros.toFixed(0)} us, ${(share * 100).toFixed(0)} % of a core${share >= FULL ? ' !' : ''}`;
    }),
  ]);
  const heading =
    "The load: its processor time for one operation. It has one thread; with a ! that was the slower side, and the rate is the load's own";
  return `\n${heading}\n\n${table(['row', ...servers], rows)}`;
}

function ratioText(servers: readonly ClusterName[], results: readonly ClusterResult[]): string {
  const peers = servers.filter((name): name is Peer => name !== 'torc');
  if (peers.length === 0 || peers.length === servers.length) return '';
  const rows = results.map((result) => [
    rowName(result),
    ...peers.flatMap((against) => [byRate, byTime].map((worth) => spread(ratioOf(result, against, worth), ratio))),
  ]);
  const ratios = table(
    ['row', ...peers.flatMap((against) => [`rate: torc / ${against}`, `cpu: ${against} / torc`])],
    rows,
  );
  return `\nRatios, one a round: median (least - most)\n\n${ratios}\nAims, by processor time\n\n${aimTable(verdictsOf(results))}`;
}

function rowName({ command, pipeline }: ClusterResult): string {
  return `${command} P${pipeline}`;
}

function of(result: ClusterResult, name: ClusterName, value: (one: ClusterMeasured) => number): Spread | undefined {
  const measured = result.servers[name];
  return measured === undefined ? undefined : spreadOf(measured.map(value));
}

function verdictsOf(results: readonly ClusterResult[]): readonly Verdict[] {
  return AIMS.flatMap(({ against, command, pipeline, atLeast }) => {
    const result = results.find((one) => one.command === command && one.pipeline === pipeline);
    const over = result === undefined ? undefined : ratioOf(result, against, byTime);
    if (result === undefined || over === undefined) return [];
    return [{ met: over.median >= atLeast, row: rowName(result), against, atLeast, ratio: over }];
  });
}

type Worth = (one: ClusterMeasured) => number;

const byRate: Worth = ({ opsPerSec }) => opsPerSec;
const byTime: Worth = ({ cpuMicros }) => 1 / cpuMicros;

function ratioOf({ servers }: ClusterResult, against: Peer, worth: Worth): Spread | undefined {
  const { torc, [against]: peer } = servers;
  if (torc === undefined || peer === undefined) return undefined;
  return ratioSpread(torc.map(worth), peer.map(worth));
}
