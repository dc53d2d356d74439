/** Turns a plan into edits of the topology. */
import type { ReplicaEdit } from '../topology/replica-edits.ts';
import { placementClassNamed, memberOf, type Topology } from '../topology/topology.ts';
import type { PlacementClassPlan, Plan } from './plan.ts';

/**
 * Returns the topology edits that apply the whole placement plan at once, as if all data had already been copied. Each
 * edit with a `to` field represents copying one replica to that node. Within a partition, the nodes that lose a replica
 * are paired with those that gain one, in preference order.
 */
export function replicaEditsOf(topology: Topology, plan: Plan): readonly ReplicaEdit[] {
  const edits: ReplicaEdit[] = [];
  for (const planned of plan.classes) {
    for (const [partition, { replicas }] of placementClassNamed(topology, planned.name).placements.entries()) {
      const at = { placementClass: planned.name, partition };
      const wanted = plannedReplicasOf(planned, partition);
      const arriving = wanted.filter((actor) => !replicas.some((replica) => replica.actor === actor));
      const order: number[] = [];
      for (const { actor: from } of replicas) {
        const to = wanted.includes(from) ? from : arriving.shift();
        if (to === undefined) edits.push({ ...at, kind: 'drop', from });
        else order.push(to);
        if (to === undefined || to === from) continue;
        edits.push({ ...at, kind: memberOf(topology, from) === undefined ? 'replace' : 'switch', from, to });
      }
      for (const to of arriving) edits.push({ ...at, kind: 'add', to });
      if ([...order, ...arriving].join() !== wanted.join()) edits.push({ ...at, kind: 'order', actors: wanted });
    }
  }
  return edits;
}

/** Returns the planned replicas of one partition, as node ids in preference order. */
export function plannedReplicasOf({ replicas, width }: PlacementClassPlan, partition: number): readonly number[] {
  return [...replicas.subarray(partition * width, (partition + 1) * width)];
}
