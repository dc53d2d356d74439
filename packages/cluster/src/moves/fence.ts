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
import { EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS } from '../agreement/proposer.ts';
import {
  needsUnanimousVote,
  type PlacementClassWithReplicas,
  type PartitionPlacement,
  type Topology,
} from '../topology/topology.ts';
import type { PartitionRef } from './next-replica-move-steps.ts';

export interface DataCentreFenceResult {
  readonly classes: readonly PlacementClassWithReplicas[];
  /** The number of partitions that lose replicas. */
  readonly changed: number;
  /** The number of partitions in which removing the lost data centre's replicas may lose acknowledged writes. */
  readonly atRisk: number;
  /** The number of partitions with no usable replica outside the lost data centre. */
  readonly stranded: number;
}

/** See `MemberDiskAndReplicaReports.reached`. */
export type ReachedPlacements = (at: PartitionRef, actor: number) => number | undefined;

/**
 * Removes the replicas in the lost data centre `dc` from all partitions. `sound` holds the members in other data
 * centres that are reachable and have intact, up-to-date disks.
 */
export function fenceDataCentre(
  topology: Topology,
  dc: string,
  sound: ReadonlySet<number>,
  reached: ReachedPlacements,
): DataCentreFenceResult {
  const lost = new Set(topology.members.filter((member) => member.dc === dc).map(({ actor }) => actor));
  const counts = { changed: 0, atRisk: 0, stranded: 0 };
  const fenced = (placement: PartitionPlacement, at: PartitionRef, home: readonly number[]): PartitionPlacement => {
    const { number, replicas } = placement;
    const survivors = replicas.filter(({ actor, counted, rebuilding }) => sound.has(actor) && counted && !rebuilding);
    // If replicas were forcibly removed from this partition before, its next election needs the vote of every remaining
    // replica. Check whether one of those has failed since then, because that would block the election.
    const lacksSurvivor =
      needsUnanimousVote(placement) && replicas.some((one) => one.counted && !survivors.includes(one));
    if (!lacksSurvivor && !replicas.some(({ actor }) => lost.has(actor))) return placement;
    counts[survivors.length === 0 ? 'stranded' : 'changed'] += 1;
    if (survivors.length === 0) return placement;
    const isInForce = survivors.some(({ actor }) => isSameStep(reached(at, actor), number));
    if (lacksSurvivor || !meetsEveryMajority(placement, survivors.length, isInForce && isAtHome(placement, home)))
      counts.atRisk += 1;
    return { number: number + 1, replicas: survivors.map((replica) => ({ ...replica, survivor: true })) };
  };
  const classes = topology.classes.map((placed) => ({
    ...placed,
    placements: placed.placements.map((placement, partition) =>
      fenced(placement, { placementClass: placed.name, partition }, placed.homes?.[partition] ?? []),
    ),
  }));
  return { classes, ...counts };
}

/**
 * Whether every possible majority of the old replica set includes a surviving replica. Half of the voting replicas are
 * enough only if the set `isSettled`: no move is running, and a survivor has followed a leader since the last step.
 * Otherwise the latest writes may have been committed by a set that differs by one replica.
 */
function meetsEveryMajority({ replicas }: PartitionPlacement, survivors: number, isSettled: boolean): boolean {
  const counted = replicas.filter((replica) => replica.counted).length;
  return isSettled ? 2 * survivors >= counted : 2 * survivors > counted;
}

/** A recovery of the voters raises the placement numbers, but changes no replicas. */
function isSameStep(reached: number | undefined, current: number): boolean {
  if (reached === undefined) return false;
  return reached >= current || (current - reached) % EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS === 0;
}

function isAtHome({ replicas }: PartitionPlacement, home: readonly number[]): boolean {
  return replicas.length === home.length && replicas.every(({ actor, counted }) => counted && home.includes(actor));
}
