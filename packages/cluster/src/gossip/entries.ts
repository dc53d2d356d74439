/**
 * Merges two gossip entries about the same member. The order of arrival does not matter, so all nodes converge.
 *
 * 1. The entry with the higher incarnation replaces the other entirely.
 * 2. Within one incarnation, the member's published status comes from the entry with the higher heartbeat counter, the
 *    worse health wins, and the lists of suspecting nodes are combined.
 * 3. Only a new incarnation clears a suspicion. A higher counter does not, because it may have been sent before a
 *    crash.
 */
import { SUSPICIONS_TO_MARK_DOWN, type GossipEntry, HEALTH_STATES, EMPTY_GOSSIPED_MEMBER_STATUS } from './messages.ts';

export function initialGossipEntry(actor: number): GossipEntry {
  return { actor, incarnation: 0, counter: 0, health: 'alive', accusers: [], facts: EMPTY_GOSSIPED_MEMBER_STATUS };
}

/** Returns the same object as `known` if the received entry, `received`, adds nothing. */
export function mergeEntries(known: GossipEntry, received: GossipEntry): GossipEntry {
  if (received.incarnation !== known.incarnation) return received.incarnation > known.incarnation ? received : known;
  const isWorse = HEALTH_STATES.indexOf(received.health) > HEALTH_STATES.indexOf(known.health);
  const added = received.accusers.filter((accuser) => !known.accusers.includes(accuser));
  const hasMore = added.length > 0 && known.accusers.length < SUSPICIONS_TO_MARK_DOWN;
  if (!isWorse && !hasMore && received.counter <= known.counter) return known;
  return {
    ...(received.counter > known.counter ? received : known),
    health: isWorse ? received.health : known.health,
    accusers: hasMore ? [...known.accusers, ...added].slice(0, SUSPICIONS_TO_MARK_DOWN) : known.accusers,
  };
}

/** Whether `entry` shows a later heartbeat than `other`. */
export function hasLaterHeartbeat(entry: GossipEntry, other: GossipEntry): boolean {
  return entry.incarnation === other.incarnation
    ? entry.counter > other.counter
    : entry.incarnation > other.incarnation;
}

/**
 * Downgrades a received `down` status to `suspect` unless enough nodes confirm it. One node's report is unreliable,
 * because a node cut off by a network partition considers all others down.
 */
export function downgradeUnconfirmedDownToSuspect(received: GossipEntry): GossipEntry {
  return received.health === 'down' && received.accusers.length < SUSPICIONS_TO_MARK_DOWN
    ? { ...received, health: 'suspect' }
    : received;
}
