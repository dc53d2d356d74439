/** The options of the replication simulation, and the choice of the cluster's size and timing for each seed. */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { SimReplicaStore } from './replica-store.ts';
import { LEADER_OPTIONS } from '@torc/cluster/replication/protocol-context';

export interface ReplicationRunOptions {
  readonly seed: number;
  readonly nodes?: number;
  readonly replicaCount?: number;
  readonly partitions?: number;
  readonly steps?: number;
  /** Probability that a simulation step advances the clock. */
  readonly pace?: number;
  /** Maximum size of a replication message, in bytes. It also limits how much data one command can change. */
  readonly messageBytes?: number;
  /**
   * Limits each leader's in-memory backlog of recent changes to about one change, so that lagging followers must catch
   * up by other means. It also makes a leader sometimes run out of memory for tracking the keys that an offline
   * follower has missed.
   */
  readonly hasShortBacklogs?: boolean;
  /** Probability per step that all nodes crash at once. */
  readonly powerCuts?: number;
  /**
   * Whether the nodes start with data written by an older release, which had no partition leaders. The replicas must
   * then merge that data while faults are injected.
   */
  readonly isOld?: boolean;
  readonly planted?: readonly PlantedBug[];
  readonly trace?: (line: string) => void;
  /** The storage of each node. Default: an in-memory `InMemoryStore` per node. */
  readonly stores?: readonly SimReplicaStore[];
}

/** The default options of the replication simulation. */
export const DEFAULT_RUN_OPTIONS: Required<Omit<ReplicationRunOptions, 'seed' | 'trace' | 'stores'>> = {
  nodes: 3,
  replicaCount: 3,
  partitions: 3,
  steps: 2500,
  pace: 0.25,
  messageBytes: LEADER_OPTIONS.messageBytes,
  hasShortBacklogs: false,
  powerCuts: 0,
  isOld: false,
  planted: [],
};

/**
 * A message size limit, in bytes, that is slightly too small for two records of the in-memory store (`InMemoryStore`).
 */
const TWO_RECORDS = 45;

/**
 * Returns the simulation options for one seed of `npm run sim -- --leaders`. Every fourth seed runs for fewer steps,
 * and starts with data from an older release that had no partition leaders.
 */
export function runOptionsForSeed(seed: number): Omit<ReplicationRunOptions, 'seed'> {
  const ring =
    seed % 4 === 0 ? { ...clusterShapeForSeed(seed / 4), isOld: true, steps: 600 } : clusterShapeForSeed(seed);
  return { ...ring, hasShortBacklogs: seed % 7 < 3 };
}

/**
 * Chooses the cluster's size and timing for a seed. Some seeds have five replicas, so that the leader and one follower
 * can be cut off while the other three still form a majority. Some seeds advance the clock rarely, so that a whole
 * election can finish before the old leader's lease expires.
 */
export function clusterShapeForSeed(
  seed: number,
): Required<Pick<ReplicationRunOptions, 'nodes' | 'replicaCount' | 'pace' | 'messageBytes'>> {
  return {
    nodes: seed % 2 === 0 ? 3 : 5,
    replicaCount: seed % 4 === 3 ? 5 : 3,
    pace: seed % 5 === 0 ? 0.05 : 0.25,
    messageBytes: seed % 3 === 0 ? TWO_RECORDS : LEADER_OPTIONS.messageBytes,
  };
}
