/** Creates and places the partitions of unsharded databases. */
import { replicaEditsOf, plannedReplicasOf } from '../placement/moves.ts';
import { type PlacementClassPlan, planReplicas } from '../placement/plan.ts';
import { hasUnshardedPlacementClass } from '../topology/database-layout.ts';
import { putPlacementClass } from '../topology/edits.ts';
import { changeReplicas } from '../topology/replica-edits.ts';
import {
  type Topology,
  TopologyError,
  UNSHARDED_PLACEMENT_CLASS,
  MIN_FORMAT_FOR_UNSHARDED_DBS,
} from '../topology/topology.ts';
import { withTargetPlacement } from '../placement/target-placement.ts';

/**
 * Upgrades a topology so that it has a partition for each database that may become unsharded. These partitions get the
 * replication settings of the sharded ones, and are empty, so their replicas are complete from the start. The
 * topology's epoch is unchanged.
 */
export function withUnshardedPlacementClass(topology: Topology): Topology {
  const { classes, epoch, formatNumber } = topology;
  const [settings] = classes;
  if (settings === undefined || hasUnshardedPlacementClass(topology)) return topology;
  // Partition numbers contain the index of their class in the sorted list, and must not change in a running ring.
  if (classes.some(({ name }) => name > UNSHARDED_PLACEMENT_CLASS))
    throw new TopologyError('unsharded databases cannot be added to this ring: its partitions would be renumbered');
  const upgraded = {
    ...withTargetPlacement(topology),
    formatNumber: Math.max(formatNumber, MIN_FORMAT_FOR_UNSHARDED_DBS),
  };
  const unplaced = putPlacementClass(upgraded, { ...settings, name: UNSHARDED_PLACEMENT_CLASS });
  const plan = planReplicas({ ...unplaced, classes: unplaced.classes.slice(-1) });
  const [planned] = plan.classes as [PlacementClassPlan];
  const withHomes = unplaced.classes.map((one) =>
    one.name === UNSHARDED_PLACEMENT_CLASS
      ? { ...one, homes: one.placements.map((_, index) => plannedReplicasOf(planned, index)) }
      : one,
  );
  return { ...changeReplicas({ ...unplaced, classes: withHomes }, replicaEditsOf(unplaced, plan)), epoch };
}
