/**
 * Edits of replicas. Many may go into one epoch; a placement's number rises by one in the epoch in which any of its replicas
 * changes, however many do.
 *
 * A new replica is full at once in two cases only: a `switch`, because the receiver was given everything that the donor had
 * before it was fenced, and a partition that was never placed, because nothing was ever written to it.
 * Every other begins as `rebuilding`.
 */
import { edited } from './edits.ts';
import { LIMITS } from './limits.ts';
import { classOf, memberOf, TopologyError, type Placement, type PlacedReplica, type Topology } from './topology.ts';

interface AtPartition {
  readonly placementClass: string;
  readonly partition: number;
}

export type ReplicaEdit = AtPartition &
  (
    | /** `to` takes over the replica of `from`, with its place in the order and its state. */
    { readonly kind: 'switch'; readonly from: number; readonly to: number }
    /** The same when `from` is dead and handed nothing over: `to` starts rebuilding. */
    | { readonly kind: 'replace'; readonly from: number; readonly to: number }
    /** One replica more, the last in the order. It counts once it is filled. */
    | { readonly kind: 'add'; readonly to: number }
    | { readonly kind: 'drop'; readonly from: number }
    /** The replica may lack something from now on. */
    | { readonly kind: 'rebuilding'; readonly actor: number }
    /** The replica lacks nothing any more, and votes. */
    | { readonly kind: 'filled'; readonly actor: number }
    /** Shows whether a replica is being rebuilt. The number stays, since no promise was lost and the same replicas count. */
    | { readonly kind: 'flag'; readonly actor: number; readonly rebuilding: boolean }
    /** A leader has served since a fence, so a majority elects again. */
    | { readonly kind: 'elected' }
    /** Another preference order of the same replicas. */
    | { readonly kind: 'order'; readonly actors: readonly number[] }
  );

/** The next document. Edits of one partition are done in the order of the list. */
export function changeReplicas(topology: Topology, edits: readonly ReplicaEdit[]): Topology {
  const changed = new Map<string, Placement[]>();
  const touched = new Map<string, Set<number>>();
  for (const edit of edits) {
    const { placementClass, partition } = edit;
    const placed = classOf(topology, placementClass);
    const placements = changed.get(placementClass) ?? [...placed.placements];
    const before = placements[partition];
    if (before === undefined) throw refused(edit, 'there is no such partition');
    const numbered = touched.get(placementClass) ?? new Set();
    const number = numbered.has(partition) || edit.kind === 'flag' ? before.number : before.number + 1;
    if (number > LIMITS.placementNumber) throw refused(edit, 'all placement numbers are used up');
    const fresh = placed.placements[partition]?.number === 0;
    placements[partition] = { number, replicas: replicasAfter(topology, before.replicas, fresh, edit) };
    changed.set(placementClass, placements);
    if (edit.kind !== 'flag') touched.set(placementClass, numbered.add(partition));
  }
  const classes = topology.classes.map((one) => ({ ...one, placements: changed.get(one.name) ?? one.placements }));
  return edited(topology, { classes });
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
      if (replicas.length === 1) throw refused(edit, 'it is the last replica');
      return replicas.toSpliced(indexOf(replicas, edit.from, edit), 1);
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
      if (new Set(ordered).size !== replicas.length) throw refused(edit, 'the order does not name each replica once');
      return ordered;
    }
  }
}

/** The same replica, and no survivor. */
function ordinary({ actor, rebuilding, counted }: PlacedReplica): PlacedReplica {
  return { actor, rebuilding, counted };
}

function indexOf(replicas: readonly PlacedReplica[], actor: number, edit: ReplicaEdit): number {
  const at = replicas.findIndex((replica) => replica.actor === actor);
  if (at < 0) throw refused(edit, `actor ${actor} holds no replica of it`);
  return at;
}

function receiver(topology: Topology, actor: number, edit: ReplicaEdit): number {
  const member = memberOf(topology, actor);
  if (member === undefined) throw refused(edit, `actor ${actor} is no member`);
  if (member.state !== 'active') throw refused(edit, `${member.id} is ${member.state} and is given no replica`);
  return actor;
}

function refused({ placementClass, partition, kind }: ReplicaEdit, why: string): TopologyError {
  return new TopologyError(`class ${placementClass}, partition ${partition}, ${kind}: ${why}`);
}
