/**
 * An in-process cluster for tests: real ring members with the real storage engine, connected by in-memory queues. Data
 * is kept in memory or in a directory. Nodes can be stopped, killed, restarted and partitioned from each other.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { randomUUID } from 'node:crypto';
import { DamageError, DiskError } from '@torc/base/errors';
import { TorcError } from '@torc/client/api/errors';
import { checkArguments, type KnownOptions } from '@torc/client/api/options';
import type { Store } from '@torc/client/api/store';
import type { Bucket } from '@torc/node/bucket';
import type { EnrolOptions } from '@torc/ring/membership/enrol';
import { initialShardingLayouts, pinnedShardingLayoutConflict } from '@torc/ring/membership/initial-sharding-layouts';
import { firstTopology } from '@torc/ring/membership/first-topology';
import { readTopology } from '@torc/ring/membership/topology-file';
import { sleep } from '@torc/node/time/sleep';
import { SystemClock } from '@torc/server/ports/clock-system';
import { DirectoryLock } from '@torc/server/directory/directory-lock';
import { FsDisk } from '@torc/server/ports/disk-fs';
import { MemoryDisk } from '@torc/server/ports/disk-memory';
import { MemoryNetwork } from '@torc/server/ports/transport-memory';
import {
  parseReplicationFactor,
  replicaShortage,
  type ReplicationFactor,
  TopologyError,
} from '@torc/ring/membership/initial-replicas';
import { LIBRARY_ADVICE } from '../embedded/advice.ts';
import { resolveBucketOptions, type BucketOptions } from '../embedded/buckets.ts';
import type { Listening } from '../embedded/listening.ts';
import { requireValidDirectory, requireValidTimeout } from '../embedded/option-checks.ts';
import { ClusterNode, type ClusterNodeDeps } from './cluster-node.ts';

export interface ClusterOptions {
  /** Number of nodes, from 1 to 32. */
  readonly nodes: number;
  /**
   * Replicas of each key: a number, or a count for each of `dcs`, such as `'east=3,west=2'`. Default: 3, or one on each
   * node if there are fewer. A cluster that is reopened from a directory keeps its number.
   */
  readonly replicas?: number | string;
  /** Data directory, with a subdirectory for each node. By default, data is kept in memory. */
  readonly directory?: string;
  /**
   * Settings for individual buckets (databases). Each entry sets one bucket's name, and how it handles concurrent
   * writes. Buckets that are not listed keep their defaults.
   */
  readonly buckets?: readonly BucketOptions[];
  /**
   * The numbers of the databases to shard. By default these are the databases with siblings, and database 0 if there
   * are more nodes than replicas. A cluster that is reopened from a directory keeps its layouts.
   */
  readonly sharded?: readonly number[];
  /** The numbers of the unsharded databases, each of which has one leader. If set, all others are sharded. */
  readonly unsharded?: readonly number[];
  /** Data centre names, assigned to the nodes round-robin. Default: a single data centre. */
  readonly dcs?: readonly string[];
  /** Timeout of a call in ms. Default: 5,000. */
  readonly timeoutMs?: number;
}

const CLUSTER_OPTIONS: KnownOptions<ClusterOptions> = {
  nodes: 'number',
  replicas: 'other',
  directory: 'string',
  buckets: 'array',
  sharded: 'array',
  unsharded: 'array',
  dcs: 'array',
  timeoutMs: 'number',
};

/** The limits of an in-process cluster. They are documented in `docs/reference/limits.md`. */
export const CLUSTER_LIMITS: {
  readonly nodes: number;
  readonly timeoutMs: number;
  /** How long `cluster` and `settled` wait for the nodes to become ready. */
  readonly settleMs: number;
} = { nodes: 32, timeoutMs: 5000, settleMs: 30_000 };

const SETTLE_POLL_MS = 1;

/** 64 partitions instead of the usual 256, because a node's startup time grows with its number of partitions. */
const PARTITION_BITS = 6;

/** The duration of each phase of a cluster's startup, in ms. */
export interface ClusterStart {
  /** Time to plan the placement of replicas. */
  readonly plannedMs: number;
  /** Time for all nodes to open their disks. */
  readonly openedMs: number;
  /** Time for the nodes to connect to each other and become ready. */
  readonly metMs: number;
}

