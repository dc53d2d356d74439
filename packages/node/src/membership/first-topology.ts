/**
 * The first topology of a cluster whose members are known beforehand. The same list gives the same document, byte for byte, in
 * whatever order it is written: so nodes that start together found one cluster, and never two.
 */
import { editsOf } from '@torc/cluster/placement/moves';
import { planReplicas } from '@torc/cluster/placement/plan';
import { addMember, bootstrap, changeMember, setVoters, type NewMember } from '@torc/cluster/topology/edits';
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import type { Topology } from '@torc/cluster/topology/topology';
import { DEFAULT_BUCKETS, type Bucket } from '../bucket.ts';

/** 256 partitions. */
const PARTITION_BITS = 8;
const FORMAT_NUMBER = 1;
const COPIES = 3;
const MOST_VOTERS = 5;
const DEFAULT_CLASS = 'default';

export interface FirstOptions {
  readonly buckets?: readonly Bucket[];
  /** 2^this partitions. */
  readonly partitionBits?: number;
}

/** `members` is not empty. Throws a `TopologyError` for what cannot be a topology: two of one name, a name that is none. */
export function firstTopology(
  clusterId: string,
  members: readonly NewMember[],
  { buckets = DEFAULT_BUCKETS, partitionBits = PARTITION_BITS }: FirstOptions = {},
): Topology {
  const [first, ...others] = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
  let topology = bootstrap({
    clusterId,
    formatNumber: FORMAT_NUMBER,
    partitionBits,
    member: first as NewMember,
    classes: [{ name: DEFAULT_CLASS, copies: COPIES, copiesByDc: [] }],
    buckets: buckets.map((bucket) => ({ ...bucket, placementClass: DEFAULT_CLASS })),
  });
  for (const member of others) {
    const actor = topology.nextActor;
    topology = changeMember(addMember(topology, member), actor, { state: 'active' });
  }
  const voters = topology.members.slice(0, MOST_VOTERS).map(({ actor }) => actor);
  topology = setVoters(topology, voters.length % 2 === 0 ? voters.slice(0, -1) : voters);
  return changeReplicas(topology, editsOf(topology, planReplicas(topology)));
}
