/**
 * Decides whether unreachable members may have fenced this side of a network partition, which it cannot learn. Such a
 * side can have most voters, as one of two equal data centres always has. Its topology changes would be discarded when
 * the network heals, so it makes none (`docs/internals/majorities.md#a-fenced-side`).
 */
import { outOfServiceDcs } from '../topology/out-of-service.ts';
import type { Topology } from '../topology/topology.ts';
import { isMajority, type VoteCounts, votesByReplicas } from './ring-majority.ts';

/** Whether `members` may fence the others without `--accept-loss`: those could not form a majority of the ring. */
export function mayFenceOthers(replicaCounts: VoteCounts, members: ReadonlySet<number>): boolean {
  return !isMajority(replicaCounts, (actor) => !members.has(actor));
}

/** Whether the `unreachable` members may fence some data centre without `--accept-loss`. */
export function mayBeFencedBy(
  topology: Topology,
  unreachable: ReadonlySet<number>,
  replicaCounts: VoteCounts,
): boolean {
  if (!mayFenceOthers(replicaCounts, unreachable)) return false;
  const fenced = fencedDcsOf(topology);
  const absent = topology.members.filter(({ actor, dc }) => unreachable.has(actor) && !fenced.includes(dc));
  return [...new Set(topology.members.map(({ dc }) => dc))].some((lost) => {
    const survivors = absent.filter(({ dc }) => dc !== lost).map(({ actor }) => actor);
    return survivors.length > 0 && mayFenceOthers(replicaCounts, new Set(survivors));
  });
}

/**
 * Whether the edit from `now` to `next` must wait for the `unreachable` members. With a fence or a removal, the
 * operator declares them lost, so those edits and all later ones are allowed.
 */
export function isBlockedByPossibleFence(now: Topology, next: Topology, unreachable: ReadonlySet<number>): boolean {
  if (unreachable.size === 0 || fencedDcsOf(next).length > fencedDcsOf(now).length) return false;
  if (next.members.some(({ actor, state }) => state === 'leaving' && unreachable.has(actor))) return false;
  return mayBeFencedBy(next, unreachable, votesByReplicas(next));
}

function fencedDcsOf(topology: Topology): string[] {
  return [...outOfServiceDcs(topology)].flatMap(([dc, state]) => (state === 'fenced' ? [dc] : []));
}
