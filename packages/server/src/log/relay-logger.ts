/** Logs when a link begins and ceases to be relayed, from the statistics that `NodeStateLogger` polls. */
import type { NodeLog, RingStatsLogger } from './node-log.ts';

export function relayLogger(log: Pick<NodeLog, 'emit'>): RingStatsLogger {
  /** The time since which each relayed link has not been direct, by numeric node id. */
  const relayedSinceMs = new Map<number, number>();
  return ({ links, members }, nowMs) => {
    const nameOf = (actor: number): string => members.find((member) => member.actor === actor)?.node ?? String(actor);
    for (const { actor, isOpen, relay } of links) {
      const sinceMs = relayedSinceMs.get(actor);
      if (relay !== undefined && sinceMs === undefined) {
        relayedSinceMs.set(actor, nowMs);
        log.emit('link-relayed', { peer: nameOf(actor), via: relay.via.map(nameOf).join() });
      } else if (relay === undefined && isOpen && sinceMs !== undefined) {
        relayedSinceMs.delete(actor);
        log.emit('link-restored', { peer: nameOf(actor), brokenMs: Math.round(nowMs - sinceMs) });
      }
    }
  };
}