/** A ring of nodes that run in this process, for tests. Create it with `cluster`. */
export class Cluster {
  /** The nodes, named `n1`, `n2` and so on. */
  readonly nodes: readonly ClusterNode[];
  readonly #network: MemoryNetwork;
  readonly #clock: SystemClock;
  /** The pairs of nodes that `cut` has disconnected. */
  #cuts: (readonly [string, string])[] = [];
  #startupTimes: ClusterStart = { plannedMs: 0, openedMs: 0, metMs: 0 };

  private constructor(nodes: readonly ClusterNode[], network: MemoryNetwork, clock: SystemClock) {
    this.nodes = nodes;
    this.#network = network;
    this.#clock = clock;
  }

  /** @internal */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const { nodes: count, timeoutMs = CLUSTER_LIMITS.timeoutMs } = options;
    if (!(Number.isInteger(count) && count >= 1 && count <= CLUSTER_LIMITS.nodes)) {
      throw new TorcError('invalid', `the option nodes must be an integer from 1 to ${CLUSTER_LIMITS.nodes}`);
    }
    // An empty path stands for the current directory.
    if (options.directory !== undefined && options.directory !== '') requireValidDirectory(options.directory);
    requireValidTimeout(timeoutMs);
    const buckets = resolveBucketOptions(options.buckets ?? []);
    const names = Array.from({ length: count }, (_, at) => `n${at + 1}`);
    const network = new MemoryNetwork();
    const ports = new Map<string, number>();
    const clock = new SystemClock();
    const beganMs = clock.monotonicMs();
    const expected = expectedOf(options, names, buckets);
    const plannedMs = clock.monotonicMs();
    const nodes = names.map(
      (name) =>
        new ClusterNode({
          name,
          network,
          ports,
          directory: options.directory === undefined ? '' : join(options.directory, name),
          buckets,
          expected,
          storeOptions: { timeoutMs },
          takeDisk: diskOf(options.directory, name),
        }),
    );
    const cluster = new Cluster(nodes, network, clock);
    try {
      await Promise.all(nodes.map((node) => node.start()));
      const openedMs = clock.monotonicMs();
      await cluster.settled();
      cluster.#startupTimes = {
        plannedMs: plannedMs - beganMs,
        openedMs: openedMs - plannedMs,
        metMs: clock.monotonicMs() - openedMs,
      };
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** How long the cluster took to start. */
  get startTook(): ClusterStart {
    return this.#startupTimes;
  }

  /** The store for the bucket `default` on the first node that is up. */
  get store(): Store {
    const up = this.nodes.find(({ state }) => state === 'up');
    if (up === undefined) throw new TorcError('closed', 'no node is up');
    return up.store;
  }

  /** Makes every node listen for Redis clients on a free port, and returns the address of the first. All must be up. */
  async listen(): Promise<Listening> {
    checkArguments('the listen of a whole cluster', arguments, 0);
    const [first] = await Promise.all(this.nodes.map((node) => node.listen()));
    return first as Listening;
  }

  /** Returns a node by its number, starting at 1: `node(1)` is `n1`. */
  node(number: number): ClusterNode {
    checkArguments('node', arguments, 1);
    const node = this.nodes[number - 1];
    if (node === undefined)
      throw new TorcError('invalid', `there is no node ${number} in this cluster; nodes are numbered from 1`);
    return node;
  }

  /**
   * Creates a network partition between two groups of nodes. Connections are not closed, so the nodes detect it only by
   * timeouts. Messages sent during the partition are delivered after `mend`, if their connection is still open.
   */
  cut(side: readonly ClusterNode[], otherSide: readonly ClusterNode[]): void {
    checkArguments('cut', arguments, 2);
    for (const { name } of side) {
      for (const other of otherSide) {
        if (other.name === name) continue;
        this.#network.partition(name, other.name);
        this.#cuts.push([name, other.name]);
      }
    }
  }

  /** Heals all network partitions that `cut` created. */
  mend(): void {
    checkArguments('mend', arguments, 0);
    const cuts = this.#cuts;
    this.#cuts = [];
    for (const [one, other] of cuts) this.#network.heal(one, other);
  }

