/**
 * Derives two things from the topology: the slot ranges reported to Redis Cluster clients, and the ring positions for
 * which a member holds replicas.
 */
import { SLOT_COUNT } from '@torc/base/position';
import {
  placementClassNamed,
  partitionIndexAtRingPosition,
  type Topology,
  UNSHARDED_PLACEMENT_CLASS,
} from '@torc/cluster/topology/topology';

export interface SlotRange {
  readonly from: number;
  /** The last slot of the range, inclusive. */
  readonly to: number;
  /** The node ids of the range's voting replicas. Clients are given the first as the master. */
  readonly replicas: readonly number[];
}

/**
 * Returns the Redis Cluster slot ranges of a database. Adjacent ranges with the same replicas are merged. Within a
 * range, replicas that are down are listed last.
 */
export function slotRanges(topology: Topology, db: number, isDown: (actor: number) => boolean): readonly SlotRange[] {
  const bucket = topology.buckets.find((one) => one.db === db);
  if (bucket === undefined) return [];
  const ofClass = placementClassNamed(topology, bucket.placementClass).placements;
  const placements = bucket.placementClass === UNSHARDED_PLACEMENT_CLASS ? ofClass.slice(db, db + 1) : ofClass;
  const perPartition = SLOT_COUNT / placements.length;
  const ranges: SlotRange[] = [];
  for (const [partition, placement] of placements.entries()) {
    const actors = placement.replicas.filter(({ counted }) => counted).map(({ actor }) => actor);
    const replicas = [...actors.filter((actor) => !isDown(actor)), ...actors.filter(isDown)];
    const from = partition * perPartition;
    const to = from + perPartition - 1;
    const last = ranges.at(-1);
    if (last !== undefined && last.replicas.join() === replicas.join()) ranges[ranges.length - 1] = { ...last, to };
    else ranges.push({ from, to, replicas });
  }
  return ranges;
}

export type LocalKeyFilter = (db: number, position: number) => boolean;

/** Returns a predicate for the keys of which a member has a replica, including replicas that are still being copied. */
export function localKeyFilter(topology: Topology, actor: number): LocalKeyFilter {
  return (db, position) => {
    const bucket = topology.buckets.find((one) => one.db === db);
    if (bucket === undefined) return false;
    const placement = placementClassNamed(topology, bucket.placementClass).placements[
      partitionIndexAtRingPosition(topology, bucket, position)
    ];
    return placement?.replicas.some((replica) => replica.actor === actor) === true;
  };
}
