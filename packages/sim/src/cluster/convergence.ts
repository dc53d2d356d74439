/**
 * Checks that a simulated cluster has recovered. It must do so without an operator's help once all faults have ended.
 */
import { DamageError } from '@torc/base/errors';
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import { hasShardingLayoutStagingClass, shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { memberOf } from '@torc/cluster/topology/topology';
import type { RingMember } from '@torc/control/member';
import { formatDbAndKey, readLocalRecord, bytesToText, type DbAndKey } from './buckets.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { SimMember } from './sim-member.ts';

/**
 * Describes what is still wrong with the cluster after the injected faults. An empty list means that it has recovered.
 */
export function convergenceProblems(world: ClusterWorld, keys: readonly DbAndKey[]): readonly string[] {
  const { topology } = world;
  const [change] = unfinishedMemberChanges(topology);
  if (change !== undefined) return [`change ${change.id}, ${change.kind} ${change.node}, is still ${change.state}`];
  const stray = world.members.find(({ actor }) => memberOf(topology, actor)?.state !== 'active');
  if (stray !== undefined) return [`${stray.id} has not left`];
  const ofNodes = memberProblems(world);
  if (ofNodes.length > 0) return ofNodes;
  const [request] = shardingLayoutChangeRequestsOf(topology);
  if (request !== undefined) return [`database ${request.db} is not ${request.layout} yet`];
  if (hasShardingLayoutStagingClass(topology)) return ['the staging class remains'];
  const leftOver = world.placements.checkFinalPlacement();
  if (leftOver.length > 0) return leftOver;
  return keys.flatMap((key) => {
    const replicas = world.replicasOf(key).map((replica) => copyAt(replica, key));
    return new Set(replicas).size > 1 ? [`key ${formatDbAndKey(key)}: replicas differ [${replicas.join('; ')}]`] : [];
  });
}

/** Describes the members that are down, out of touch with a peer, or not caught up. */
export function memberProblems(world: ClusterWorld): readonly string[] {
  return world.members.flatMap(({ id, member }) => {
    if (member === undefined) return [`${id} does not start`];
    // Check reachability first. An idle leader does not notice an unreachable follower, so the checks below could pass
    // while a link is still down.
    const away = world.members.find(({ actor }) => !member.router.routes.isReachable(actor));
    if (away !== undefined) return [`${id} cannot reach ${away.id}`];
    const accused = world.members.find(({ actor }) => member.gossip.statusOf(actor).health !== 'alive');
    if (accused !== undefined) return [`gossip at ${id} does not report ${accused.id} as alive`];
    const { leaderless, behind } = member.leaders.overview;
    if (leaderless > 0) return [`${id} has ${leaderless} partitions without a leader`];
    if (!isMemberFullyRecovered(member)) return [`${id} is not rebuilt`];
    if (member.leaders.hintCount > 0) return [`${id} still holds hints`];
    return behind.size > 0 ? [`followers of ${id} are behind`] : [];
  });
}

/**
 * Stops each node whose topology is so outdated that all members listed in it have left the cluster. Such a node has
 * been removed too, but has no peer from which to learn that.
 */
export function stopNodesWhosePeersAllLeft(world: ClusterWorld): void {
  const isMember = ({ actor }: { readonly actor: number }): boolean => memberOf(world.topology, actor) !== undefined;
  for (const sim of world.members)
    if (sim.member?.ring.topology.members.some(isMember) === false) void world.retire(sim);
}

/** Flushes and compacts all running members, so that they purge all eligible tombstones. */
export async function flushAndCompactAllMembers(world: ClusterWorld): Promise<void> {
  for (const { member, disk, isCorrupted } of world.members) {
    if (member === undefined) continue;
    const compacted = disk.alive(member.node.flush().then(() => member.node.engine.compact()));
    await world.settle(
      compacted.catch((error: unknown) => {
        // Ignore a compaction that fails on a flipped bit. The member records the corruption itself, and the affected
        // replicas are then rebuilt.
        if (!(error instanceof DamageError && isCorrupted)) throw error;
      }),
    );
  }
}

/**
 * Whether the node is running and fully recovered: it has no suspected data loss or damage, and knows of no replica
 * that is being rebuilt.
 */
export function isMemberFullyRecovered(member: RingMember | undefined): boolean {
  if (member?.recoveryStatus.state !== 'sound' || member.ring.isRebuildingAnywhere) return false;
  const reports = member.leaders.recovery.reports();
  return (
    member.leaders.trusted !== undefined && reports.every(({ state, hasDamage }) => state === 'whole' && !hasDamage)
  );
}

/**
 * Describes a replica's copy of a key, for comparison. Tombstones and values with an expiry are left out, since
 * replicas purge them at different times.
 */
function copyAt(replica: SimMember, key: DbAndKey): string {
  try {
    return (readLocalRecord(replica.running.node, key)?.siblings ?? [])
      .filter(({ tombstone, expiresAtMs }) => tombstone !== true && expiresAtMs === undefined)
      .map(({ value, dot }) => `${bytesToText(value)} ${dot.actor}@${dot.stamp}`)
      .join();
  } catch (error) {
    if (!(error instanceof DamageError && replica.isCorrupted)) throw error;
    return `damaged at ${replica.id}`;
  }
}