  /** Waits until all running nodes are connected to each other and ready. Rejects with `timed-out` after 30 s. */
  async settled(): Promise<void> {
    checkArguments('settled', arguments, 0);
    const endMs = this.#clock.monotonicMs() + CLUSTER_LIMITS.settleMs;
    const isSettled = (): boolean => {
      const up = this.nodes.filter(({ state }) => state === 'up');
      const names = up.map(({ name }) => name);
      return up.every((node) => node.hasMet(names));
    };
    while (!isSettled()) {
      if (this.#clock.monotonicMs() > endMs)
        throw new TorcError('timed-out', 'timed out waiting for the nodes to connect to each other');
      await sleep(this.#clock, SETTLE_POLL_MS);
    }
  }

  /** Stops all nodes. Data in memory is lost; data in a directory can be reopened with `cluster`. */
  async close(): Promise<void> {
    checkArguments('close', arguments, 0);
    this.mend();
    await Promise.all(this.nodes.map((node) => node.stop()));
    this.#clock.close();
  }

  /** Closes the cluster at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Starts a cluster in this process, and waits until its nodes have elected leaders and are ready to serve. */
export async function cluster(options: ClusterOptions): Promise<Cluster> {
  checkArguments('cluster', arguments, 0, CLUSTER_OPTIONS);
  return Cluster.start({ ...options });
}

function expectedOf(
  options: ClusterOptions,
  names: readonly string[],
  buckets: readonly Bucket[],
): Omit<EnrolOptions, 'node'> {
  const { directory, dcs = ['dc1'] } = options;
  if (dcs.length === 0) throw new TorcError('invalid', 'the option dcs must list at least one data centre');
  for (const option of ['sharded', 'unsharded'] as const) {
    if (options[option]?.some((db) => !buckets.some((bucket) => bucket.db === db)) === true)
      throw new TorcError('invalid', `the option ${option} must list database numbers from 0 to 15`);
  }
  const conflict = pinnedShardingLayoutConflict(options);
  if (conflict !== undefined) throw new TorcError('invalid', conflict);
  const members = names.map((id, at) => {
    const dc = dcs[at % dcs.length] as string;
    return { id, host: id, rack: id, dc, weight: 1 };
  });
  // A cluster that stores its data on disk needs a fixed cluster id, so that the same directory can be reopened later.
  const clusterId = directory === undefined ? randomUUID() : 'embedded';
  const replicas = replicasOf(options, members);
  const settings = { ...initialShardingLayouts({ ...options, replicas }, members, buckets), replicas };
  const first =
    (directory === undefined ? undefined : storedTopologyIn(directory, names)) ??
    newTopology(clusterId, members, { buckets, partitionBits: PARTITION_BITS, ...settings });
  return { members, clusterId, first, mayFound: true, advice: LIBRARY_ADVICE };
}

function newTopology(...args: Parameters<typeof firstTopology>): ReturnType<typeof firstTopology> {
  try {
    return firstTopology(...args);
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    throw new TorcError('invalid', `the options describe no valid cluster: ${error.message}`, { cause: error });
  }
}

/** A cluster cannot grow, so it must have a node for every replica from the start. */
function replicasOf({ replicas }: ClusterOptions, members: EnrolOptions['members']): ReplicationFactor | undefined {
  if (replicas === undefined) return undefined;
  try {
    const factor = parseReplicationFactor(String(replicas));
    const shortage = replicaShortage(members, factor);
    if (shortage === undefined) return factor;
    throw new TorcError('invalid', `the option replicas does not fit the options nodes and dcs: ${shortage}`);
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    throw new TorcError('invalid', `the option replicas is invalid: ${error.message}`);
  }
}

/** A node whose subdirectory was deleted must rejoin with the cluster's layouts, which the options may not describe. */
function storedTopologyIn(directory: string, names: readonly string[]): EnrolOptions['first'] {
  for (const folder of names.map((name) => join(directory, name)).filter(existsSync)) {
    try {
      const topology = readTopology(new FsDisk(folder));
      if (topology === undefined) continue;
      const { length } = topology.members;
      if (length === names.length) return topology;
      throw new TorcError(
        'invalid',
        `${directory} holds a cluster of ${length}, so the option nodes must be ${length}`,
      );
    } catch (error) {
      // The node reports this when it starts.
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    }
  }
  return undefined;
}

function diskOf(directory: string | undefined, name: string): ClusterNodeDeps['takeDisk'] {
  if (directory === undefined) {
    const disk = new MemoryDisk();
    return () => Promise.resolve({ disk, release: () => {} });
  }
  const folder = join(directory, name);
  return async () => {
    const lock = await DirectoryLock.acquire(folder, undefined, LIBRARY_ADVICE);
    return { disk: new FsDisk(folder, lock.lockGuard.require), release: () => lock.release() };
  };
}
