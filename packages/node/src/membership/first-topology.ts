/**
 * The first topology of a cluster whose members are known beforehand. The same list gives the same document, byte for byte, in
 * whatever order it is written: so nodes that start together found one cluster, and never two.
 */
import { editsOf } from '@torc/cluster/placement/moves';
import { planReplicas } from '@torc/cluster/placement/plan';
import {
  addMember,
  bootstrap,
  changeMember,
  setVoters,
  votersAmong,
  type NewMember,
} from '@torc/cluster/topology/edits';
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import type { Topology } from '@torc/cluster/topology/topology';
import { DEFAULT_BUCKETS, type Bucket } from '../bucket.ts';

/** 256 partitions. */
const PARTITION_BITS = 8;
export const FIRST_PARTITIONS: number = 2 ** PARTITION_BITS;
/** Every release founds with the same bytes. The first voter raises it when all members can vote. */
const FORMAT_NUMBER = 1;
const COPIES = 3;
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
  topology = setVoters(topology, votersAmong(topology.members.map(({ actor }) => actor)));
  return changeReplicas(topology, editsOf(topology, planReplicas(topology)));
}
