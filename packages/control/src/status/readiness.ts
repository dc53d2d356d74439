/** Conditions for the readiness of a member after its start. */
import type { PlacedReplica } from '@torc/cluster/topology/topology';
import { canElectLeader } from '@torc/ring/peers/reachable';
import type { RingMember } from '../member.ts';

/**
 * Whether the member is ready to serve commands. Its peers must have confirmed that its disk can be trusted, it must
 * have opened its replicas, and it must be able to route to a leader in every partition that has a majority.
 */
export function canServeCommands(member: RingMember): boolean {
  const { leaders, peers, router } = member;
  // Until the replicas are open, any other replica counts as a route, even if the partition has no leader yet.
  if (leaders.trusted === undefined) return false;
  // A partition without a majority does not make this member unready. Its reads can still use any replica, and its
  // writes can be stored as hints for later delivery. The exception is when a peer's release is refused, because
  // the hints could not be delivered.
  return everyPartition(member, (partition, replicas) =>
    canElectLeader(member, replicas) ? router.routes.to(partition) !== undefined : peers.incompatible.size === 0,
  );
}

/** Whether this member routes each partition's commands to the partition's preferred leader, its first replica. */
export function routesToPreferredLeaders(member: RingMember): boolean {
  return everyPartition(member, (partition, [first]) => member.router.routes.to(partition) === first?.actor);
}

/**
 * Whether the member can serve, is connected to the named members, and has brought those members up to date in every
 * partition that it leads.
 */
export function isInSyncWithMembers(member: RingMember, names: readonly string[]): boolean {
  const { leaders, peers, ring } = member;
  const others = ring.topology.members.filter(({ actor, id }) => actor !== ring.actor && names.includes(id));
  const { behind } = leaders.overview;
  return others.every(({ actor }) => peers.isConnected(actor) && !behind.has(actor)) && canServeCommands(member);
}

function everyPartition(
  { leaders, ring }: RingMember,
  holds: (partition: number, replicas: readonly PlacedReplica[]) => boolean,
): boolean {
  return ring.topology.classes.every(({ name, placements }) => {
    const first = leaders.partitions.numberAt(name, 0);
    return first === undefined || placements.every(({ replicas }, at) => holds(first + at, replicas));
  });
}
