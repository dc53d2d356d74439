/**
 * Performance targets for clients that connect to any node. Each is an upper limit on the ratio of two measurements.
 * This file does no I/O.
 */
import { ratioMinMedianMax, type MinMedianMax } from '../statistics.ts';
import type { ContenderName } from './contenders/table.ts';
import type { ClusterCommand } from './load-connection.ts';
import { type ClusterResult, type ClusterWorkload, isSameWorkload, type PlannedWorkload } from './workloads.ts';

export const TARGET_GROUPS = ['forwarding', 'single', 'nine-nodes'] as const;

export type TargetGroup = (typeof TARGET_GROUPS)[number];

/**
 * The commit of the earlier Torc release that serves as a baseline. The performance target named `nine-nodes` compares
 * the current code with it.
 */
export const BASELINE_COMMIT = '1dd33f72';
export const TARGET_CONNECTION_COUNT = 48;

interface Cell {
  readonly row: ClusterWorkload;
  readonly server: ContenderName;
}

interface RingTarget {
  readonly group: TargetGroup;
  readonly name: string;
  readonly figure: 'cpuMicros' | 'p50Ms';
  readonly numerator: Cell;
  readonly denominator: Cell;
  readonly atMost: number;
}

export interface RingTargetResult extends Pick<RingTarget, 'group' | 'name' | 'atMost'> {
  readonly ratio: MinMedianMax;
  readonly met: boolean;
}

const AIMS: readonly RingTarget[] = [
  forwarding('SET', 16, 1.5),
  forwarding('GET', 16, 2),
  forwarding('SET', 1, 1.4),
  forwarding('GET', 1, 1.7),
  single('processor time', 'floor', 1.5),
  single('median latency', 'redis-wait', 1),
  single('median latency', 'valkey-wait', 1),
  nineNodes('SET', 1, 0.5),
  nineNodes('GET', 16, 0.25),
];

/**
 * Returns the workloads that are needed to check the given groups of performance targets. A target is a ratio of two
 * measurements. The list places those two measurements next to each other, so that they run back to back.
 */
export function workloadsForTargets(groups: readonly TargetGroup[]): readonly PlannedWorkload[] {
  const planned: { readonly row: ClusterWorkload; readonly servers: ContenderName[] }[] = [];
  for (const { numerator, denominator } of AIMS.filter(({ group }) => groups.includes(group))) {
    for (const { row, server } of [numerator, denominator]) {
      const servers = planned.find((other) => isSameWorkload(other.row, row))?.servers;
      if (servers === undefined) planned.push({ row, servers: [server] });
      else if (!servers.includes(server)) servers.push(server);
    }
  }
  return planned;
}

/**
 * Checks the targets for which both sides of the ratio were measured. `commit` identifies the earlier Torc version that
 * was compared.
 */
export function checkRingTargets(results: readonly ClusterResult[], commit: string): readonly RingTargetResult[] {
  const isBaseline = commit.startsWith(BASELINE_COMMIT.slice(0, 7));
  return AIMS.flatMap(({ group, name, figure, numerator, denominator, atMost }) => {
    const [above, below] = [numerator, denominator].map(({ row, server }) =>
      results.find((result) => isSameWorkload(result, row))?.servers[server]?.map((measured) => measured[figure]),
    );
    if (above === undefined || below === undefined || (denominator.server === 'earlier' && !isBaseline)) return [];
    const ratio = ratioMinMedianMax(above, below);
    return [{ group, name, atMost, ratio, met: ratio.median <= atMost }];
  });
}

function forwarding(command: ClusterCommand, pipeline: number, atMost: number): RingTarget {
  const load = { command, pipeline, nodes: 3, connections: TARGET_CONNECTION_COUNT };
  return {
    group: 'forwarding',
    name: `3 nodes, ${command} P${pipeline}, processor time: any-node / cluster`,
    figure: 'cpuMicros',
    numerator: { row: { ...load, clients: 'any-node' }, server: 'torc' },
    denominator: { row: { ...load, clients: 'cluster' }, server: 'torc' },
    atMost,
  };
}

function single(figure: 'processor time' | 'median latency', against: ContenderName, atMost: number): RingTarget {
  const row: ClusterWorkload = { command: 'SET', pipeline: 1, clients: 'single', nodes: 3, connections: 1 };
  return {
    group: 'single',
    name: `3 nodes, SET P1 single, ${figure}: torc / ${against}`,
    figure: figure === 'processor time' ? 'cpuMicros' : 'p50Ms',
    numerator: { row, server: 'torc' },
    denominator: { row, server: against },
    atMost,
  };
}

function nineNodes(command: ClusterCommand, pipeline: number, atMost: number): RingTarget {
  const row: ClusterWorkload = { command, pipeline, clients: 'any-node', nodes: 9, connections: 9 * 16 };
  return {
    group: 'nine-nodes',
    name: `9 nodes, ${command} P${pipeline} any-node, processor time: torc / ${BASELINE_COMMIT}`,
    figure: 'cpuMicros',
    numerator: { row, server: 'torc' },
    denominator: { row, server: 'earlier' },
    atMost,
  };
}
