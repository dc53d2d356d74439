/** A workload of the cluster benchmark (one row of its report), and its measurements. */
import type { ContenderName } from './contenders/table.ts';
import type { ClusterCommand } from './load-connection.ts';
import type { ClientPlacement, LoadResult } from './load.ts';

export const DEFAULT_NODES = 3;

export interface ClusterWorkload {
  readonly command: ClusterCommand;
  readonly pipeline: number;
  readonly clients: ClientPlacement;
  readonly nodes: number;
  /** Total connections to all nodes. */
  readonly connections: number;
}

/** A workload, and the stores that are to run it. */
export interface PlannedWorkload {
  readonly row: ClusterWorkload;
  readonly servers: readonly ContenderName[];
}

export const LOAD_GENERATORS = ['own', 'redis-benchmark'] as const;

export type LoadGeneratorName = (typeof LOAD_GENERATORS)[number];

export interface ClusterMeasurement extends LoadResult {
  readonly generator: LoadGeneratorName;
  /** CPU time per operation, summed over all nodes. */
  readonly cpuMicros: number;
  readonly writtenBytes: number;
  readonly diskBytes: number;
}

export interface ClusterResult extends ClusterWorkload {
  /** One measurement per round, for each store that ran the workload. */
  readonly servers: Readonly<Partial<Record<ContenderName, readonly ClusterMeasurement[]>>>;
}

export function workloadName({
  command,
  pipeline,
  clients,
}: Pick<ClusterWorkload, 'command' | 'pipeline' | 'clients'>): string {
  return `${command} P${pipeline}${clients === 'leader' ? '' : ` ${clients}`}`;
}

export function isSameWorkload(a: ClusterWorkload, b: ClusterWorkload): boolean {
  return workloadName(a) === workloadName(b) && a.nodes === b.nodes && a.connections === b.connections;
}
