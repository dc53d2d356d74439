/**
 * Fencing removes all replicas in a lost data centre from their partitions at once, without needing the partitions'
 * leaders. See `docs/operating/data-centres.md`.
 *
 * 1. A partition keeps its voting replicas that are reachable and complete. These are called its *survivors*.
 * 2. The next leader needs the vote of every survivor, so it has every log entry that any survivor has.
 * 3. If every majority of the old replica set includes a survivor, no committed write is lost and no earlier leader can
 *    continue.
 * 4. A partition without survivors is left unchanged, and has no leader until a replica returns.
 */
import {
  needsUnanimousVote,
  type PlacementClassWithReplicas,
  type PartitionPlacement,
  type Topology,
} from '../topology/topology.ts';

export interface DataCentreFenceResult {
  readonly classes: readonly PlacementClassWithReplicas[];
  /** The number of partitions that lose replicas. */
  readonly changed: number;
  /** The number of partitions in which removing the lost data centre's replicas may lose acknowledged writes. */
  readonly atRisk: number;
  /** The number of partitions with no usable replica outside the lost data centre. */
  readonly stranded: number;
}

/**
 * Removes the replicas in the lost data centre `dc` from all partitions. `sound` holds the members in other data
 * centres that are reachable and have intact, up-to-date disks.
 */
export function fenceDataCentre(topology: Topology, dc: string, sound: ReadonlySet<number>): DataCentreFenceResult {
  const lost = new Set(topology.members.filter((member) => member.dc === dc).map(({ actor }) => actor));
  const counts = { changed: 0, atRisk: 0, stranded: 0 };
  const fenced = (placement: PartitionPlacement, home: readonly number[]): PartitionPlacement => {
    const { number, replicas } = placement;
    const survivors = replicas.filter(({ actor, counted, rebuilding }) => sound.has(actor) && counted && !rebuilding);
    // If replicas were forcibly removed from this partition before, its next election needs the vote of every remaining
    // replica. Check whether one of those has failed since then, because that would block the election.
    const lacksSurvivor =
      needsUnanimousVote(placement) && replicas.some((one) => one.counted && !survivors.includes(one));
    if (!lacksSurvivor && !replicas.some(({ actor }) => lost.has(actor))) return placement;
    counts[survivors.length === 0 ? 'stranded' : 'changed'] += 1;
    if (survivors.length === 0) return placement;
    if (lacksSurvivor || !meetsEveryMajority(placement, survivors.length, home)) counts.atRisk += 1;
    return { number: number + 1, replicas: survivors.map((replica) => ({ ...replica, survivor: true })) };
  };
  const classes = topology.classes.map((placed) => ({
    ...placed,
    placements: placed.placements.map((placement, partition) => fenced(placement, placed.homes?.[partition] ?? [])),
  }));
  return { classes, ...counts };
}

/**
 * Whether every possible majority of the old replica set includes a surviving replica. Normally it is enough that at
 * least half of the voting replicas survive. While a replica is being moved, some nodes may still use the replica set
 * from before the move's last step, so strictly more than half must survive.
 */
function meetsEveryMajority({ replicas }: PartitionPlacement, survivors: number, home: readonly number[]): boolean {
  const counted = replicas.filter((replica) => replica.counted).length;
  const isAtHome = counted === home.length && replicas.every(({ actor }) => home.includes(actor));
  return isAtHome ? 2 * survivors >= counted : 2 * survivors > counted;
}
