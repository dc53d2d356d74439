/**
 * Edits of members, voters, classes and the number of partitions. Each returns the next document, one epoch on and
 * checked whole; a `TopologyError` says what speaks against it. Replicas are edited in `replica-edits.ts`.
 */
import { MAX_PARTITION_BITS, partitionCount } from '../ring/partitions.ts';
import { checked } from './faults.ts';
import { LIMITS } from './limits.ts';
import {
  canGrow,
  memberOf,
  TopologyError,
  type Bucket,
  type Member,
  type Placement,
  type PlacementClass,
  type Topology,
} from './topology.ts';

export type NewMember = Omit<Member, 'actor' | 'state'>;

export interface Bootstrap {
  readonly clusterId: string;
  readonly formatNumber: number;
  readonly partitionBits: number;
  /** It becomes actor 1, active, and the only voter. */
  readonly member: NewMember;
  readonly classes: readonly PlacementClass[];
  readonly buckets: readonly Bucket[];
}

const NOT_PLACED: Placement = { number: 0, replicas: [] };

/** The first document of a cluster: one member, no replicas yet. */
export function bootstrap({ member, classes, buckets, ...head }: Bootstrap): Topology {
  const count = partitionCount(head.partitionBits);
  return checked({
    ...head,
    epoch: 1,
    nextActor: 2,
    members: [{ ...member, actor: 1, state: 'active' }],
    voters: [1],
    classes: sortedBy(classes, ({ name }) => name).map((one) => ({ ...one, placements: unplaced(count) })),
    buckets: sortedBy(buckets, ({ db }) => db),
  });
}

/** The next document: `change` on top of this one. */
export function edited(topology: Topology, change: Partial<Topology>): Topology {
  return checked({ ...topology, ...change, epoch: topology.epoch + 1 });
}

/** A member comes, `joining`, with a fresh actor number. */
export function addMember(topology: Topology, member: NewMember): Topology {
  const actor = topology.nextActor;
  if (actor > LIMITS.actor) throw new TopologyError('all actor numbers are given out');
  const members: readonly Member[] = [...topology.members, { ...member, actor, state: 'joining' }];
  return edited(topology, { members, nextActor: actor + 1 });
}

/** Changes the state, weight or location of a member. Its name and its actor number stay. */
export function changeMember(
  topology: Topology,
  actor: number,
  change: Partial<Omit<Member, 'id' | 'actor'>>,
): Topology {
  if (memberOf(topology, actor) === undefined) throw new TopologyError(`actor ${actor} is no member`);
  const members = topology.members.map((member) => (member.actor === actor ? { ...member, ...change } : member));
  return edited(topology, { members });
}

/** A member goes. It must hold no replica and must not vote. Its actor number is never given again. */
export function removeMember(topology: Topology, actor: number): Topology {
  const member = memberOf(topology, actor);
  if (member === undefined) throw new TopologyError(`actor ${actor} is no member`);
  if (topology.voters.includes(actor)) throw new TopologyError(`${member.id} is a voter: name another first`);
  const held = topology.classes.find(({ placements }) =>
    placements.some(({ replicas }) => replicas.some((replica) => replica.actor === actor)),
  );
  if (held !== undefined) throw new TopologyError(`${member.id} still holds replicas of class ${held.name}`);
  return edited(topology, { members: topology.members.filter((one) => one !== member) });
}

export function setVoters(topology: Topology, voters: readonly number[]): Topology {
  return edited(topology, { voters: sortedBy(voters, (actor) => actor) });
}

/** The first of these members, as many as may vote. Their number is odd, since one more would outlive no more failures. */
export function votersAmong(actors: readonly number[]): readonly number[] {
  const voters = actors.slice(0, LIMITS.voters);
  return voters.length % 2 === 0 ? voters.slice(0, -1) : voters;
}

/**
 * A new class without replicas, or another number of copies for one that is there. Its replicas stay as they are. A class never
 * goes: one that came again under its name would count its placements from 0 again.
 */
export function putClass(topology: Topology, { name, copies, copiesByDc }: PlacementClass): Topology {
  const old = topology.classes.find((one) => one.name === name);
  const placements = old?.placements ?? unplaced(partitionCount(topology.partitionBits));
  const rest = topology.classes.filter((one) => one !== old);
  const placed = { name, copies, copiesByDc: sortedBy(copiesByDc, ({ dc }) => dc), placements };
  const homes = canGrow(topology) ? { homes: old?.homes ?? placements.map(() => []) } : {};
  return edited(topology, { classes: sortedBy([...rest, { ...placed, ...homes }], (one) => one.name) });
}

/**
 * Twice the partitions. Both children of a partition have its replicas and their states, so no data move. Their number is one
 * above the highest of their class: messages number partitions alike in both generations, so only that keeps terms apart.
 */
export function doublePartitions(topology: Topology): Topology {
  const partitionBits = topology.partitionBits + 1;
  if (partitionBits > MAX_PARTITION_BITS)
    throw new TopologyError(`there are ${2 ** MAX_PARTITION_BITS} partitions: the most`);
  const classes = topology.classes.map((one) => {
    const number = one.placements.reduce((highest, parent) => Math.max(highest, parent.number), 0) + 1;
    const placements = one.placements.flatMap((parent) => {
      const child = parent.number === 0 ? parent : { number, replicas: parent.replicas };
      return [child, child];
    });
    const homes = one.homes === undefined ? {} : { homes: one.homes.flatMap((home) => [home, home]) };
    return { ...one, placements, ...homes };
  });
  return edited(topology, { partitionBits, classes });
}

/** The same document above `count` epochs, and above all placement and actor numbers of them, that may have been forgotten. */
export function skipEpochs(topology: Topology, count: number): Topology {
  const classes = topology.classes.map((one) => ({
    ...one,
    placements: one.placements.map(({ number, replicas }) => ({ number: number === 0 ? 0 : number + count, replicas })),
  }));
  const nextActor = topology.nextActor + (canGrow(topology) ? count : 0);
  return checked({ ...topology, classes, nextActor, epoch: topology.epoch + count });
}

function unplaced(count: number): readonly Placement[] {
  return Array.from({ length: count }, () => NOT_PLACED);
}

function sortedBy<T>(list: readonly T[], keyOf: (item: T) => number | string): T[] {
  return [...list].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : keyOf(a) > keyOf(b) ? 1 : 0));
}
