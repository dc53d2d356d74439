/**
 * Topology edits that add, remove and move replicas. Many edits can be applied together in one topology version
 * (epoch). The replica configuration of a partition then gets at most one new version, however many edits it had.
 *
 * A new replica starts in the state `rebuilding`, except in two cases where there is no data to copy. One is a `switch`
 * edit, whose new replica already has all the data of the replica that it replaces. The other is a partition that never
 * had replicas.
 */
import { withNextEpoch } from './edits.ts';
import { TOPOLOGY_LIMITS } from './limits.ts';
import {
  placementClassNamed,
  memberOf,
  TopologyError,
  type PartitionPlacement,
  type PlacedReplica,
  type Topology,
} from './topology.ts';

interface AtPartition {
  readonly placementClass: string;
  readonly partition: number;
}

export type ReplicaEdit = AtPartition &
  (
    | /** Moves the replica from `from` to `to`, keeping its rank and its state. */
    { readonly kind: 'switch'; readonly from: number; readonly to: number }
    /**
     * Replaces the replica on the dead node `from` with one on `to`. No data was transferred, so the new replica starts
     * as `rebuilding`.
     */
    | { readonly kind: 'replace'; readonly from: number; readonly to: number }
    /** Adds a replica at the end of the preference order. It counts towards majorities once it has been rebuilt. */
    | { readonly kind: 'add'; readonly to: number }
    | { readonly kind: 'drop'; readonly from: number }
    /** Stops a replica from counting towards majorities. It keeps its records. See `outgoingReplicaOf`. */
    | { readonly kind: 'uncount'; readonly actor: number }
    /** Marks a replica as possibly incomplete. */
    | { readonly kind: 'rebuilding'; readonly actor: number }
    /** Marks a replica as complete, so that it counts towards majorities. */
    | { readonly kind: 'filled'; readonly actor: number }
    /**
     * Sets or clears the replica's `rebuilding` flag, and changes nothing else. The partition's configuration version
     * is not incremented, because the set of voters is unchanged and no replica has lost its record of past votes.
     */
    | { readonly kind: 'flag'; readonly actor: number; readonly rebuilding: boolean }
    /**
     * Returns the partition to ordinary majority elections. After a data centre is fenced (its replicas are all removed
     * at once), an election needs every vote. This edit records that a leader has since been elected and has served.
     */
    | { readonly kind: 'elected' }
    /** Changes the preference order of the replicas. */
    | { readonly kind: 'order'; readonly actors: readonly number[] }
  );

/**
 * Returns the member whose replica has stopped counting, and is about to be dropped from beside the same two others.
 * Such a replica is the second of three in the order, whereas one that has never counted is last.
 */
export function outgoingReplicaOf({ replicas }: PartitionPlacement): number | undefined {
  const replica = replicas.length === 3 ? replicas[1] : undefined;
  return replica?.counted === false ? replica.actor : undefined;
}

/** Returns the next topology. The edits of a partition are applied in the given order. */
export function changeReplicas(topology: Topology, edits: readonly ReplicaEdit[]): Topology {
  const changed = new Map<string, PartitionPlacement[]>();
  const touched = new Map<string, Set<number>>();
  for (const edit of edits) {
    const { placementClass, partition } = edit;
    const placed = placementClassNamed(topology, placementClass);
    const placements = changed.get(placementClass) ?? [...placed.placements];
    const before = placements[partition];
    if (before === undefined) throw refused(edit, 'there is no such partition');
    const numbered = touched.get(placementClass) ?? new Set();
    const number = numbered.has(partition) || edit.kind === 'flag' ? before.number : before.number + 1;
    if (number > TOPOLOGY_LIMITS.placementNumber)
      throw refused(edit, 'the version number of the replica set has reached its maximum');
    const fresh = placed.placements[partition]?.number === 0;
    placements[partition] = { number, replicas: replicasAfter(topology, before.replicas, fresh, edit) };
    changed.set(placementClass, placements);
    if (edit.kind !== 'flag') touched.set(placementClass, numbered.add(partition));
  }
  const classes = topology.classes.map((one) => ({ ...one, placements: changed.get(one.name) ?? one.placements }));
  return withNextEpoch(topology, { classes });
}

function replicasAfter(
  topology: Topology,
  replicas: readonly PlacedReplica[],
  fresh: boolean,
  edit: ReplicaEdit,
): readonly PlacedReplica[] {
  const changed = (actor: number, change: Partial<PlacedReplica>): readonly PlacedReplica[] => {
    const at = indexOf(replicas, actor, edit);
    const replica = { ...(replicas[at] as PlacedReplica), ...change };
    return replicas.with(at, replica.rebuilding ? ordinary(replica) : replica);
  };
  switch (edit.kind) {
    case 'switch':
      return changed(edit.from, { actor: receiver(topology, edit.to, edit) });
    case 'replace':
      return changed(edit.from, { actor: receiver(topology, edit.to, edit), rebuilding: true });
    case 'add':
      return [...replicas, { actor: receiver(topology, edit.to, edit), rebuilding: !fresh, counted: fresh }];
    case 'drop':
      if (replicas.length === 1) throw refused(edit, 'it is the last replica of the partition');
      return replicas.toSpliced(indexOf(replicas, edit.from, edit), 1);
    case 'uncount':
      return replicas
        .toSpliced(indexOf(replicas, edit.actor, edit), 1)
        .toSpliced(-1, 0, { actor: edit.actor, rebuilding: true, counted: false });
    case 'rebuilding':
      return changed(edit.actor, { rebuilding: true });
    case 'filled':
      return changed(edit.actor, { rebuilding: false, counted: true });
    case 'flag':
      return changed(edit.actor, { rebuilding: edit.rebuilding });
    case 'elected':
      return replicas.map(ordinary);
    case 'order': {
      const ordered = edit.actors.map((actor) => replicas[indexOf(replicas, actor, edit)] as PlacedReplica);
      if (new Set(ordered).size !== replicas.length)
        throw refused(edit, 'the new preference order must list each replica exactly once');
      return ordered;
    }
  }
}

/**
 * Returns the replica without its `survivor` flag, which marks the replicas that remained after a data centre was
 * fenced.
 */
function ordinary({ actor, rebuilding, counted }: PlacedReplica): PlacedReplica {
  return { actor, rebuilding, counted };
}

function indexOf(replicas: readonly PlacedReplica[], actor: number, edit: ReplicaEdit): number {
  const at = replicas.findIndex((replica) => replica.actor === actor);
  if (at < 0) throw refused(edit, `node ${actor} holds no replica of this partition`);
  return at;
}

function receiver(topology: Topology, actor: number, edit: ReplicaEdit): number {
  const member = memberOf(topology, actor);
  if (member === undefined) throw refused(edit, `actor ${actor} is not a member`);
  if (member.state !== 'active') throw refused(edit, `${member.id} is ${member.state} and cannot receive replicas`);
  return actor;
}

function refused({ placementClass, partition, kind }: ReplicaEdit, why: string): TopologyError {
  return new TopologyError(`class ${placementClass}, partition ${partition}, ${kind}: ${why}`);
}
