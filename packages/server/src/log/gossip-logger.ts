/**
 * Logs members that gossip reports as down, alive or slow, from the statistics that `NodeStateLogger` polls. Suspicions
 * are too frequent to log.
 */
import type { SlownessVerdict } from '@torc/ring/membership/slow-members';
import type { RingStats } from '@torc/control/ring-api';
import type { NodeLog } from './node-log.ts';
import { DebouncedCondition } from './debounced-condition.ts';

export class GossipLogger {
  readonly #log: Pick<NodeLog, 'emit'>;
  /** Tracks when each member goes down and comes back, by numeric node id. */
  readonly #down = new Map<number, DebouncedCondition>();
  readonly #slow = new Set<number>();
  #denials = 0;

  constructor(log: Pick<NodeLog, 'emit'>) {
    this.#log = log;
  }

  poll({ gossip: { denials }, members }: Pick<RingStats, 'gossip' | 'members'>, nowMs: number): void {
    if (denials > this.#denials) this.#log.emit('accusation-denied', { denials });
    this.#denials = denials;
    for (const { actor, node: peer, gossip } of members) {
      const { accusers, health, silentMs } = gossip;
      const condition = this.#down.getOrInsertComputed(actor, () => new DebouncedCondition());
      const down = condition.update(health === 'down', nowMs);
      if (down === 'began') this.#log.emit('member-down', { peer, accusers: accusers.join(), silentMs });
      else if (down !== undefined) this.#log.emit('member-alive', { peer, downMs: down });
      if (health !== 'down') this.#logSlowness(actor, peer, gossip.facts?.slowness?.verdict);
    }
  }

  #logSlowness(actor: number, peer: string, verdict: SlownessVerdict | undefined): void {
    if (verdict === undefined) {
      if (this.#slow.delete(actor)) this.#log.emit('member-recovered', { peer });
    } else if (!this.#slow.has(actor)) {
      this.#slow.add(actor);
      this.#log.emit('member-slow', { peer, cause: verdict.cause, delay: verdict.delay });
    }
  }
}
