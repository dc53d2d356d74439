/** A member's links that fail while the peer runs (`docs/internals/broken-links.md`). */
import type { RingMember } from '../member.ts';

/** A peer counts as running but unreachable if gossip has news of it from this long after its link failed. */
const UNREACHABLE_MS = 3000;

export interface RelayedLink {
  readonly peer: string;
  /** The members that relay the connection, starting from this one's side. */
  readonly via: readonly string[];
  /** Whether the direct link works at the moment, and will be used once it has been stable for long enough. */
  readonly isRecovering: boolean;
}

export function relayedLinks({ peers, ring }: RingMember): RelayedLink[] {
  return peers.links().flatMap(({ actor, relay }) => {
    if (relay === undefined) return [];
    const via = relay.via.map((relaying) => ring.nameOf(relaying));
    return [{ peer: ring.nameOf(actor), via, isRecovering: relay.isRecovering }];
  });
}

/**
 * The names of the leaders that other members reach, but this one does not, even through relays. A member that is cut
 * off from all others has none, because it cannot tell whether they run.
 */
export function unreachableLeaders(member: RingMember): string[] {
  const { gossip, leaders, peers, ring, router } = member;
  const unreachable = ring.others.filter((actor) => {
    // News of a member that has just returned can arrive before the connection to it has reopened.
    const marginMs = Math.min(peers.unansweredMs(actor), gossip.aliveMs(actor)) - UNREACHABLE_MS;
    return marginMs > 0 && gossip.statusOf(actor).silentMs < marginMs;
  });
  if (unreachable.length === 0) return [];
  const found = new Set<number>();
  for (const { name, placements } of ring.topology.classes) {
    const first = leaders.partitions.numberAt(name, 0);
    if (first === undefined) continue;
    for (const [at, { replicas }] of placements.entries()) {
      const actors = replicas.map(({ actor }) => actor);
      // A replica hears from any leader that it reaches. Another member can only assume the preferred one.
      const known = router.leaderOf(first + at);
      const possible = actors.includes(ring.actor) ? (known === undefined ? actors : [known]) : actors.slice(0, 1);
      for (const actor of possible) if (unreachable.includes(actor)) found.add(actor);
    }
  }
  return [...found].map((actor) => ring.nameOf(actor)).sort();
}
