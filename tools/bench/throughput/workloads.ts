/** A workload of the throughput benchmark (one row of its report), and its measurements. */
import type { ClusterCommand } from '../load/load-connection.ts';
import type { ClientPlacement, LoadResult } from '../load/closed-loop.ts';

export interface Workload {
  readonly command: ClusterCommand;
  readonly pipeline: number;
  readonly clients: ClientPlacement;
  /** Total connections to all nodes. */
  readonly connections: number;
}

export const LOAD_GENERATORS = ['own', 'redis-benchmark'] as const;

export type LoadGeneratorName = (typeof LOAD_GENERATORS)[number];

export interface Measurement extends LoadResult {
  readonly generator: LoadGeneratorName;
  /** CPU time per operation, summed over all nodes. */
  readonly cpuMicros: number;
  readonly writtenBytes: number;
  readonly diskBytes: number;
}

export interface WorkloadResult extends Workload {
  /** One measurement per round, for each store. */
  readonly servers: Readonly<Record<string, readonly Measurement[]>>;
}

export function workloadName({
  command,
  pipeline,
  clients,
}: Pick<Workload, 'command' | 'pipeline' | 'clients'>): string {
  return `${command} P${pipeline}${clients === 'leader' ? '' : ` ${clients}`}`;
}
