/**
 * Logs members that gossip reports as down, alive or slow, from the statistics that `NodeStateLogger` polls. Suspicions
 * are too frequent to log.
 */
import type { SlownessVerdict } from '@torc/ring/membership/slow-members';
import type { NodeLog, RingStatsLogger } from './node-log.ts';
import { DebouncedCondition } from './debounced-condition.ts';

export function gossipLogger(log: Pick<NodeLog, 'emit'>): RingStatsLogger {
  /** Tracks when each member goes down and comes back, by numeric node id. */
  const outages = new Map<number, DebouncedCondition>();
  const slow = new Set<number>();
  let lastDenials = 0;
  const logSlowness = (actor: number, peer: string, verdict: SlownessVerdict | undefined): void => {
    if (verdict === undefined) {
      if (slow.delete(actor)) log.emit('member-recovered', { peer });
    } else if (!slow.has(actor)) {
      slow.add(actor);
      log.emit('member-slow', { peer, cause: verdict.cause, delay: verdict.delay });
    }
  };
  return ({ gossip: { denials }, members }, nowMs) => {
    if (denials > lastDenials) log.emit('accusation-denied', { denials });
    lastDenials = denials;
    for (const { actor, node: peer, gossip } of members) {
      const { accusers, health, silentMs } = gossip;
      const condition = outages.getOrInsertComputed(actor, () => new DebouncedCondition());
      const down = condition.update(health === 'down', nowMs);
      if (down === 'began') log.emit('member-down', { peer, accusers: accusers.join(), silentMs });
      else if (down !== undefined) log.emit('member-alive', { peer, downMs: down });
      if (health !== 'down') logSlowness(actor, peer, gossip.facts?.slowness?.verdict);
    }
  };
}
