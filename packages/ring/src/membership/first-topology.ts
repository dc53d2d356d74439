/**
 * Builds the initial topology of a cluster whose members are known in advance. The result is identical byte for byte,
 * whatever the order in which the members are listed. Nodes that start together therefore all compute the same
 * topology, and form a single cluster. A founder on a new disk computes it again, so no release may change the result.
 */
import { withUnshardedPlacementClass } from '@torc/cluster/layout/unsharded-class';
import { spreadVoters } from '@torc/cluster/moves/voters';
import { replicaEditsOf } from '@torc/cluster/placement/moves';
import { planReplicas } from '@torc/cluster/placement/plan';
import { withTargetPlacement } from '@torc/cluster/placement/target-placement';
import { withShardingLayout } from '@torc/cluster/topology/database-layout';
import {
  addMember,
  bootstrap,
  changeMember,
  setVoters,
  pickOddNumberOfVoters,
  type NewMember,
} from '@torc/cluster/topology/edits';
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import { DEFAULT_REPLICAS, type ReplicationFactor } from '@torc/cluster/topology/replication-factor';
import { GROWTH_LABEL } from '@torc/cluster/layout/growth-label';
import { DEFAULT_PLACEMENT_CLASS, type Topology } from '@torc/cluster/topology/topology';
import { DEFAULT_BUCKETS, type Bucket } from '@torc/node/bucket';
import { isDefaultReplicationFactor } from './initial-replicas.ts';

export { encodeTopology } from '@torc/cluster/topology/codec';
export { UNSHARDED_PARTITION_COUNT } from '@torc/cluster/topology/topology';

/** The base-2 logarithm of a new cluster's default partition count (256). */
const PARTITION_BITS = 8;
export const DEFAULT_PARTITION_COUNT: number = 2 ** PARTITION_BITS;
/**
 * The format version of a new cluster's first topology. This constant must never change, so that all releases encode
 * the first topology identically. The cluster upgrades to a newer format later, once all members support voting on
 * topology changes.
 */
const FORMAT_NUMBER = 1;
export const DEFAULT_REPLICATION_FACTOR: number = DEFAULT_REPLICAS.replicaCount;
/** The rack of a member that was given none. */
export const DEFAULT_RACK = 'rack1';
/** The data centre of a member that was given none. */
export const DEFAULT_DC = 'dc1';
/** A line in the log of a new ring's automatic rebalance. It is stored, and identifies that change. */
export const NEW_RING_NOTE = 'started automatically, to group the replicas of the new ring';

export interface FirstTopologyOptions {
  readonly buckets?: readonly Bucket[];
  /** The base-2 logarithm of the number of partitions. */
  readonly partitionBits?: number;
  /** The replication factor of all databases. Default: 3. */
  readonly replicas?: ReplicationFactor | undefined;
  /** The numbers of the unsharded databases. If there are any, earlier releases cannot read the topology. */
  readonly unsharded?: readonly number[];
  /** Whether to write `GROWTH_LABEL`. Database 0 must then be among `unsharded`. */
  readonly hasGrowthLabel?: boolean;
}

/**
 * `members` must not be empty. Their addresses are stored unless all databases are sharded and have the default
 * replication factor: such a ring starts in the oldest format, which has no addresses. Throws a `TopologyError` for
 * invalid input, such as a duplicate or malformed name.
 */
export function firstTopology(
  clusterId: string,
  members: readonly NewMember[],
  {
    buckets = DEFAULT_BUCKETS,
    partitionBits = PARTITION_BITS,
    replicas = DEFAULT_REPLICAS,
    unsharded = [],
    hasGrowthLabel = false,
  }: FirstTopologyOptions = {},
): Topology {
  const [first, ...others] = members
    .map(({ id, host, rack, dc, weight }) => ({ id, host, rack, dc, weight }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  let topology = bootstrap({
    clusterId,
    formatNumber: FORMAT_NUMBER,
    partitionBits,
    member: first as NewMember,
    classes: [{ ...replicas, name: DEFAULT_PLACEMENT_CLASS }],
    buckets: buckets.map((bucket) => ({ ...bucket, placementClass: DEFAULT_PLACEMENT_CLASS })),
  });
  for (const member of others) {
    const actor = topology.nextActor;
    topology = changeMember(addMember(topology, member), actor, { state: 'active' });
  }
  const actors = topology.members.map(({ actor }) => actor);
  // Earlier releases also compute the default topology, and do not spread its voters over data centres.
  const isDefault = isDefaultReplicationFactor(replicas);
  // Ignore shared hosts, to choose the same voters as release 0.4. `VoterRepair` spreads them over hosts later.
  const apart = { ...topology, members: topology.members.map((member) => ({ ...member, host: member.id })) };
  topology = setVoters(topology, isDefault ? pickOddNumberOfVoters(actors) : spreadVoters(apart, new Set(actors)));
  topology = changeReplicas(topology, replicaEditsOf(topology, planReplicas(topology)));
  // A sole founder may bring collections from its time as a standalone node.
  if (others.length === 0 || unsharded.length > 0) topology = { ...topology, allowsCollections: true };
  if (unsharded.length === 0 && isDefault) return topology;
  const addressed = topology.members.map((member) => ({ ...member, ...members.find(({ id }) => id === member.id) }));
  if (unsharded.length === 0) return { ...withTargetPlacement(topology), members: addressed, allowsCollections: true };
  const labelled = hasGrowthLabel && { labels: [GROWTH_LABEL] };
  return withShardingLayout(
    { ...withUnshardedPlacementClass(topology), members: addressed, ...labelled },
    unsharded,
    'unsharded',
  );
}
