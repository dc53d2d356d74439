/**
 * Edits of members, voters, placement classes (replication policies) and the number of partitions. Each returns a
 * validated topology with the next epoch, or throws a `TopologyError`. Replicas are edited in `replica-edits.ts`.
 */
import { MAX_PARTITION_BITS, partitionCount } from '../ring/partitions.ts';
import { requireValidTopology } from './validation.ts';
import { TOPOLOGY_LIMITS } from './limits.ts';
import {
  allowsMembershipChanges,
  memberOf,
  partitionCountOf,
  TopologyError,
  UNSHARDED_PLACEMENT_CLASS,
  type Bucket,
  type Member,
  type PartitionPlacement,
  type PlacementClass,
  type Topology,
} from './topology.ts';

export type NewMember = Omit<Member, 'actor' | 'state'>;

export interface BootstrapOptions {
  readonly clusterId: string;
  readonly formatNumber: number;
  readonly partitionBits: number;
  /** The first member. It gets the numeric id 1, is active, and is the only voter. */
  readonly member: NewMember;
  readonly classes: readonly PlacementClass[];
  readonly buckets: readonly Bucket[];
}

const NOT_PLACED: PartitionPlacement = { number: 0, replicas: [] };

/** Creates the first topology of a cluster, with one member and no replicas. */
export function bootstrap({ member, classes, buckets, ...head }: BootstrapOptions): Topology {
  const count = partitionCount(head.partitionBits);
  return requireValidTopology({
    ...head,
    epoch: 1,
    nextActor: 2,
    members: [{ ...member, actor: 1, state: 'active' }],
    voters: [1],
    classes: sortedBy(classes, ({ name }) => name).map((one) => ({ ...one, placements: unplaced(count) })),
    buckets: sortedBy(buckets, ({ db }) => db),
  });
}

/** Applies `change`, increments the epoch and validates the result. */
export function withNextEpoch(topology: Topology, change: Partial<Topology>): Topology {
  return requireValidTopology({ ...topology, ...change, epoch: topology.epoch + 1 });
}

/** Adds a member in state `joining`, with a new numeric id (`actor`). */
export function addMember(topology: Topology, member: NewMember): Topology {
  const actor = topology.nextActor;
  if (actor > TOPOLOGY_LIMITS.actor)
    throw new TopologyError('cannot add a member: the ring has no numeric node ids left');
  const members: readonly Member[] = [...topology.members, { ...member, actor, state: 'joining' }];
  return withNextEpoch(topology, { members, nextActor: actor + 1 });
}

/** Changes the state, weight or location of a member. Its name and numeric id cannot change. */
export function changeMember(
  topology: Topology,
  actor: number,
  change: Partial<Omit<Member, 'id' | 'actor'>>,
): Topology {
  if (memberOf(topology, actor) === undefined) throw new TopologyError(`actor ${actor} is not a member`);
  const members = topology.members.map((member) => (member.actor === actor ? { ...member, ...change } : member));
  return withNextEpoch(topology, { members });
}

/** Removes a member, which must hold no replicas and must not be a voter. Its numeric id is never reused. */
export function removeMember(topology: Topology, actor: number): Topology {
  const member = memberOf(topology, actor);
  if (member === undefined) throw new TopologyError(`actor ${actor} is not a member`);
  if (topology.voters.includes(actor))
    throw new TopologyError(`${member.id} is a voter on topology changes: appoint another voter first`);
  const held = topology.classes.find(({ placements }) =>
    placements.some(({ replicas }) => replicas.some((replica) => replica.actor === actor)),
  );
  if (held !== undefined)
    throw new TopologyError(
      `${member.id} still holds replicas of placement class ${held.name} (a replication group of databases)`,
    );
  return withNextEpoch(topology, { members: topology.members.filter((one) => one !== member) });
}

export function setVoters(topology: Topology, voters: readonly number[]): Topology {
  return withNextEpoch(topology, { voters: sortedBy(voters, (actor) => actor) });
}

/**
 * Picks an odd number of voters from the start of this list, because an even number tolerates no more failures than the
 * odd number below it.
 */
export function pickOddNumberOfVoters(actors: readonly number[]): readonly number[] {
  const voters = actors.slice(0, TOPOLOGY_LIMITS.voters);
  return voters.length % 2 === 0 ? voters.slice(0, -1) : voters;
}

/**
 * Adds or updates a placement class: the replication settings that a group of databases shares. A new class gets
 * partitions that have no replicas yet. For an existing class only the replica counts change, and no replicas move.
 *
 * There is no edit that removes a class. If a class were removed and created again, the configuration versions of its
 * partitions would restart at 0.
 */
export function putPlacementClass(
  topology: Topology,
  { name, replicaCount, replicaCountByDc }: PlacementClass,
): Topology {
  const old = topology.classes.find((one) => one.name === name);
  const placements = old?.placements ?? unplaced(partitionCountOf(topology, name));
  const rest = topology.classes.filter((one) => one !== old);
  const placed = { name, replicaCount, replicaCountByDc: sortedBy(replicaCountByDc, ({ dc }) => dc), placements };
  const homes = allowsMembershipChanges(topology) ? { homes: old?.homes ?? placements.map(() => []) } : {};
  return withNextEpoch(topology, { classes: sortedBy([...rest, { ...placed, ...homes }], (one) => one.name) });
}

/**
 * Splits every partition in two, except those of unsharded databases. Both halves inherit the replicas and their
 * states, so no data moves.
 *
 * A split reuses partition numbers, so a Raft term from before the split must not stay valid after it. Terms include
 * the version of the partition's replica configuration. The halves therefore get a higher version than every existing
 * partition with the same replication settings.
 */
export function doublePartitions(topology: Topology): Topology {
  const partitionBits = topology.partitionBits + 1;
  if (partitionBits > MAX_PARTITION_BITS)
    throw new TopologyError(`the ring already has the maximum of ${2 ** MAX_PARTITION_BITS} partitions`);
  const classes = topology.classes.map((one) => {
    const number = one.placements.reduce((highest, parent) => Math.max(highest, parent.number), 0) + 1;
    const split = <T>(child: T): T[] => (one.name === UNSHARDED_PLACEMENT_CLASS ? [child] : [child, child]);
    const placements = one.placements.flatMap((parent) =>
      split(parent.number === 0 ? parent : { number, replicas: parent.replicas }),
    );
    const homes = one.homes === undefined ? {} : { homes: one.homes.flatMap(split) };
    return { ...one, placements, ...homes };
  });
  return withNextEpoch(topology, { partitionBits, classes });
}

/**
 * Advances the topology's version (epoch) by `count`. This is used when newer topologies may have existed and been
 * lost, so that their version numbers are not used again. For the same reason, it also skips the replica configuration
 * versions and node ids that those topologies may have assigned.
 */
export function advanceTopologyEpochBy(topology: Topology, count: number): Topology {
  const classes = topology.classes.map((one) => ({
    ...one,
    placements: one.placements.map(({ number, replicas }) => ({ number: number === 0 ? 0 : number + count, replicas })),
  }));
  const nextActor = topology.nextActor + (allowsMembershipChanges(topology) ? count : 0);
  return requireValidTopology({ ...topology, classes, nextActor, epoch: topology.epoch + count });
}

function unplaced(count: number): readonly PartitionPlacement[] {
  return Array.from({ length: count }, () => NOT_PLACED);
}

function sortedBy<T>(list: readonly T[], keyOf: (item: T) => number | string): T[] {
  return [...list].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : keyOf(a) > keyOf(b) ? 1 : 0));
}
