/** The keys of which a member has a replica in one version of the topology. */
import { partitionOf } from '@torc/base/position';
import { classOf, type Topology } from '@torc/cluster/topology/topology';

export type HeldPositions = (db: number, position: number) => boolean;

/** A replica that is still being filled counts, too. */
export function heldPositions(topology: Topology, actor: number): HeldPositions {
  return (db, position) => {
    const bucket = topology.buckets.find((one) => one.db === db);
    if (bucket === undefined) return false;
    const placement = classOf(topology, bucket.placementClass).placements[
      partitionOf(position, topology.partitionBits)
    ];
    return placement?.replicas.some((replica) => replica.actor === actor) === true;
  };
}
