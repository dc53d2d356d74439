/** The interface between the throughput benchmark and a store that it measures (a contender). */
import type { ServerLookupResult, RedisPrograms } from './redis-programs.ts';
import type { ServerProcess } from '../server-process.ts';
import type { LoadTarget } from '../load/closed-loop.ts';
import { respConnectionOpener } from '../load/resp-connection.ts';

export interface ContenderOptions {
  readonly torcMain: string | undefined;
  readonly profileFolder: string | undefined;
  /** The size of a Torc ring. The other replicated stores always have three nodes. */
  readonly nodes: number;
  readonly sharded: boolean;
  /** The last Torc node serves HTTP on this port. */
  readonly httpPort?: number;
  readonly cassandraJars: string;
  readonly programs: RedisPrograms;
}

export interface Cluster extends LoadTarget {
  readonly servers: readonly ServerProcess[];
  /**
   * The flags with which redis-benchmark connects. Absent if it cannot generate the load, because the store has another
   * protocol, or needs a WAIT after its SETs.
   */
  readonly redisBenchmarkFlags?: readonly string[];
}

export interface Contender {
  /** A description for the help text. */
  readonly meaning: string;
  /**
   * The number of operations with which each workload is warmed up before it is measured. Stores that run on a JIT
   * compiler need a high number.
   */
  readonly warmOperations: number;
  /** Returns the store's name and version, or why it cannot run on this machine and how to install it. */
  find(options: ContenderOptions): ServerLookupResult;
  /** Starts a cluster of this store, and resolves when all its nodes accept requests. */
  start(folder: string, options: ContenderOptions): Promise<Cluster>;
}

/** How long a store may take to form its cluster. */
export const FORMING_TIMEOUT_MS = 120_000;

/** Describes servers that speak plain RESP, and that all accept clients. */
export function respCluster(servers: readonly ServerProcess[]): Cluster {
  return {
    servers,
    ports: servers.map(({ port }) => port),
    open: respConnectionOpener(false),
    redisBenchmarkFlags: [],
  };
}
