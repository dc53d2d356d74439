/** A row of the bench of clusters, and its measurements. */
import type { ClusterName } from './contenders/table.ts';
import type { ClusterCommand } from './lane.ts';
import type { Clients, LoadResult } from './load.ts';

export interface ClusterRow {
  readonly command: ClusterCommand;
  readonly pipeline: number;
  readonly clients: Clients;
}

export interface ClusterMeasured extends LoadResult {
  /** Of all its servers, for one operation. */
  readonly cpuMicros: number;
  readonly writtenBytes: number;
  readonly diskBytes: number;
}

export interface ClusterResult extends ClusterRow {
  /** For each contender as many as there were rounds. */
  readonly servers: Readonly<Partial<Record<ClusterName, readonly ClusterMeasured[]>>>;
}

export function rowName({ command, pipeline, clients }: ClusterRow): string {
  return `${command} P${pipeline}${clients === 'leader' ? '' : ` ${clients}`}`;
}
