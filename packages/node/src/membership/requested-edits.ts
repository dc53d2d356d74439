/** The edits that a `change-replicas` request stands for. A node speaks for its own replicas only. */
import type { ReplicaEdit } from '@torc/cluster/topology/replica-edits';
import type { Topology } from '@torc/cluster/topology/topology';
import type { ChangeReplicas, ReplicaName } from '@torc/wire/peer/messages';

export type ReplicasRequest = Pick<ChangeReplicas, 'change' | 'replicas'>;

/** Whether the sender reports a lost disk. That makes a new epoch even without edits. */
export function isLoss({ change, replicas }: ReplicasRequest): boolean {
  return change === 'rebuilding' && replicas.length === 0;
}

export function requestedEdits(topology: Topology, from: number, request: ReplicasRequest): readonly ReplicaEdit[] {
  if (isLoss(request)) return lossEdits(topology, from);
  return flagEdits(topology, from, request.replicas, request.change === 'rebuilding');
}

/** The node's promises are lost with its disk, so each of its partitions gets a new number. */
function lossEdits(topology: Topology, actor: number): readonly ReplicaEdit[] {
  const edits: ReplicaEdit[] = [];
  for (const { name, placements } of topology.classes) {
    for (const [partition, { replicas }] of placements.entries()) {
      // A single replica has no other to be rebuilt from.
      if (replicas.length < 2 || !replicas.some((replica) => replica.actor === actor)) continue;
      edits.push({ kind: 'rebuilding', placementClass: name, partition, actor });
    }
  }
  return edits;
}

function flagEdits(
  topology: Topology,
  actor: number,
  names: readonly ReplicaName[],
  rebuilding: boolean,
): readonly ReplicaEdit[] {
  return names.flatMap(({ placementClass, partition, placement }): ReplicaEdit[] => {
    const now = topology.classes.find(({ name }) => name === placementClass)?.placements[partition];
    const replica = now?.replicas.find((one) => one.actor === actor);
    // An added replica is counted by the word of its leader, not by its own.
    if (now?.number !== placement || replica?.rebuilding !== !rebuilding || !replica.counted) return [];
    return [{ placementClass, partition, actor, kind: 'flag', rebuilding }];
  });
}
