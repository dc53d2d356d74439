/** The interface between the cluster benchmark and a store that it measures (a contender). */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerLookupResult, RedisPrograms } from '../../redis-programs.ts';
import type { ServerProcess } from '../../server-process.ts';
import type { LoadTarget } from '../load.ts';
import { type ClusterWorkload, DEFAULT_NODES } from '../workloads.ts';

export interface ContenderOptions {
  readonly torcMain: string | undefined;
  readonly profileFolder: string | undefined;
  readonly commit: string;
  readonly cassandraJars: string;
  readonly programs: RedisPrograms;
}

export interface Cluster extends LoadTarget {
  readonly servers: readonly ServerProcess[];
  /**
   * True if redis-benchmark can generate the load for this cluster. That requires RESP without TLS, and SETs that need
   * no following WAIT.
   */
  readonly isPlainResp?: boolean;
}

export interface Contender {
  /** A description for the help text. */
  readonly meaning: string;
  /**
   * The number of operations with which each workload is warmed up before it is measured. Stores that run on a JIT
   * compiler need a high number.
   */
  readonly warmOperations: number;
  takesPartIn(row: ClusterWorkload): boolean;
  /** Returns the store's name and version, or why it cannot run on this machine and how to install it. */
  find(options: ContenderOptions): ServerLookupResult;
  /** Starts a cluster of this store, and resolves when all its nodes accept requests. */
  start(folder: string, options: ContenderOptions, nodes: number): Promise<Cluster>;
}

/** Whether the workload is for three nodes. Stores that always start three nodes take part only in such workloads. */
export function hasThreeNodes({ nodes }: ClusterWorkload): boolean {
  return nodes === DEFAULT_NODES;
}

const WAIT_MS = 120_000;

export async function waitUntil(condition: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + WAIT_MS;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`gave up after ${WAIT_MS} ms of waiting until ${condition}`);
    await sleep(250);
  }
}
